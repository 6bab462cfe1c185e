package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// This file decides which repository volume is in use, which are spares, and how the definition changes when one
// replaces another. As with VerificationInterval, unused settings are not filled in; see verification.go.

// The states of a repository volume, as the definition has it.
const (
	RepositoryActive      = "active"
	RepositorySpare       = "backup" // the term used by clmgr and in files
	RepositoryLost        = "lost"   // a spare volume has taken its place
	RepositoryUnformatted = "unformatted"
)

// Repository returns the volume in use, or nil if there is none.
func (d *Definition) Repository() *Repository {
	for i := range d.Repositories {
		if d.Repositories[i].usable() {
			return &d.Repositories[i]
		}
	}
	return nil
}

func (r *Repository) usable() bool { return r.UUID != "" && !r.Lost }

// SpareRepositories returns the volumes that may replace the one in use, in order of preference.
func (d *Definition) SpareRepositories() []Repository {
	var out []Repository
	used := d.Repository()
	for i := range d.Repositories {
		if r := &d.Repositories[i]; r.usable() && r != used {
			out = append(out, *r)
		}
	}
	return out
}

// FormattedRepositories returns the volumes that may have a vote. That includes lost ones, which keep their vote until
// their replacement has one.
func (d *Definition) FormattedRepositories() []Repository {
	return slices.DeleteFunc(slices.Clone(d.Repositories), func(r Repository) bool { return r.UUID == "" })
}

// RepositoryState returns the volume's state, one of the constants above.
func (d *Definition) RepositoryState(r *Repository) string {
	used := d.Repository()
	switch {
	case r.UUID == "":
		return RepositoryUnformatted
	case r.Lost:
		return RepositoryLost
	case used != nil && used.UUID == r.UUID:
		return RepositoryActive
	}
	return RepositorySpare
}

// RepositoryPatience returns how long the volume must be unusable on every node before it counts as lost.
func (s *Settings) RepositoryPatience() time.Duration {
	return cmp.Or(s.RepositoryLossTime, DefaultRepositoryLossTime)
}

// ReplaceLostRepository returns the definition after the spare volume with id to has replaced the lost volume with id
// from. The lost volume stays in the list, marked so that nothing uses it if it comes back. d is not changed. Errors
// are stored in the log, so their text must be the same in all versions.
func (d *Definition) ReplaceLostRepository(from, to string) (*Definition, error) {
	used := d.Repository()
	if used == nil || used.UUID != from {
		return nil, fmt.Errorf("the repository volume %s is not the one in use", from)
	}
	k := slices.IndexFunc(d.Repositories, func(r Repository) bool { return r.UUID == to && r.usable() })
	if k < 0 || to == from {
		return nil, fmt.Errorf("there is no backup repository %s", to)
	}
	out := d.Clone()
	fresh := out.Repositories[k]
	out.Repository().Lost = true
	out.Repositories = slices.Insert(slices.Delete(out.Repositories, k, k+1), 0, fresh)
	return out, nil
}
