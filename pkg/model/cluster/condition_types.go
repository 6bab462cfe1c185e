package cluster

import (
	"cmp"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

// This file defines the conditions of groups, and the rules that one condition must follow by itself. condition.go
// checks it against the rest of the definition.

// A Condition is watched on all nodes of the groups that name it, and bars a node only while it fails there. Exactly
// one of Processes, Script, Ping, Group, Port, URL and StandbyOf is set.
type Condition struct {
	Name string `json:"name"`
	// Processes must all run. They are named as for a process monitor, and Owner is their user's name.
	Processes []string `json:"processes,omitempty"`
	Owner     string   `json:"owner,omitempty"`
	// Script is an absolute path, and must exit with 0 when it is called with Args.
	Script string   `json:"script,omitempty"`
	Args   []string `json:"args,omitempty"`
	// Ping lists addresses, of which one must answer.
	Ping []string `json:"ping,omitempty"`
	// Group is a group that runs on all nodes. It must be online and well on the node.
	Group string `json:"group,omitempty"`
	// Port or URL must answer on the node, or at Host if that is set. See Endpoint.
	Port int    `json:"port,omitempty"`
	URL  string `json:"url,omitempty"`
	Host string `json:"host,omitempty"`

	// Interval is the time between two checks, and the time limit of each. 0 means the default; see Every.
	Interval time.Duration `json:"interval,omitempty"`
	// Fall failures in a row, or Rise successes, change the state. 0 means the default; see FallAfter and RiseAfter.
	Fall int `json:"fall,omitempty"`
	Rise int `json:"rise,omitempty"`
	// Required takes a group offline while the condition fails on all of its nodes. Otherwise the group then runs as if
	// it did not have the condition.
	Required bool `json:"required,omitempty"`

	// Timeout is the time limit of the script, if that is not the interval. Two checks never overlap.
	Timeout time.Duration `json:"timeout,omitempty"`
	// Detached runs the script as keepalived would, so that it can start a service: what it leaves running stays.
	Detached bool `json:"detached,omitempty"`

	// StandbyOf is a group with a promotable application. The condition passes where a standby of it follows, and
	// where the primary runs while none does.
	StandbyOf string `json:"standby_of,omitempty"`
}

// The defaults of a condition.
const (
	DefaultConditionInterval = 2 * time.Second
	defaultFall              = 2
	DefaultConditionRise     = 2
)

// Every returns the time between two checks.
func (c *Condition) Every() time.Duration {
	return cmp.Or(c.Interval, DefaultConditionInterval)
}

// Limit returns the time limit of one check.
func (c *Condition) Limit() time.Duration { return cmp.Or(c.Timeout, c.Every()) }

// FallAfter returns how many checks in a row must fail. The end of a process is certain, so one is enough by default.
// A ping measures silence, so its default covers the cluster's tolerance for silence. So does that of a port or a
// URL, but see FallAfterAnswer.
func (c *Condition) FallAfter(tolerance time.Duration) int {
	switch {
	case c.Fall != 0:
		return c.Fall
	case len(c.Processes) > 0:
		return 1
	case len(c.Ping) > 0, c.Endpoint().Given():
		return max(defaultFall, int((tolerance+c.Every()-1)/c.Every())+1)
	}
	return defaultFall
}

// FallAfterAnswer replaces FallAfter when a port or a URL has refused or has answered wrongly, which load does not
// explain as it does silence.
func (c *Condition) FallAfterAnswer() int { return cmp.Or(c.Fall, defaultFall) }

// Endpoint returns the port or URL that the condition asks, if it has one.
func (c *Condition) Endpoint() endpoint.Endpoint {
	return endpoint.Endpoint{Port: c.Port, URL: c.URL, Host: c.Host}
}

// RiseAfter returns how many checks in a row must succeed.
func (c *Condition) RiseAfter() int {
	return cmp.Or(c.Rise, DefaultConditionRise)
}

// Reported reports whether nodes check the condition and report it. The log knows the state of a group anyway.
func (c *Condition) Reported() bool { return c.Group == "" }
