package member

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A Machine connects the replicated log to package state: it only decodes, applies and publishes. The log makes one
// call at a time; readers get the newest state through a pointer.
type Machine struct {
	newest   atomic.Pointer[state.State]
	restored atomic.Pointer[Revision] // the Revision of the snapshot that was read last
	changed  func()                   // called after each entry that may matter; must not block
	broken   func(why string)         // called when an entry cannot be understood: the daemon must stop, never guess
}

// NewMachine returns a Machine with an empty state.
func NewMachine(changed func(), broken func(string)) *Machine {
	f := &Machine{changed: changed, broken: broken}
	f.newest.Store(state.New())
	f.restored.Store(&Revision{})
	return f
}

// View returns the newest applied state, which is immutable.
func (f *Machine) View() *state.State { return f.newest.Load() }

// Show makes s the newest state without a log. It is for a node that acts on its last known state, and for tests.
func (f *Machine) Show(s *state.State) { f.newest.Store(s) }

// Apply is called once for each committed entry, in order.
func (f *Machine) Apply(index, term uint64, data []byte) any {
	if len(data) == 0 {
		return state.Result{Index: index}
	}
	c, err := state.DecodeCommand(data)
	if err != nil {
		// Every replica would have to skip the same entries, so none may: an older daemon in a newer cluster stops here.
		f.broken(fmt.Sprintf("log entry %d cannot be understood (%v): this daemon is older than the cluster, or the log is damaged",
			index, err))
		return state.Result{Index: index, Refused: "the entry cannot be understood"}
	}
	s, r := state.Apply(f.newest.Load(), state.Entry{Index: index, Term: term, Command: c})
	f.newest.Store(s)
	f.changed()
	return r
}

// Snapshot encodes the newest state.
func (f *Machine) Snapshot() ([]byte, error) { return f.newest.Load().Encode() }

// A Revision sums up what operators have set, and a node must know without a leader.
type Revision struct {
	active, staged uint64 // versions of the definition
	services       string // the cluster services of all nodes
}

// RevisionOf returns the revision of a state.
func RevisionOf(s *state.State) Revision {
	var services []string
	for _, name := range s.NodeNames() {
		if n := s.Node(name); n != nil {
			services = append(services, string(n.Services))
		}
	}
	return Revision{active: s.DefinitionVersion, staged: s.StagedVersion, services: strings.Join(services, ",")}
}

// RestoredRevision returns the revision of the snapshot that was read last, or that of the empty state.
func (f *Machine) RestoredRevision() Revision { return *f.restored.Load() }

// Restore replaces the state with a snapshot.
func (f *Machine) Restore(b []byte) error {
	s, err := state.Decode(b)
	if err != nil {
		return fmt.Errorf("decode the state's snapshot: %w", err)
	}
	f.restored.Store(new(RevisionOf(s)))
	f.newest.Store(s)
	f.changed()
	return nil
}
