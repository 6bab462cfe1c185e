package cluster

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// Values of Settings.Changes, and of Method.Type.
const (
	ChangesLive   = "live"
	ChangesStaged = "staged"
	MethodVerify  = "verify"
)

// The documented defaults. A zero value in a definition means the default.
const (
	DefaultStopTimeoutFileSystem = 10 * time.Second
	DefaultRawDiskPermissions    = "0600"
	DefaultStartTimeout          = 60 * time.Second
	DefaultStopTimeout           = 60 * time.Second
	DefaultMonitorInterval       = 60 * time.Second // a method that runs longer counts as hung, so keep it generous
	DefaultEndpointInterval      = 10 * time.Second // of a monitor that asks a port or a URL
	DefaultProcessStabilization  = 10 * time.Second
	DefaultCustomStabilization   = 60 * time.Second
	DefaultRestartCount          = 3
	DefaultHungSignal            = 9
	DefaultInstanceCount         = 1
	DefaultFenceTimeout          = 20 * time.Second
	MaxFenceTimeout              = time.Hour
	DefaultFenceCheck            = 5 * time.Minute
	DefaultNodePriorityTimeout   = 30 * time.Second
	DefaultFailureWindow         = time.Hour
	DefaultMaxEventTime          = 180 * time.Second
	DefaultMaxGroupTime          = 180 * time.Second
	DefaultDistribution          = "AC"
	DefaultProfile               = "default"
	DefaultDeadmanMode           = "a"
	DefaultMethodTimeout         = 30 * time.Second
	DefaultVerificationInterval  = 10 * time.Minute
	DefaultRepositoryLossTime    = time.Minute
	DefaultChanges               = ChangesLive
	DefaultCollectionInterval    = 10 * time.Minute
)

// The values of ApplicationMonitor.FailureAction.
const (
	FailureFallover = "fallover"
	FailureNotify   = "notify"
)

// The modes of a volume group.
const (
	VolumeGroupExclusive = "exclusive"
	VolumeGroupEnhanced  = "enhanced"
	VolumeGroupHalt      = "halt"
	VolumeGroupNotify    = "notify"
)

// Defaults writes the documented default into every unset value, so that readers need not know the defaults. It is
// idempotent.
func (d *Definition) Defaults() {
	if d.Settings.Dialect == DialectPowerHA {
		d.PowerHADefaults()
	}
	for i := range d.FenceDevices {
		if f := &d.FenceDevices[i]; f.CheckInterval != nil && *f.CheckInterval == DefaultFenceCheck {
			f.CheckInterval = nil // stored definitions have the default as empty
		}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		g.defaultPolicies()
		drop(&g.SitePolicy, "ignore") // stored definitions have the default as empty
		if g.WritesReach == WritesReachAny && d.Replicated(g) == nil {
			g.WritesReach = "" // there is nothing to choose yet
		}
	}
	for i := range d.ApplicationMonitors {
		unset.Default(&d.ApplicationMonitors[i].FailureAction, FailureFallover)
	}
	for i := range d.MirroredDisks { // written down, so that it stays when a second network is added
		if len(d.Networks) == 1 {
			unset.Default(&d.MirroredDisks[i].Network, d.Networks[0].Name)
		}
	}
	for i := range d.FallbackTimers {
		unset.Default(&d.FallbackTimers[i].Repeats, "daily")
	}
	for i := range d.Conditions { // left empty: the methods of a condition supply them
		c := &d.Conditions[i]
		drop(&c.Interval, DefaultConditionInterval)
		drop(&c.Rise, DefaultConditionRise)
	}
	s := &d.Settings
	drop(&s.ActionPlan, ActionPlanReboot) // these are left empty: see verification.go
	drop(&s.RepositoryLossTime, DefaultRepositoryLossTime)
	drop(&s.SiteFailure, SiteFailureFallover)
	drop(&s.Changes, DefaultChanges)
	drop(&s.VerificationInterval, DefaultVerificationInterval)
	drop(&s.CollectionInterval, DefaultCollectionInterval)
	d.eachDefault(fillIn)
}

// PowerHADefaults sets the policies that are unset to PowerHA's defaults. The last release had them for every
// cluster, so they are also what its texts mean where they are silent.
func (d *Definition) PowerHADefaults() {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		unset.Default(&g.OnReleaseFailure, OnReleaseFailureError)
		if d.Replicated(g) != nil { // the home node's copy may be stale, and a fallback would interrupt the service for nothing
			continue
		}
		if unset.Default(&g.Startup, OnlineOnHomeNode); g.mayFallBack() {
			unset.Default(&g.Fallback, FallbackToHigherPriority)
		}
	}
	for i := range d.ApplicationMonitors {
		unset.Default(&d.ApplicationMonitors[i].FailureAction, FailureNotify)
	}
}

// Sparse is the inverse of Defaults. It returns a copy for export that omits every value equal to its default. The
// policies and failure actions are kept, so that the text means the same to every release and dialect.
func (d *Definition) Sparse() *Definition {
	c := d.Clone()
	c.Defaults()
	c.eachDefault(leaveOut)
	return c
}

// A treatment selects whether defaults are filled in or left out.
type treatment bool

const (
	fillIn   treatment = false // a value that is not set gets its default
	leaveOut treatment = true  // a value that equals its default is emptied
)

// usual applies the treatment to one value.
func usual[T comparable](how treatment, p *T, v T) {
	if how == leaveOut {
		drop(p, v)
	} else {
		unset.Default(p, v)
	}
}

// usualPointer applies the treatment to a value whose default is not zero.
func usualPointer[T comparable](how treatment, p **T, v T) {
	switch {
	case how == leaveOut && *p != nil && **p == v:
		*p = nil
	case how == fillIn && *p == nil:
		*p = &v
	}
}

// eachDefault applies the treatment to every value that has a default.
func (d *Definition) eachDefault(how treatment) {
	for i := range d.Nodes {
		usualPointer(how, &d.Nodes[i].StartOnBoot, true)
	}
	for i := range d.Networks {
		usual(how, &d.Networks[i].Distribution, DefaultDistribution)
	}
	for i := range d.VolumeGroups {
		usual(how, &d.VolumeGroups[i].Mode, VolumeGroupExclusive)
	}
	for i := range d.FileSystems {
		usual(how, &d.FileSystems[i].Check, "fsck")
		usual(how, &d.FileSystems[i].StopTimeout, DefaultStopTimeoutFileSystem)
	}
	for i := range d.RawDisks {
		usual(how, &d.RawDisks[i].Permissions, DefaultRawDiskPermissions)
	}
	for i := range d.MirroredDisks {
		usual(how, &d.MirroredDisks[i].Port, DefaultMirrorPort)
	}
	for i := range d.ApplicationControllers {
		usual(how, &d.ApplicationControllers[i].StartupMode, "foreground")
		d.ApplicationControllers[i].usualTimes(how)
	}
	for i := range d.ApplicationMonitors {
		d.ApplicationMonitors[i].usual(how)
	}
	for i := range d.FenceDevices {
		usual(how, &d.FenceDevices[i].Timeout, DefaultFenceTimeout)
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if g.NodePriorityPolicy == PriorityLeast || g.NodePriorityPolicy == PriorityMost {
			usual(how, &g.NodePriorityTimeout, DefaultNodePriorityTimeout)
		}
	}
	for i := range d.Methods {
		usual(how, &d.Methods[i].Type, MethodVerify)
		usual(how, &d.Methods[i].Timeout, DefaultMethodTimeout)
		d.Methods[i].usualNotice(how)
	}
	for i := range d.Events {
		usual(how, &d.Events[i].Timeout, DefaultEventTimeout)
	}
	for i := range d.UserEvents {
		e := &d.UserEvents[i]
		usual(how, &e.Interval, DefaultUserEventInterval)
		usual(how, &e.Timeout, DefaultEventTimeout)
		usual(how, &e.RunOn, RunOnNode)
	}
	s := &d.Settings
	usual(how, &s.Profile, DefaultProfile)
	usual(how, &s.DeadmanMode, DefaultDeadmanMode)
	usual(how, &s.FailureWindow, DefaultFailureWindow)
	usual(how, &s.MaxEventTime, DefaultMaxEventTime)
	usual(how, &s.MaxGroupTime, DefaultMaxGroupTime)
}

func (a *ApplicationController) usualTimes(how treatment) {
	if !a.OwnTimes() {
		usual(how, &a.StartTimeout, DefaultStartTimeout)
		usual(how, &a.StopTimeout, DefaultStopTimeout)
	}
}

// DropDefaultTimes clears script timeouts that equal their defaults, because those defaults do not apply to an agent.
func (a *ApplicationController) DropDefaultTimes() { a.usualTimes(leaveOut) }

func (m *ApplicationMonitor) usual(how treatment) {
	usual(how, &m.Mode, "longrunning")
	usual(how, &m.MonitorInterval, m.defaultInterval())
	usual(how, &m.Stabilization, m.defaultStabilization())
	usual(how, &m.HungSignal, DefaultHungSignal)
	usual(how, &m.InstanceCount, DefaultInstanceCount)
	usualPointer(how, &m.RestartCount, DefaultRestartCount)
	usual(how, &m.RestartInterval, m.defaultRestartInterval())
}

// DropDefaults clears values that equal their defaults, so that they are recomputed from their inputs.
func (m *ApplicationMonitor) DropDefaults() { m.usual(leaveOut) }

// leastRestartInterval returns the shortest time in which all restarts can be used up. With a shorter interval the
// count would reset before reaching the limit, and the monitor would restart the application for ever.
func (m *ApplicationMonitor) leastRestartInterval() time.Duration {
	n := DefaultRestartCount
	if m.RestartCount != nil {
		n = *m.RestartCount
	}
	if n < 0 || n > 100 {
		return 0 // Validate reports the bad count; multiplying by it is meaningless.
	}
	interval, stable := m.MonitorInterval, m.Stabilization
	unset.Default(&interval, m.defaultInterval())
	unset.Default(&stable, m.defaultStabilization())
	if m.Type == "process" {
		interval = 0 // The death of a process is seen at once, not at the next interval.
	}
	if interval < 0 || stable < 0 || interval > 24*time.Hour || stable > 24*time.Hour {
		return 0
	}
	return time.Duration(n) * (interval + stable)
}

// defaultInterval is short for an agent, because an agent has its own timeout and does not use the interval as one.
func (m *ApplicationMonitor) defaultInterval() time.Duration {
	switch {
	case m.Type == "agent":
		return DefaultAgentMonitorInterval
	case m.Asks():
		return DefaultEndpointInterval
	}
	return DefaultMonitorInterval
}

func (m *ApplicationMonitor) defaultStabilization() time.Duration {
	if m.Type == "process" {
		return DefaultProcessStabilization
	}
	return DefaultCustomStabilization
}

// defaultRestartInterval returns the minimum plus a tenth, as in PowerHA.
func (m *ApplicationMonitor) defaultRestartInterval() time.Duration {
	least := m.leastRestartInterval()
	return least + least/10
}

// defaultPolicies fills in the policies. Where OAAN and OUDP allow only one value, it uses that value.
func (g *ResourceGroup) defaultPolicies() {
	unset.Default(&g.Startup, OnlineOnFirstAvailable)
	if g.Startup == OnlineOnAllAvailable {
		unset.Default(&g.Fallover, FalloverBringOffline)
	}
	if g.FallbackAt != "" && g.mayFallBack() { // the timer has no other purpose
		unset.Default(&g.Fallback, FallbackToHigherPriority)
	}
	unset.Default(&g.Fallover, FalloverToNextPriority)
	unset.Default(&g.Fallback, NeverFallback)
	unset.Default(&g.OnReleaseFailure, OnReleaseFailureAuto)
	drop(&g.RecoveryMethod, RecoverInParallel) // empty means the same
}

func (g *ResourceGroup) mayFallBack() bool {
	return g.Startup != OnlineOnAllAvailable && g.Startup != OnlineUsingDistribution
}

func drop[T comparable](p *T, v T) {
	if *p == v {
		var zero T
		*p = zero
	}
}
