package cib

import (
	"bytes"
	"errors"
	"regexp"
)

const howToSave = "save the CIB on a node of the cluster: cibadmin --query >cib.xml"

var (
	pcsText = regexp.MustCompile(`(?m)^\W*(sudo )?pcs |^Cluster Name:|^ *(Resource|Group|Clone): `)
	crmText = regexp.MustCompile(`(?m)^\W*((sudo )?crm|node|primitive|property|group|clone|ms|colocation|location|order|rsc_defaults) `)
	totem   = regexp.MustCompile(`(?m)^\s*totem\s*\{`)
)

// notXML returns an error that says how to get the XML, unless the text begins like XML.
func notXML(text []byte) error {
	start := bytes.TrimSpace(text)
	start = start[:min(len(start), 1<<16)]
	switch {
	case len(start) == 0:
		return errors.New("it is empty; " + howToSave)
	case start[0] == '<':
		return nil
	case totem.Match(start):
		return errors.New("it is a corosync.conf, which comes after the CIB; " + howToSave)
	case pcsText.Match(start):
		return errors.New("it is text of pcs, not XML; save the CIB on a node of the cluster: " +
			"pcs cluster cib >cib.xml, or cibadmin --query >cib.xml")
	case crmText.Match(start):
		return errors.New("it is text of crm, not XML; save the CIB on a node of the cluster: " +
			"crm configure show xml >cib.xml, or cibadmin --query >cib.xml")
	}
	return errors.New("it is not XML; " + howToSave)
}
