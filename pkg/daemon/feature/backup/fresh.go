package backup

import "slices"

// Fresh reports whether a job backs up the whole node, and why its newest image, if inadequate, does not permit
// changing the node.
func (b *Backups) Fresh(node string) (covered bool, why string) {
	d := b.View().Definition
	if d == nil {
		return false, ""
	}
	if term := b.Term(); term != nil {
		b.gather(b.Context(), term.Number)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range d.Backups {
		j := &d.Backups[i]
		if len(j.Files) > 0 || j.ResourceGroup != "" || !slices.Contains(subjects(d, j), node) {
			continue
		}
		covered = true
		key := j.Name + "/" + node
		good := b.records.Good[key]
		switch _, overdue := b.records.Overdue[key]; {
		case good.Ended.IsZero():
			why = "node " + node + " has no good backup yet; run clmgr start backup " + j.Name
		case good.Lost.Newest:
			why = "the newest good image of node " + node + " is no longer in its store; run clmgr start backup " + j.Name
		case overdue:
			why = "the newest good backup of node " + node + " is too old (" + moment(good.Ended) + "); run clmgr start backup " + j.Name
		default:
			return true, "" // one is enough
		}
	}
	return covered, why
}
