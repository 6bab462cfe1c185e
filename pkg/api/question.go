package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A question may have methods, which the server calls after checking the ID and before passing it to the backend. Check
// rejects requests that no cluster could carry out. Permitted rejects callers whose role suffices for the call but not
// for this question. Record describes the request for the audit log, without secrets.

// GoodID reports whether the text can be the id of a write: 16 to 64 letters, digits or '-'.
func GoodID(id string) bool {
	ok := len(id) >= 16 && len(id) <= 64
	for _, r := range id {
		ok = ok && (r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z')
	}
	return ok
}

// Check rejects a query without a group.
func (q *ExplainQuery) Check() error {
	if q.Group == "" {
		return Errorf(CodeMissing, "explain needs a resource group")
	}
	return nil
}

// Record names the snapshot.
func (q *OldSnapshot) Record() string { return "delete snapshot " + bounded(q.Name, 64) }

// Record names the snapshot.
func (s *NewSnapshot) Record() string { return "add snapshot " + bounded(s.Name, 64) }

// Record says what is verified.
func (r *VerifyRequest) Record() string {
	s := "verify"
	if r.Fix {
		s += " and repair"
	}
	if r.YAML != "" {
		s += " a definition that is not active"
	}
	return s
}

// Permitted requires an administrator for anything beyond checking the cluster's own definition.
func (r *VerifyRequest) Permitted(who Caller) error {
	if r.Fix || r.YAML != "" {
		return who.Need(RoleAdmin)
	}
	return nil
}

// Check rejects a request to repair a definition given as text.
func (r *VerifyRequest) Check() error {
	if r.Fix && r.YAML != "" {
		return Errorf(CodeInvalid, "FIX cannot be used with a file; it repairs only what belongs to the cluster's own definition")
	}
	return nil
}

// Record names the base and the comment.
func (d *DefinitionChange) Record() string {
	s := fmt.Sprintf("definition on base %d: %s", d.BaseVersion, bounded(d.Comment, 200))
	if d.Stage {
		s = "staged " + s
	}
	return s
}

// Record names the version.
func (r *StagedRequest) Record() string {
	s := fmt.Sprintf("version %d of the staged definition", r.Version)
	if r.Force {
		s += " force"
	}
	return s
}

// Record names the definition whose conditions are tried.
func (r *TrialRequest) Record() string {
	if r.Staged {
		return "try the conditions of the staged definition"
	}
	return strings.TrimSpace("try the conditions of a definition " + Printable(bounded(r.File, 200)))
}

// Record names the cluster.
func (c *CreateCluster) Record() string { return "create cluster " + bounded(c.Name, 64) }

// Record says what is declared dead or lost.
func (r *Recover) Record() string {
	s := bounded(fmt.Sprintf("confirm quorum_lost: dead %s; lost %s; confirmed %s", strings.Join(r.Dead, ","), strings.Join(r.Lost, ","),
		strings.Join(r.Confirm, ",")), 500)
	if r.SkipFence {
		s += "; without the fence devices"
	}
	return s
}

// Check refuses a configuration whose names were not given twice.
func (r *Recover) Check() error {
	named, typed := slices.Sorted(slices.Values(slices.Concat(r.Dead, r.Lost))), slices.Sorted(slices.Values(r.Confirm))
	switch {
	case len(named) == 0:
		return Errorf(CodeMissing, "name the nodes that are dead or the repository volumes that are lost")
	case len(slices.Compact(slices.Clone(named))) != len(named):
		return Errorf(CodeInvalid, "a name is listed twice")
	case !slices.Equal(named, typed):
		return Errorf(CodeRefused, "the confirmed names (%s) differ from the dead nodes and lost volumes (%s); nothing was done",
			bounded(strings.Join(typed, ","), 200), bounded(strings.Join(named, ","), 200))
	}
	return nil
}

// Record names the node.
func (t *NewToken) Record() string { return "token for node " + bounded(t.Node, 64) }

// Check rejects a token request without a node.
func (t *NewToken) Check() error {
	if t.Node == "" {
		return Errorf(CodeMissing, "the name of the node is missing; each token is for one node")
	}
	return nil
}

// Record names the client and its role.
func (n *NewClient) Record() string {
	return fmt.Sprintf("add client %s role=%s", bounded(n.Name, 64), bounded(string(n.Role), 20)) + recordGroups(n.Groups)
}

// Check rejects an incomplete client request.
func (n *NewClient) Check() error {
	switch {
	case n.Name == "" || len(n.CSR) == 0:
		return Errorf(CodeMissing, "a client needs a name and a certificate request")
	case n.Role != RoleConsole && n.URL != "":
		return Errorf(CodeInvalid, "URL can be used only with ROLE=console")
	case n.Role == RoleConsole && !consoleURL(n.URL):
		return Errorf(CodeInvalid, "ROLE=console needs the console's address without a path: URL=https://HOST:PORT")
	case !slices.Contains([]Role{RoleView, RoleOperate, RoleAdmin, RoleConsole}, n.Role):
		return Errorf(CodeInvalid, "ROLE must be %s, %s or %s, not %q", RoleView, RoleOperate, RoleAdmin, bounded(string(n.Role), 40))
	case !(n.TTL >= 0 && n.TTL <= MaxClientTTL.Seconds()): // also rejects NaN
		return Errorf(CodeInvalid, "TTL: a client's certificate is valid for at most %d days", int(MaxClientTTL.Hours()/24))
	}
	return checkGroups(n.Role, n.Groups)
}

// Record names the node.
func (r *LogsRequest) Record() string { return "collect the logs of node " + bounded(r.Node, 64) }

// Continues reports whether the request continues one that was already audited. If it succeeds, it gets no record of
// its own.
func (r *LogsRequest) Continues() bool { return r.Offset > 0 }

// Check rejects an invalid offset into the archive.
func (r *LogsRequest) Check() error {
	if r.Offset < 0 {
		return Errorf(CodeInvalid, "offset must not be negative (got %d)", r.Offset)
	}
	return nil
}

// Check refuses to join without a token.
func (j *Join) Check() error {
	if j.Token == "" {
		return Errorf(CodeMissing, "the token is missing; clmgr add token makes one on a node of the cluster")
	}
	return nil
}

// Record names the joining node.
func (a *Admit) Record() string { return fmt.Sprintf("admit node %q", bounded(a.Node, 64)) }

// Check rejects an incomplete request from a joining node.
func (a *Admit) Check() error {
	if a.Token == "" || a.Node == "" || len(a.CSR) == 0 {
		return Errorf(CodeMissing, "a node needs a token, a name and a certificate request to join")
	}
	return nil
}

// Check rejects a request that no cluster could carry out, before it costs a log entry.
func (r *Request) Check() error {
	need := func(ok bool, what string) error {
		if ok {
			return nil
		}
		return Errorf(CodeMissing, "%s needs %s", r.Op, what)
	}
	if err := r.checkTimes(); err != nil {
		return err
	}
	switch r.Op {
	case OpStart:
		return oneOf("manage", r.Manage, "", ManageAuto, ManageManual)
	case OpStop:
		return oneOf("manage", r.Manage, "", ManageOffline, ManageMove, ManageUnmanage)
	case OpOnline, OpOffline, OpUnsetPriority, OpRestart, OpSuspend, OpResume, OpUnmanage, OpManage:
		return need(len(r.Groups) > 0, "a group")
	case OpMove:
		return need(len(r.Groups) > 0 && r.Node+r.Site != "", "a group and a node")
	case OpClear:
		return need(len(r.Groups) > 0 || r.Node != "", "a group or a node")
	case OpConfirmDown, OpStartMigration, OpStopMigration:
		return need(r.Node != "", "a node")
	case OpConfirmLoss, OpDiscardCopy:
		return r.checkCopy()
	case OpConfirmData:
		return need(len(r.Groups) == 1 && r.Node != "", "one group and a node")
	case OpReplace, OpRotateCerts, OpRotateGossip, OpRotateCA: // without a name: the next one, or all
		return nil
	case OpCancelOrder:
		return need(r.Order != 0, "the number of an order")
	case OpDeleteClient:
		return need(len(r.Clients) > 0, "a client")
	case OpReleaseLock:
		if r.Session != "" && !GoodSession(r.Session) {
			return Errorf(CodeInvalid, "%q is not the id of a lock session, which has 32 hexadecimal digits", bounded(r.Session, 64))
		}
		return need(r.Lock != "" && r.Session != "", "a lock and a session")
	case OpFormat:
		return need(r.Repository != "", "a repository")
	case OpTestMethod:
		return need(r.Method != "", "a method")
	case OpTriggerEvent:
		return need(r.Event != "", "an event")
	case OpStartBackup, OpStopBackup:
		return need(r.Backup != "", "a backup")
	case OpUpdate:
		if r.Update == nil {
			return need(false, "a program (COMMAND=)")
		}
		return r.Update.Check()
	case OpStartTurn:
		return cmp.Or(need(r.Node != "", "a node"), r.Turn.Check())
	case OpStopTurn:
		return r.Turn.Check()
	case OpStopUpdate, OpStartUpdate:
		return nil
	}
	return Errorf(CodeInvalid, "unknown operation %q", bounded(string(r.Op), 40))
}

func oneOf(what, got string, allowed ...string) error {
	if slices.Contains(allowed, got) {
		return nil
	}
	return Errorf(CodeInvalid, "%s cannot be %q", what, bounded(got, 40))
}

// Record describes the operation and its targets.
func (r *Request) Record() string {
	s := string(r.Op)
	for _, g := range r.Groups {
		s += " " + bounded(g, 64)
	}
	if r.Node != "" {
		s += " on " + bounded(r.Node, 64)
	}
	for _, n := range r.Nodes {
		s += " " + bounded(n, 64)
	}
	for _, n := range r.Clients {
		s += " " + bounded(n, 64)
	}
	if r.Lock != "" {
		s += " " + bounded(r.Lock, 64) + " of session " + bounded(r.Session, 64)
	}
	if r.Method != "" {
		s += " " + bounded(r.Method, 64)
	}
	if r.Backup != "" {
		s += " " + bounded(r.Backup, 64)
	}
	if r.Update != nil {
		s += " " + Printable(bounded(r.Update.Command, 200))
	}
	if r.Turn.Owner != "" {
		s += " of " + Printable(bounded(r.Turn.Owner, maxOwner))
	}
	if r.Manage != "" {
		s += " manage=" + bounded(r.Manage, 20)
	}
	if r.Order != 0 {
		s += fmt.Sprint(" ", r.Order)
	}
	if !r.At.IsZero() {
		s += " at " + r.At.UTC().Format(time.RFC3339)
	}
	if !r.Until.IsZero() {
		s += " until " + r.Until.UTC().Format(time.RFC3339)
	}
	if r.Force {
		s += " force"
	}
	return bounded(s, 500)
}

// Permitted checks the caller's rights. A free command needs a separate right that no role includes. File collections
// write files as root and user accounts control who may log in, so both need an administrator. An operator may compare.
func (r *RemoteRequest) Permitted(who Caller) error {
	switch {
	case r.Command != nil && who.Command:
		return nil
	case r.Command != nil:
		return Errorf(CodeForbidden, "%s may not run free commands; only root and the users in access.command of this node's node.yaml may. Nothing was run", who)
	case r.Collection != nil && r.Collection.CompareOnly, r.Account != nil && r.Account.Op == AccountQuery, r.Test != nil && r.Test.Action == TestLook,
		r.Disks != nil, r.Volumes != nil:
		return who.Need(RoleOperate)
	}
	return who.Need(RoleAdmin)
}

// Record includes a command's arguments, so, as with any command line, they must not contain secrets.
func (r *RemoteRequest) Record() string {
	s := "nothing"
	switch {
	case r.Command != nil:
		s = "free command " + r.Command.String()
	case r.Account != nil:
		s = bounded(r.Account.String(), 400)
	case r.Storage != nil:
		s = bounded(r.Storage.String(), 400)
	case r.Make != nil:
		s = bounded(r.Make.String(), 400)
	case r.Destroy != nil:
		s = bounded(r.Destroy.String(), 400)
	case r.Test != nil:
		s = strings.TrimSpace("test " + string(r.Test.Action) + " " + Printable(bounded(r.Test.Object, 64)))
	case r.Disks != nil:
		s = "query physical_volume"
	case r.Volumes != nil:
		s = "query volume_group"
	case r.Volume != nil:
		s = Printable(bounded(r.Volume.String(), 400))
	case r.Restore != nil:
		s = "restore file " + Printable(bounded(r.Restore.Path, 400))
	case r.Collection != nil:
		s = "sync file_collection "
		if r.Collection.CompareOnly {
			s = "compare file_collection "
		}
		s += Printable(bounded(strings.Join(r.Collection.Names, ","), 200))
		if r.Collection.Group != "" {
			s = "sync differences " + Printable(bounded(r.Collection.Group+" "+strings.Join(r.Collection.Files, ","), 400))
		}
		if r.Collection.Overwrite {
			s += " with overwrite"
		}
		if r.Collection.Source != "" {
			s += " from " + Printable(bounded(r.Collection.Source, 64))
		}
	}
	if len(r.Nodes) > 0 {
		s += " on " + Printable(bounded(strings.Join(r.Nodes, ","), 200))
	}
	return s
}
