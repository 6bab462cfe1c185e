package cluster

import (
	"cmp"
)

// InsteadOfPromotion is the advice for a replicating server that Holdfast cannot promote. Scripts that promote it would
// not know which copy is current, and so would lose writes.
const InsteadOfPromotion = "run its systemd unit instead (AGENT=systemd:UNIT), with the data on a mirrored or shared disk, so that a " +
	"takeover loses no writes. The manual has recipes for both"

// The promotable agents that Holdfast can run. In both, the primary judges its standbys.
const (
	AgentPgsql   = "ocf:heartbeat:pgsql"
	AgentPgsqlms = "ocf:heartbeat:pgsqlms"
)

// ParamRepMode is the parameter that says whether a primary waits for a standby. It is pgsql's, but Holdfast reads it
// for both agents.
const (
	ParamRepMode = "rep_mode"
	RepSync      = "sync"
	RepAsync     = "async"
)

// NoCopyMethod is the CopyMethod that switches the shipped method off.
const NoCopyMethod = "none"

// Replicated describes the one resource of a group that has a copy on each of the group's nodes.
type Replicated struct {
	Step
	// Key identifies the data. When it changes, what the log knows about the copies no longer applies.
	Key string
	// Synchronous means that the primary confirms a write only once each current copy has it.
	Synchronous bool
}

// MirroredDisk returns the mirrored disk of that name, or nil.
func (d *Definition) MirroredDisk(name string) *MirroredDisk {
	return find(d.MirroredDisks, name, func(m *MirroredDisk) string { return m.Name })
}

// Replicated returns the group's replicated resource, or nil if it has none.
func (d *Definition) Replicated(g *ResourceGroup) *Replicated {
	for _, name := range g.MirroredDisks {
		if m := d.MirroredDisk(name); m != nil {
			return &Replicated{Class: "mirrored_disk", Name: name, Key: m.Key(), Synchronous: true}
		}
	}
	for _, name := range g.Applications {
		if a := d.ApplicationController(name); a != nil && a.Promotable {
			return &Replicated{Class: "application_controller", Name: name, Key: a.dataKey(), Synchronous: a.RepMode() == RepSync}
		}
	}
	return nil
}

// dataKey identifies the data of a promotable application.
func (a *ApplicationController) dataKey() string { return a.Agent + "/" + a.Params["pgdata"] }

// RepMode returns RepSync or RepAsync for a promotable application.
func (a *ApplicationController) RepMode() string {
	return cmp.Or(a.Params[ParamRepMode], a.silentRepMode())
}

// silentRepMode returns the mode of a stored application without the parameter. See SafeDefaults for a new one.
func (a *ApplicationController) silentRepMode() string {
	if a.Agent == AgentPgsql {
		return RepSync
	}
	return RepAsync
}

// hasUnsafeSilence reports whether it runs with standbys, and would be asynchronous without ParamRepMode.
func (a *ApplicationController) hasUnsafeSilence() bool {
	return a.Promotable && a.Agent == AgentPgsqlms
}

// NamesForeignRepMode reports whether a promotable application has ParamRepMode, although its agent does not know that.
func (a *ApplicationController) NamesForeignRepMode() bool {
	return a.Promotable && a.Agent != AgentPgsql && a.Params[ParamRepMode] != ""
}

// IsToldItsPrimary reports whether Holdfast, and not a setting, decides where a standby looks for its primary.
func (a *ApplicationController) IsToldItsPrimary() bool {
	return a.Promotable && a.Agent == AgentPgsql && a.Params["master_ip"] == ""
}
