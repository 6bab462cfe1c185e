package repodisk

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Status returns this node's knowledge of the volume in use, from its own voter process and, on the leader, from the
// voter's answers. have is true if the cluster is known to have a majority.
func (vo *Volume) Status(view *state.State, have bool) *api.Repository {
	if view.Definition == nil || view.Definition.Repository() == nil {
		return nil
	}
	def, server := view.Definition.Repository(), member.RepositoryServer(view.Definition)
	if r := vo.Hearsay.of(def.UUID); r != nil {
		return r
	}
	r := &api.Repository{Name: def.Name, Device: def.Device, UUID: def.UUID, Alive: vo.Alive(server)}
	for _, s := range vo.Servers() {
		r.Voter = r.Voter || s.ID == server && s.Voter
		if member.IsRepository(s.ID) && s.ID != server && s.Voter {
			r.Leaving = append(r.Leaving, strings.TrimPrefix(s.ID, member.RepositoryPrefix))
		}
	}
	rep, end := vo.repo.reportOf(def.UUID), vo.repo.lastEnd(def.UUID)
	if rep != nil {
		r.Host = rep.Host
	}
	defer func() {
		if why := vo.disk.trouble.Load(); why != nil {
			r.Sentence += "; the heartbeats and messages of this node do not arrive there: " + *why
		}
	}()
	switch {
	case vo.needs.Node.Witness:
		r.Sentence = "a witness does not use the volume, and no leader has said how it is"
		return r
	case vo.Readable(def.UUID) && lockedOut(end) && (rep == nil || rep.Text != ""):
		r.Sentence = "this node waits for the voter's process of its previous daemon to end"
	case vo.Readable(def.UUID) && rep == nil:
		r.Sentence = "the voter's process of this node has not reported yet"
	case rep == nil && end.Text != "":
		r.Sentence = "this node cannot reach the volume, because its voter ended: " + end.Text
	case rep == nil:
		r.Sentence = "this node cannot reach the volume"
	case rep.Text != "":
		r.Sentence = "this node cannot reach the volume: " + rep.Text
	case r.Host == "":
		r.Sentence = "no node runs the repository voter"
	default:
		r.Sentence = "the repository voter runs on " + r.Host
	}
	if len(r.Leaving) > 0 {
		r.Sentence += "; the volume that it replaces votes until it does"
	}
	if !r.Alive && r.Voter && have {
		fault := "it does not answer"
		if vo.Readable(def.UUID) {
			fault = "its vote is missing, as for some seconds after the restart of a daemon"
		}
		r.Sentence += "; " + fault + ". The nodes continue without it, but do not survive another failure"
	}
	if r.Replacement = vo.Spares.Replacement(view.Definition, have); r.Alive || r.Replacement == "" {
		r.Replacement = ""
	} else {
		r.Sentence += "; " + r.Replacement
	}
	return r
}

// Readable reports whether this node has found nothing wrong with the device of a volume. Its vote may be missing all
// the same: the voter of a daemon that has died runs on for some seconds, and keeps its successor from starting.
func (vo *Volume) Readable(uuid string) bool {
	harmless := func(end voter.Report) bool { return end.Text == "" || lockedOut(end) }
	rep := vo.repo.reportOf(uuid)
	return vo.disk.trouble.Load() == nil && harmless(vo.repo.lastEnd(uuid)) && (rep == nil || harmless(*rep))
}

// lockedOut reports whether a voter's process ended because an earlier one still runs on this machine.
func lockedOut(end voter.Report) bool { return end.Cause == problem.VolumeLocked.Code }
