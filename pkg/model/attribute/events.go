package attribute

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func eventClass() Class {
	type E = cluster.EventCommands
	return newClass(Class{Name: "event_command", Aliases: []string{"event"},
		Doc: "your own commands before and after an event; its name is that of the event, for example node_down, rg_move_acquire or start_server"},
		func(d *cluster.Definition) *[]E { return &d.Events }, func(e *E) *string { return &e.Name },
		text(Attribute{Name: "NOTIFY", Kind: KindPath, Doc: "a command that runs at the beginning and at the end of the event; the event does not wait for it"},
			func(e *E) *string { return &e.Notify }),
		paths(Attribute{Name: "PRECOMMAND", Aliases: []string{"PRE"}, Doc: "paths of commands that run before the event"}, nil,
			func(e *E) *[]string { return &e.Pre }),
		paths(Attribute{Name: "POSTCOMMAND", Aliases: []string{"POST"}, Doc: "paths of commands that run after the event"}, nil,
			func(e *E) *[]string { return &e.Post }),
		boolean(Attribute{Name: "FAIL_ON_ERROR", Default: "false", Doc: "the event fails if a PRECOMMAND fails"},
			func(e *E) bool { return e.FailOnError }, func(e *E, v bool) { e.FailOnError = v }),
		text(Attribute{Name: "RECOVERY", Kind: KindPath, Doc: "a command that runs when the event has failed, before it is repeated"},
			func(e *E) *string { return &e.Recovery }),
		integer(Attribute{Name: "RECOVERYLIMIT", Aliases: []string{"RECOVERY_LIMIT"}, Doc: "how often the event is repeated after RECOVERY; default: once"},
			1, cluster.MaxRecoveryLimit, func(e *E) *int { return &e.RecoveryLimit }),
		seconds(Attribute{Name: "TIMEOUT", Default: cluster.FormatSeconds(cluster.DefaultEventTimeout), Doc: "how long each command may take before it is killed"},
			func(e *E) *time.Duration { return &e.Timeout }),
	)
}

func userEventClass() Class {
	type E = cluster.UserEvent
	return newClass(Class{Name: "user_event", Aliases: []string{"ue"}, Doc: "your own event: a condition that nodes check regularly, and a program that runs when it becomes true"},
		func(d *cluster.Definition) *[]E { return &d.UserEvents }, func(e *E) *string { return &e.Name },
		text(Attribute{Name: "CONDITION", Kind: KindPath, Required: true, Doc: "path of a program that checks the condition; an exit status other than 0 raises the event"},
			func(e *E) *string { return &e.Condition }),
		names(Attribute{Name: "NODES", Refers: "node", emptyMeansAll: true, Doc: "the nodes that check the condition; default: all nodes"}, func(e *E) *[]string { return &e.Nodes }),
		seconds(Attribute{Name: "INTERVAL", Default: cluster.FormatSeconds(cluster.DefaultUserEventInterval), Doc: "the time between two checks; 1 s or more"},
			func(e *E) *time.Duration { return &e.Interval }),
		seconds(Attribute{Name: "HOLD_OFF", Default: "0", Doc: "the shortest time between two of these events on one node"},
			func(e *E) *time.Duration { return &e.HoldOff }),
		text(Attribute{Name: "RECOVERY", Kind: KindPath, Doc: "path of a program that runs when the event happens; default: the event is only recorded"},
			func(e *E) *string { return &e.Recovery }),
		enum(Attribute{Name: "RUN_ON", Values: []string{cluster.RunOnNode, cluster.RunOnAll}, Default: cluster.RunOnNode, Doc: "where RECOVERY runs: on the node that raised the event, or on all nodes"},
			func(e *E) *string { return &e.RunOn }, nil),
		seconds(Attribute{Name: "TIMEOUT", Default: cluster.FormatSeconds(cluster.DefaultEventTimeout), Doc: "how long each program may take before it is killed"},
			func(e *E) *time.Duration { return &e.Timeout }),
	)
}

// methodClass returns the class of programs and receivers that the cluster calls.
func methodClass() Class {
	type M = cluster.Method
	return newClass(Class{Name: "method", Aliases: []string{"me"}, Doc: "your own check for the verification (TYPE=verify), or a notification about events (TYPE=notify)"},
		func(d *cluster.Definition) *[]M { return &d.Methods }, func(m *M) *string { return &m.Name },
		enum(Attribute{Name: "TYPE", Values: []string{cluster.MethodVerify, cluster.MethodNotify}, Default: cluster.MethodVerify, Doc: "verify: your own check; notify: sends notifications about events"},
			func(m *M) *string { return &m.Type }, nil),
		text(Attribute{Name: "FILE", Kind: KindPath, Required: true, Unless: "CONTACT",
			Doc: "the program. verify: an exit status other than 0 is a finding, with the output as its text; notify: it gets the event in its environment"},
			func(m *M) *string { return &m.File }),
		text(Attribute{Name: "DESCRIPTION", Doc: "a description, for information"}, func(m *M) *string { return &m.Description }),
		names(Attribute{Name: "NODES", Refers: "node", emptyMeansAll: true, Doc: "verify: the nodes that run it; notify: only events of these nodes; default: all"}, func(m *M) *[]string { return &m.Nodes }),
		seconds(Attribute{Name: "TIMEOUT", Default: "30", Doc: "how long one run, or one attempt to send, may take"}, func(m *M) *time.Duration { return &m.Timeout }),
		names(Attribute{Name: "CONTACT", Kind: KindList, Doc: "notify: mail addresses; or one URL (https://...) that receives JSON; or the path of a file with such a URL, mode 0600"},
			func(m *M) *[]string { return &m.Contacts }),
		names(Attribute{Name: "EVENTS", Kind: KindList, emptyMeansAll: true, Doc: "notify: only these events, for example node_down,rg_error; default: all from SEVERITY on"}, func(m *M) *[]string { return &m.Events }),
		enum(Attribute{Name: "SEVERITY", Values: cluster.Severities, Doc: "notify: only events of this severity or a higher one; default: warning, or with EVENTS all of them"},
			func(m *M) *string { return &m.Severity }, nil),
		names(Attribute{Name: "GROUPS", Refers: "resource_group", emptyMeansAll: true, Doc: "notify: only events of these groups"}, func(m *M) *[]string { return &m.Groups }),
		text(Attribute{Name: "TEXT", Doc: "notify: a line for each message, for example a phone number"}, func(m *M) *string { return &m.Text }),
		text(Attribute{Name: "SERVER", Doc: "mail: the server, for example mail.example.com or mail.example.com:587"}, func(m *M) *string { return &m.Server }),
		enum(Attribute{Name: "TLS", Values: []string{cluster.TLSStart, cluster.TLSAlong, cluster.TLSNone},
			Doc: "mail: starttls (default, port 587), tls from the beginning (port 465), or none (port 25)"}, func(m *M) *string { return &m.TLS }, nil),
		text(Attribute{Name: "FROM", Doc: "mail: the sender's address"}, func(m *M) *string { return &m.From }),
		text(Attribute{Name: "USER", Doc: "mail: the user name for the server; needs SECRET_FILE"}, func(m *M) *string { return &m.User }),
		text(Attribute{Name: "SECRET_FILE", Kind: KindPath, Doc: "a file on each node that only root can read (mode 0600). mail: the password of USER; webhook: the key for the signature"},
			func(m *M) *string { return &m.SecretFile }),
		text(Attribute{Name: "CA_FILE", Kind: KindPath, Doc: "a file on each node with CA certificates (PEM) for the server; default: those of the system"}, func(m *M) *string { return &m.CAFile }),
		integer(Attribute{Name: "RETRY", Doc: "notify: the highest number of attempts; default: until MAX_AGE is over"}, 1, cluster.MaxNotifyRetry, func(m *M) *int { return &m.Retry }),
		seconds(Attribute{Name: "MAX_AGE", Doc: "notify: after this time an event is no longer sent; default: 86400 (a day)"}, func(m *M) *time.Duration { return &m.MaxAge }),
	)
}

func waiverClass() Class {
	type W = cluster.Waiver
	return newClass(Class{Name: "waiver", Aliases: []string{"wa"}, Doc: "accepts a known finding of the verification"},
		func(d *cluster.Definition) *[]W { return &d.Waivers }, func(w *W) *string { return &w.Name },
		text(Attribute{Name: "CHECK", Required: true, Doc: "the number of the check, for example V0408"}, func(w *W) *string { return &w.Check }),
		text(Attribute{Name: "NODE", Kind: KindName, Refers: "node", Doc: "only on this node; default: on all"}, func(w *W) *string { return &w.Node }),
		text(Attribute{Name: "OBJECT", Doc: "only for this object, as the finding shows it; default: for all"}, func(w *W) *string { return &w.Object }),
		text(Attribute{Name: "REASON", Required: true, Doc: "the reason why you accept it"}, func(w *W) *string { return &w.Reason }),
		text(Attribute{Name: "EXPIRES", Doc: "the last day on which it is valid (UTC), for example 2027-01-31; default: no end"}, func(w *W) *string { return &w.Expires }),
	)
}

func collectionClass() Class {
	type F = cluster.FileCollection
	return newClass(Class{Name: "file_collection", Aliases: []string{"fc"}, Doc: "files that the cluster keeps identical on several nodes"},
		func(d *cluster.Definition) *[]F { return &d.FileCollections }, func(f *F) *string { return &f.Name },
		paths(Attribute{Name: "FILES", Required: true, Doc: "absolute paths of the files, each with at most 512 KiB"}, nil, func(f *F) *[]string { return &f.Files }),
		text(Attribute{Name: "DESCRIPTION", Doc: "a description, for information"}, func(f *F) *string { return &f.Description }),
		names(Attribute{Name: "NODES", Refers: "node", emptyMeansAll: true, Doc: "the nodes with these files; default: all nodes"}, func(f *F) *[]string { return &f.Nodes }),
		text(Attribute{Name: "SOURCE", Kind: KindName, Refers: "node", Doc: "the node whose copy wins; default: you name it with each clmgr sync file_collection"},
			func(f *F) *string { return &f.Source }),
		boolean(Attribute{Name: "SYNC_WITH_CLUSTER", Default: "false", Doc: "copy the files with each clmgr sync cluster; SOURCE then defaults to this node"},
			func(f *F) bool { return f.SyncWithCluster }, func(f *F, v bool) { f.SyncWithCluster = v }),
		boolean(Attribute{Name: "SYNC_WHEN_CHANGED", Default: "false", Doc: "copy changed files automatically, every FC_SYNC_INTERVAL; SOURCE then defaults to this node"},
			func(f *F) bool { return f.SyncWhenChanged }, func(f *F, v bool) { f.SyncWhenChanged = v }),
	)
}
