package drift

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// This file says which differences between two nodes' files are warnings. Bytes cannot tell that, but time often
// can: drift is a change on one node and not on the other.

const (
	// Together is how close two changes must be to count as one that both nodes got.
	Together   = 5 * time.Minute
	maxRecords = 200
)

// A Status is what is known of a difference. It ends only when the files are equal, or a person accepts it.
type Status string

// The states. The zero value is that of a mere note.
const (
	Drifted    Status = "drifted"    // one node has changed the file, or lacks it
	Unreviewed Status = "unreviewed" // it was there from the beginning, or both nodes have changed the file
	Accepted   Status = "accepted"
	OfNode     Status = "of-node" // a key or certificate, of which each node has always had its own
)

// A Pair is what two nodes know of their files for one group. Whichever is the standby keeps it up to date, and gives it
// to the other. It travels and is stored, so its JSON must stay compatible.
type Pair struct {
	Revision uint64   `json:"revision,omitempty"` // of the records
	Records  []Record `json:"records,omitempty"`
	Looked   Times    `json:"looked,omitempty"`
}

// Times has a moment for each node, in nanoseconds by its own clock.
type Times map[string]int64

// A Record is one file that differs.
type Record struct {
	Subject string `json:"subject"`
	ID      string `json:"id"`
	Mark    string `json:"mark,omitempty"`
	State   Status `json:"state"`
	// Versions has each node's digest. Holder is the node that ran the group when the file drifted.
	Versions map[string]string `json:"versions"`
	Holder   string            `json:"holder,omitempty"`
	// The file drifted between the looks Before and Seen.
	Before Times `json:"before,omitempty"`
	Seen   Times `json:"seen,omitempty"`
	// WasAccepted is the mark of an earlier difference that was accepted. Waived means that a waiver has accepted one.
	// Both stay until the files are equal, because each node may still have lines of its own.
	WasAccepted string `json:"was_accepted,omitempty"`
	Waived      bool   `json:"waived,omitempty"`
}

// accepted returns the mark of the last difference that was accepted, or "".
func (r *Record) accepted() string {
	if r.State == Accepted {
		return cmp.Or(r.Mark, r.ID)
	}
	return r.WasAccepted
}

// Protected reports whether a copy would undo something that was accepted.
func (r *Record) Protected() bool { return r.accepted() != "" || r.Waived }

// Waive returns the pair with a note that a waiver accepts the difference of a file.
func (p *Pair) Waive(subject string) Pair {
	next := Pair{p.Revision, slices.Clone(p.Records), p.Looked}
	for i := range next.Records {
		if r := &next.Records[i]; r.Subject == subject && !r.Waived {
			r.Waived, next.Revision = true, p.Revision+1
		}
	}
	return next
}

// Find returns the record of a file.
func (p *Pair) Find(subject string) (Record, bool) {
	if at := slices.IndexFunc(p.Records, func(r Record) bool { return r.Subject == subject }); at >= 0 {
		return p.Records[at], true
	}
	return Record{}, false
}

// Accept returns the pair with the records of these IDs accepted.
func (p *Pair) Accept(ids []string) Pair {
	next := Pair{p.Revision, slices.Clone(p.Records), p.Looked}
	for i := range next.Records {
		if r := &next.Records[i]; slices.Contains(ids, r.ID) && (r.State == Drifted || r.State == Unreviewed) {
			r.State, next.Revision = Accepted, p.Revision+1
		}
	}
	return next
}

// A Comparison is one look of a standby at its files beside the holder's.
type Comparison struct {
	Standby, Holder string
	// At has the times of both looks. That of an older holder is 0, and all its differences count as drift.
	At Times
	// Ahead is how far the standby's clock is ahead of the holder's. At cannot tell, because the looks are seconds apart.
	Ahead int64
	// Now is the holder's description, and Last the one of the comparison before, or nil.
	Now, Last *Description
	// Ran is when the standby last started the group, or 0. Idle is since when it is known not to have run it.
	Ran, Idle int64
	// Anew means that the standby was installed anew.
	Anew  bool
	Found []Difference
	// Accepted reports whether a person has accepted a difference.
	Accepted func(Difference) bool
}

// Judge returns the pair after a comparison. It has a record for each file that differs, unless that is a mere note.
func (p *Pair) Judge(c *Comparison) Pair {
	next := Pair{Revision: p.Revision, Looked: c.At}
	for i := range c.Found {
		d := &c.Found[i]
		if d.Here.Digest == d.There.Digest || d.Weight == Note && !d.Own || len(next.Records) == maxRecords {
			continue
		}
		old, _ := p.Find(d.Subject)
		r := Record{Subject: d.Subject, ID: d.ID, Mark: d.Mark, State: p.state(c, d, &old), WasAccepted: old.accepted(), Waived: old.Waived,
			Versions: map[string]string{c.Standby: d.Here.Digest, c.Holder: d.There.Digest}}
		if r.State == Drifted && old.State == Drifted {
			r.Holder, r.Before, r.Seen = old.Holder, old.Before, old.Seen
		} else if r.State == Drifted {
			r.Holder, r.Before, r.Seen = c.Holder, p.before(c), c.At
		}
		if r.State != "" {
			next.Records = append(next.Records, r)
		}
	}
	for _, old := range p.Records { // the group may use such a file again on the other node
		_, described := c.Now.File(old.Subject)
		if _, found := next.Find(old.Subject); !found && !described && old.State != Drifted && old.State != Unreviewed && len(next.Records) < maxRecords {
			next.Records = append(next.Records, old)
		}
	}
	if !slices.EqualFunc(p.Records, next.Records, func(a, b Record) bool { return a.ID == b.ID && a.State == b.State }) {
		next.Revision++
	}
	return next
}

// before returns the times of the last looks. Before the first, the start of the group stands for them.
func (p *Pair) before(c *Comparison) Times {
	if p.Looked[c.Standby] != 0 && p.Looked[c.Holder] != 0 {
		return p.Looked
	}
	return c.started()
}

// started returns the earliest start of the group that is known, or else the times of this look.
func (c *Comparison) started() Times {
	t := maps.Clone(c.At)
	if c.Now.Started != 0 {
		t[c.Holder], t[c.Standby] = c.Now.Started, c.Now.Started+c.Ahead
	}
	if c.Ran != 0 && c.Ran < t[c.Standby] {
		t[c.Holder], t[c.Standby] = c.Ran-c.Ahead, c.Ran
	}
	return t
}

func (p *Pair) state(c *Comparison, d *Difference, old *Record) Status {
	same := old.ID == d.ID || d.Mark != "" && old.Mark == d.Mark
	switch {
	case c.Accepted(*d), same && old.State == Accepted, d.Mark != "" && d.Mark == old.WasAccepted:
		return Accepted
	case d.Own && old.State != Drifted && d.Here.Changed <= max(c.Idle, p.before(c)[c.Standby]):
		return "" // only a change where the application does not run is known not to be its own
	case d.Own, !d.Timed:
		return Drifted
	case same, old.State == OfNode && d.OfNode:
		return old.State
	case c.Anew, c.At[c.Holder] == 0, p.oneSided(c, d, old):
		return Drifted
	case d.OfNode:
		return OfNode
	}
	return Unreviewed
}

// oneSided reports whether a difference has come from a change that only one node got.
func (p *Pair) oneSided(c *Comparison, d *Difference, old *Record) bool {
	before := p.before(c)
	if old.State == Drifted {
		if before = old.Before; c.At[c.Holder]-old.Seen[c.Holder] > int64(Together) {
			return true
		}
	}
	here, there := d.Here.Changed > before[c.Standby], d.There.Changed > before[c.Holder]
	apart := time.Duration(d.Here.Changed - c.Ahead - d.There.Changed).Abs()
	if here && there {
		return d.There.Digest == "" || apart > Together
	}
	if here || there || old.State == Drifted {
		return true
	}
	// The last look may have left the file out, because the description was still growing.
	if since := c.started(); old.State == "" && (d.Here.Changed > since[c.Standby]) != (d.There.Changed > since[c.Holder]) {
		return true
	}
	// The times miss the renaming of a directory. But a file that was equal at the last look has changed.
	if c.Last != nil && old.State == "" {
		f, compared := c.Last.File(d.Subject)
		return compared && !f.Optional
	}
	return false
}
