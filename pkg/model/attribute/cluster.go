package attribute

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// classTable defines all classes. It uses PowerHA's names and abbreviations wherever PowerHA has an equivalent.
var classTable = []Class{
	clusterClass(),
	nodeClass(),
	networkClass(),
	serviceIPClass(),
	persistentIPClass(),
	volumeGroupClass(),
	fileSystemClass(),
	rawDiskClass(),
	mirroredDiskClass(),
	nfsExportClass(),
	controllerClass(),
	monitorClass(),
	conditionClass(),
	groupClass(),
	dependencyClass(),
	timerClass(),
	fenceClass(),
	methodClass(),
	eventClass(),
	userEventClass(),
	waiverClass(),
	collectionClass(),
	storeClass(),
	backupClass(),
	repositoryClass(),
	siteClass(),
}

// policyWords maps the policies' abbreviations to the words that status tools print.
var policyWords = map[string]string{
	"OHN":   "Online On Home Node Only",
	"OFAN":  "Online On First Available Node",
	"OAAN":  "Online On All Available Nodes",
	"OUDP":  "Online Using Node Distribution Policy",
	"FNPN":  "Fallover To Next Priority Node In The List",
	"FUDNP": "Fallover Using Dynamic Node Priority",
	"BO":    "Bring Offline (On Error Node Only)",
	"NFB":   "Never Fallback",
	"FBHPN": "Fallback To Higher Priority Node In The List",
}

// PolicyWords returns the long form of a policy's abbreviation as PowerHA's status tools print it; an unknown one unchanged.
func PolicyWords(policy string) string {
	if w, ok := policyWords[policy]; ok {
		return w
	}
	return policy
}

func clusterClass() Class {
	settings := func(at func(*cluster.Settings) *time.Duration) func(*cluster.Definition) *time.Duration {
		return func(d *cluster.Definition) *time.Duration { return at(&d.Settings) }
	}
	fields := []field[cluster.Definition]{
		{Attribute{Name: "NODES", Kind: KindNames, Refers: "node", Doc: "the member nodes"},
			func(d *cluster.Definition, _ *cluster.Definition) string { return strings.Join(d.NodeNames(), ",") }, setNodes},
		clusterType(),
		seconds(Attribute{Name: "RG_SETTLING_TIME", Aliases: []string{"SETTLING_TIME"}, Default: "0",
			Doc: "how long a group with STARTUP=OFAN waits for a better node at start"}, settings(func(s *cluster.Settings) *time.Duration { return &s.SettlingTime })),
		seconds(Attribute{Name: "MAX_EVENT_TIME", Default: "180", Doc: "how long an event may take before config_too_long is raised"},
			settings(func(s *cluster.Settings) *time.Duration { return &s.MaxEventTime })),
		seconds(Attribute{Name: "MAX_RG_PROCESSING_TIME", Default: "180", Doc: "added to MAX_EVENT_TIME for steps that handle groups"},
			settings(func(s *cluster.Settings) *time.Duration { return &s.MaxGroupTime })),
		seconds(Attribute{Name: "FAILURE_WINDOW", Default: "3600", Doc: "how long a group avoids a node on which its application has failed"},
			settings(func(s *cluster.Settings) *time.Duration { return &s.FailureWindow })),
		enum(Attribute{Name: "PROFILE", Aliases: []string{"TIMING_PROFILE"}, Values: lease.Profiles(), Default: cluster.DefaultProfile,
			Doc: "the set of timings; a faster one detects failures earlier, a slower one tolerates more delay"},
			func(d *cluster.Definition) *string { return &d.Settings.Profile }, nil),
		enum(Attribute{Name: "DEADMAN_MODE", Aliases: []string{"CAA_DEADMAN_MODE"}, Values: []string{"assert", "event"}, Default: "assert",
			Doc: "what a node does when its lease has run out: it resets itself (assert) or only raises an event (event)"},
			func(d *cluster.Definition) *string { return &d.Settings.DeadmanMode }, map[string]string{"assert": "a", "event": "e"}),
		boolean(Attribute{Name: "LAST_STANDING", Default: "false", Doc: "the last of three nodes continues alone; not available yet, so true is refused"},
			func(d *cluster.Definition) bool { return d.Settings.LastStanding }, func(d *cluster.Definition, v bool) { d.Settings.LastStanding = v }),
		boolean(Attribute{Name: "WAIVE_TIME_PROOF", Default: "false",
			Doc: "a node that does not answer counts as down even if it has no independent watchdog; two nodes may then run one group"},
			func(d *cluster.Definition) bool { return d.Settings.WaiveTimeProof }, func(d *cluster.Definition, v bool) { d.Settings.WaiveTimeProof = v }),
	}
	fields = append(fields,
		boolean(Attribute{Name: "DAILY_VERIFICATION", Default: "true", Doc: "the cluster verifies itself each day"},
			func(d *cluster.Definition) bool { return !d.Settings.NoDailyVerification }, func(d *cluster.Definition, v bool) { d.Settings.NoDailyVerification = !v }),
		integer(Attribute{Name: "VERIFICATION_HOUR", Default: "0", Doc: "the hour of the daily verification, 0 to 23, UTC"}, 0, 23,
			func(d *cluster.Definition) *int { return &d.Settings.VerificationHour }),
		seconds(Attribute{Name: "VERIFICATION_INTERVAL", Default: "600", Doc: "how often the cluster checks its nodes for changes; 10 s or more"},
			settings(func(s *cluster.Settings) *time.Duration { return &s.VerificationInterval })),
		enum(Attribute{Name: "CHANGES", Values: []string{cluster.ChangesLive, cluster.ChangesStaged}, Default: cluster.DefaultChanges,
			Doc: "when add, modify and delete take effect: at once (live), or with the next clmgr sync cluster (staged)"},
			func(d *cluster.Definition) *string { return &d.Settings.Changes }, nil),
		boolean(Attribute{Name: "FREE_COMMANDS", Default: "false", Doc: "root, and users in access.command of node.yaml, may run commands on all nodes with clcmd and cl_nodecmd"},
			func(d *cluster.Definition) bool { return d.Settings.FreeCommands }, func(d *cluster.Definition, v bool) { d.Settings.FreeCommands = v }),
		minutes(Attribute{Name: "FC_SYNC_INTERVAL", Default: "10", Doc: "how often file collections with SYNC_WHEN_CHANGED are compared, in minutes, 1 to 1440"}, 1, 1440,
			settings(func(s *cluster.Settings) *time.Duration { return &s.CollectionInterval })),
	)
	fields = append(fields,
		enum(Attribute{Name: "ACTION_PLAN", Values: []string{cluster.ActionPlanReboot, cluster.ActionPlanNoGroups, cluster.ActionPlanNoServices}, Default: cluster.ActionPlanReboot,
			Doc: "what a node does when it returns after a failure: start its cluster services (reboot), start them without groups, or not start them"},
			func(d *cluster.Definition) *string { return &d.Settings.ActionPlan }, nil),
		boolean(Attribute{Name: "REPOSITORY_AUTO_REPLACE", Aliases: []string{"AUTO_REPOSITORY_REPLACEMENT"}, Default: "true",
			Doc: "a backup repository replaces one that no node can use any more, and one that was restored from a copy is formatted anew"},
			func(d *cluster.Definition) bool { return !d.Settings.NoRepositoryReplacement }, func(d *cluster.Definition, v bool) { d.Settings.NoRepositoryReplacement = !v }),
		seconds(Attribute{Name: "REPOSITORY_LOSS_TIME", Default: "60", Doc: "how long the repository must be unusable for all nodes before it counts as lost; 5 s or more"},
			settings(func(s *cluster.Settings) *time.Duration { return &s.RepositoryLossTime })),
	)
	fields = append(fields,
		names(Attribute{Name: "SERIAL_ACQUISITION_ORDER", Refers: "resource_group",
			Doc: "groups that a node starts one after another, before all others; default: all at the same time"},
			func(d *cluster.Definition) *[]string { return &d.Settings.AcquisitionOrder }),
		names(Attribute{Name: "SERIAL_RELEASE_ORDER", Refers: "resource_group",
			Doc: "groups that a node stops one after another, after all others; default: all at the same time"},
			func(d *cluster.Definition) *[]string { return &d.Settings.ReleaseOrder }),
	)
	for _, key := range lease.Keys() {
		fields = append(fields, timing(key))
	}
	fields = append(fields, tolerance(), lostServer(),
		boolean(Attribute{Name: "PORT_PROBES", Default: "true",
			Doc: "whether members send a SYN to the ports on which a group listens, to see that no firewall closes them"},
			func(d *cluster.Definition) bool { return !d.Settings.NoPortProbes },
			func(d *cluster.Definition, v bool) { d.Settings.NoPortProbes = !v }),
		enum(Attribute{Name: "DIALECT", Values: []string{"holdfast", cluster.DialectPowerHA}, Default: "holdfast",
			Doc: "powerha: clmgr and its tools use PowerHA's layouts and defaults where ours differ"},
			func(d *cluster.Definition) *string { return &d.Settings.Dialect }, map[string]string{"holdfast": ""}),
		enum(Attribute{Name: "BAD_LINK", Values: []string{"auto", cluster.BadLinkMove, cluster.BadLinkAdvise}, Default: "auto",
			Doc: "whether addresses and groups leave a link that loses packets; auto is move"},
			func(d *cluster.Definition) *string { return &d.Settings.BadLink }, map[string]string{"auto": ""}),
		siteFailure())
	c := Class{Name: "cluster", Aliases: []string{"cl"}, Singleton: true, Doc: "the cluster itself"}
	c.names = func(d *cluster.Definition) []string {
		if d.Name == "" {
			return nil
		}
		return []string{d.Name}
	}
	c.create = func(d *cluster.Definition, name string) { d.Name = name }
	c.remove = func(d *cluster.Definition, _ string) { *d = cluster.Definition{} }
	c.rename = func(d *cluster.Definition, _, to string) { d.Name = to }
	c.Attributes = append(c.Attributes, nameAttribute("CLUSTER_NAME", "cluster"))
	self := func(d *cluster.Definition, _ string) *cluster.Definition { return d }
	for _, f := range fields {
		c.Attributes = append(c.Attributes, bind(f, self))
	}
	return c
}

// lostServer is one choice among the settings that decide what follows if no fence device can confirm a death.
func lostServer() field[cluster.Definition] {
	const wait, take, assume = "wait", "take_disks", "assume_dead"
	return field[cluster.Definition]{Attribute{Name: "LOST_SERVER", Kind: KindEnum, Values: []string{wait, take, assume}, Default: wait,
		Doc: "what follows when a node without a watchdog is silent and no fence device confirms that it is off: its groups wait for you (wait), " +
			"move once its disks are taken away (take_disks; AIX, after clmgr qualify cluster SPARE_DISK=), or just move (assume_dead, the same as " +
			"WAIVE_TIME_PROOF=true; a node that hangs can then wake up and damage the data)"},
		func(d *cluster.Definition, _ *cluster.Definition) string {
			switch {
			case d.Settings.TakeDisks:
				return take
			case d.Settings.WaiveTimeProof:
				return assume
			}
			return wait
		},
		func(d *cluster.Definition, _ *cluster.Definition, v string) error {
			if v = strings.ToLower(v); v != "" && v != wait && v != take && v != assume {
				return fmt.Errorf("use %s, %s or %s", wait, take, assume)
			}
			d.Settings.TakeDisks, d.Settings.WaiveTimeProof = v == take, v == assume
			return nil
		}}
}

// tolerance is the only timing that most users need. It defaults to the profile's value.
func tolerance() field[cluster.Definition] {
	return field[cluster.Definition]{Attribute{Name: "TOLERANCE", Aliases: []string{"HEARTBEAT_FREQUENCY"}, Kind: KindSeconds,
		Doc: "how long a node may pause or be cut off before its groups move, 1 s to 10 min; default 5 s, and none in the profiles fast and careful"},
		func(d *cluster.Definition, _ *cluster.Definition) string {
			if t := d.Settings.ToleranceOrDefault(); t != 0 {
				return cluster.FormatSeconds(t)
			}
			return ""
		},
		func(d *cluster.Definition, _ *cluster.Definition, v string) error {
			if v == "" {
				d.Settings.Tolerance = 0
				return nil
			}
			t, err := cluster.ParseSeconds(v)
			if err != nil {
				return err
			}
			if t < lease.MinTolerance || t > lease.MaxTolerance {
				return fmt.Errorf("it must be from 1 to 600 seconds; an empty value sets the default")
			}
			d.Settings.Tolerance = t
			return nil
		}}
}

// timing is one override; its value, if not set, follows from the profile and the tolerance.
func timing(key string) field[cluster.Definition] {
	docs := map[string]string{
		"watchdog_timeout": "W: the watchdog resets the node when it was not triggered for this long",
		"l_hard":           "L_hard: the deadman resets the node when its lease was not renewed for this long",
		"l_soft":           "L_soft: the node stops its groups when its lease was not renewed for this long",
		"max_age":          "A: how old a renewal of the lease may be when it arrives",
		"residue":          "R: how long after a reset the node may still write to disks",
		"margin":           "p: the margin of the deadman's own timer",
		"renew":            "how often a node renews its lease",
		"silence":          "a node counts as lost when it gave no sign of life for this long",
	}
	return field[cluster.Definition]{Attribute{Name: strings.ToUpper(key), Kind: KindSeconds, Doc: docs[key] + " (overrides the profile and TOLERANCE)"},
		func(d *cluster.Definition, _ *cluster.Definition) string {
			t, ok := d.Settings.Timings[key]
			if !ok {
				p, err := cluster.TimingChoice(d).Params()
				if err != nil && p.Profile == "" {
					return ""
				}
				t = timingOf(p, key)
			}
			return cluster.FormatSeconds(t)
		},
		func(d *cluster.Definition, _ *cluster.Definition, v string) error {
			if v == "" {
				delete(d.Settings.Timings, key)
				return nil
			}
			t, err := cluster.ParseSeconds(v)
			if err != nil {
				return err
			}
			if t <= 0 {
				return fmt.Errorf("it must be above 0")
			}
			if d.Settings.Timings == nil {
				d.Settings.Timings = map[string]time.Duration{}
			}
			d.Settings.Timings[key] = t
			return nil
		}}
}

// timingOf reads one timing by its key.
func timingOf(p lease.Params, key string) time.Duration {
	switch key {
	case "watchdog_timeout":
		return p.Watchdog
	case "l_hard":
		return p.Hard
	case "l_soft":
		return p.Soft
	case "max_age":
		return p.MaxAge
	case "residue":
		return p.Residue
	case "margin":
		return p.Margin
	case "renew":
		return p.Renew
	case "silence":
		return p.Silence
	}
	panic("cluster: no timing " + key)
}

// setNodes adds the nodes that are new, drops those that are not listed and unused, and puts them in the order given.
func setNodes(d *cluster.Definition, _ *cluster.Definition, v string) error {
	list := cluster.SplitList(v)
	var nodes []cluster.Node
	for i, name := range list {
		if err := cluster.CheckName(name); err != nil {
			return fmt.Errorf("node %q: %w", name, err)
		}
		if slices.Contains(list[:i], name) {
			return fmt.Errorf("node %s is named twice", name)
		}
		if n := d.Node(name); n != nil {
			nodes = append(nodes, *n)
		} else {
			nodes = append(nodes, cluster.Node{Name: name})
		}
	}
	for _, n := range d.Nodes {
		if users := d.Users("node", n.Name); !slices.Contains(list, n.Name) && len(users) > 0 {
			return fmt.Errorf("node %s cannot be removed, because it is used by %s", n.Name, strings.Join(users, ", "))
		}
	}
	d.Nodes = nodes
	return nil
}
