package nim

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// Disks are named in stanzas of a bosinst_data (IBM: bosinst.data target_disk_data). The installer chooses any value
// that is left empty, and with PROMPT=no it does not ask: "you can lose data". It stops and asks only if the stanza has
// just a PVID, or just a SAN_DISKID, that matches no disk.
const (
	diskStanza = "target_disk_data"
	flowStanza = "control_flow"
)

var hardNames = []string{"PVID", "SAN_DISKID"}

// A stanza is a name with a colon, followed by lines of KEY = value.
type stanza struct {
	name string
	set  map[string]string
}

func stanzas(text string) []stanza {
	var out []stanza
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutSuffix(line, ":"); ok && !strings.ContainsAny(name, "= #") {
			out = append(out, stanza{name, map[string]string{}})
		} else if key, value, ok := strings.Cut(line, "="); ok && len(out) > 0 && line[0] != '#' {
			out[len(out)-1].set[strings.ToUpper(strings.TrimSpace(key))] = strings.TrimSpace(value)
		}
	}
	return out
}

// namesItsDisk rejects answers that would let the installer choose a disk itself, because it might choose a shared one.
func namesItsDisk(text string) error {
	asks, disks := true, 0 // PROMPT defaults to yes
	for _, s := range stanzas(text) {
		switch s.name {
		case flowStanza:
			asks = !strings.EqualFold(s.set["PROMPT"], "no")
		case diskStanza:
			disks++
		}
	}
	if asks {
		return nil
	}
	if disks == 0 {
		return fmt.Errorf("it has PROMPT=no and names no disk")
	}
	for _, s := range stanzas(text) {
		if s.name != diskStanza {
			continue
		}
		var hard, soft []string
		for key, value := range s.set {
			if value == "" {
				continue
			}
			if slices.Contains(hardNames, key) {
				hard = append(hard, key)
			} else {
				soft = append(soft, key)
			}
		}
		slices.Sort(soft)
		switch {
		case len(soft) > 0:
			return fmt.Errorf("it has PROMPT=no, and %s can fit another disk", strings.Join(soft, ", "))
		case len(hard) != 1:
			return fmt.Errorf("it has PROMPT=no, and a disk has %d of PVID and SAN_DISKID", len(hard))
		}
	}
	return nil
}

// safeAnswers applies namesItsDisk to a resource. Without a resource the image's own answers apply, and nobody has
// checked those.
func safeAnswers(o *Object, foreign []string) error {
	const advice = "On a machine that shares disks with others, the installer must not choose the disk. Use a bosinst_data with PROMPT=no, and with either PVID or SAN_DISKID as the only entry of " +
		diskStanza + "; or with PROMPT=yes, and choose the disk on the console"
	if o == nil {
		return bad("BOSINST_DATA= is missing. %s", advice)
	}
	text, err := os.ReadFile(o.Get("location"))
	if err != nil {
		return fmt.Errorf("read the bosinst_data %s: %w", o.Name, err)
	}
	if err := namesItsDisk(string(text)); err != nil {
		return bad("the bosinst_data %s is not safe: %v. %s", o.Name, err, advice)
	}
	for _, s := range stanzas(string(text)) {
		pvid := s.set["PVID"]
		if s.name == diskStanza && slices.ContainsFunc(foreign, func(id string) bool { return samePVID(pvid, id) }) {
			return bad("the bosinst_data %s names the disk with the PVID %s, which belongs to the cluster or to "+
				"another node. Enter the PVID of this machine's own system disk", o.Name, pvid)
		}
	}
	return nil
}

// samePVID compares the 16 digits that lspv shows. A longer form with the same prefix is refused too.
func samePVID(a, b string) bool {
	const digits = 16
	return len(a) >= digits && len(b) >= digits && strings.EqualFold(a[:digits], b[:digits])
}
