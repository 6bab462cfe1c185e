package standby

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// unwaived drops the risks that a waiver accepts, and offers one for the other warnings. It names no node, because the
// same finding may show on another after a move.
func unwaived(d *cluster.Definition, node string, risks []replica.Risk) (out []replica.Risk) {
	for _, r := range risks {
		if r.Check != "" && d.Waived(r.Check, node, r.Subject, time.Now()) {
			continue
		}
		if r.Check != "" && !r.Critical {
			r.Advice += ". If it is meant so, accept it"
			r.Command = fmt.Sprintf("clmgr add waiver database_%.3x CHECK=%s OBJECT=%s REASON='it is meant so'",
				sha256.Sum256([]byte(r.Subject)), r.Check, executor.ShellWord(r.Subject))
		}
		out = append(out, r)
	}
	return out
}

// Waivable returns the risks that a verification lists for this node, whether they are waived or not.
func (s *Standbys) Waivable() (out []replica.Risk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, g := range s.groups {
		if g.task == nil {
			continue
		}
		for _, r := range s.found(g.task.resource, g.task.role) {
			if r.Check != "" {
				r.What = "group " + name + " " + r.What
				out = append(out, r)
			}
		}
	}
	return out
}
