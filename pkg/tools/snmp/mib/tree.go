// Package mib presents the status of a cluster as SNMP objects with the numbers that PowerHA's agent uses, so that
// monitoring written for PowerHA can read them.
//
// It is pure: a status becomes a sorted list of objects, in which both protocols (packages agentx and smux) look up
// names.
package mib

import (
	"slices"
	"strconv"
	"strings"
)

// An OID is an object identifier.
type OID []uint32

// String writes it as SNMP tools do: .1.3.6.1
func (o OID) String() string {
	var b strings.Builder
	for _, n := range o {
		b.WriteByte('.')
		b.WriteString(strconv.FormatUint(uint64(n), 10))
	}
	return b.String()
}

// MaxLength is how many numbers an OID may have in SNMP.
const MaxLength = 128

// Root is above all objects: enterprises, ibm, ibmAgents, aix, aixRISC6000, risc6000agents, risc6000clsmuxpd.
var Root = OID{1, 3, 6, 1, 4, 1, 2, 3, 1, 2, 1, 5}

// A Kind is the type of an object's value.
type Kind byte

// The kinds of values.
const (
	Integer Kind = iota
	String
	Address // IPv4, in Text's 4 bytes
)

// An Object is one value with its name.
type Object struct {
	Name   OID
	Kind   Kind
	Number int32
	Text   []byte
}

// A Tree has objects in the order of their names. An empty tree stands for a daemon that does not answer.
type Tree []Object

func (t Tree) find(name OID) (int, bool) {
	return slices.BinarySearchFunc(t, name, func(o Object, n OID) int { return slices.Compare(o.Name, n) })
}

// Get returns the named object, or nil if there is none.
func (t Tree) Get(name OID) *Object {
	if i, ok := t.find(name); ok {
		return &t[i]
	}
	return nil
}

// Next returns the first object after name or, with include, the object of that name if it exists. It returns nil if
// there is none.
func (t Tree) Next(name OID, include bool) *Object {
	i, ok := t.find(name)
	if ok && !include {
		i++
	}
	if i >= len(t) {
		return nil
	}
	return &t[i]
}
