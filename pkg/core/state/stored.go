package state

import (
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file is the one place that converts old data, while it is decoded. The log on disk is never rewritten: a node does
// not know whether its last entries are committed, and old entries also arrive from a leader or the repository disk.
//
// A conversion must not change what Apply makes of an entry, because another member may have a snapshot that already
// contains the old result. Formats 8 to 14 have only added keys, so there is little to convert.

// convertCommand gives a decoded command the form that the rest of the code expects.
func convertCommand(c *Command) {
	if f := c.FenceCheck; f != nil {
		f.uncodedFalseOff = isUncodedFalseOff(f.Cause, f.Failed)
	}
}

// convertState does the same for a decoded snapshot.
func convertState(s *State) {
	for name, f := range s.FenceChecks {
		f.uncodedFalseOff = isUncodedFalseOff(f.Cause, f.Failed)
		s.FenceChecks[name] = f
	}
}

// isUncodedFalseOff recognises a false "off" from before format 11, which has only a sentence. It must not get the code,
// because Apply keeps a check with that code when the device is changed, and drops one without.
func isUncodedFalseOff(code, sentence string) bool {
	return code == "" && problem.IsFalseOff(sentence)
}
