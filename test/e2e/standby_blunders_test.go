//go:build linux

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/marks"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

var (
	mistakeCount = flag.Int("mistakes", mistakesPerLab, "TestStandbyFaults: how many rounds of an administrator's mistake and then a fault or a move")
	mistakeKind  = flag.String("mistake", "", "TestStandbyFaults: only the mistakes whose description matches this expression")
)

const mistakesPerLab = 10

// A mistake is a script for the database's user, in the data directory. The product knows nothing of this list.
type mistake struct {
	what, script, undo string
	// restarts means that it takes effect only when the server starts.
	restarts bool
}

var fileMistakes = []mistake{
	{what: "postgresql.conf is replaced by a template", script: "grep -v '^include' ../good/postgresql.conf >postgresql.conf"},
	{what: "postgresql.auto.conf is emptied", script: ": >postgresql.auto.conf"},
	{what: "postgresql.auto.conf is deleted", script: "rm postgresql.auto.conf"},
	{what: "ALTER SYSTEM RESET ALL", script: "psql -c 'alter system reset all'"},
	{what: "postgresql.conf has a typo", script: "echo 'work_men = 8MB' >>postgresql.conf"},
	{what: "pg_hba.conf allows no replication", script: "sed -i /replication/d pg_hba.conf"},
	{what: "pg_hba.conf allows no local login", script: "sed -i /^local/d pg_hba.conf"},
	{what: "standby.signal is deleted", script: "rm -f standby.signal"},
	{what: "recovery.signal is left", script: "touch recovery.signal", undo: "rm -f recovery.signal", restarts: true},
	{what: "the replay is paused", script: "psql -c 'select pg_wal_replay_pause()'", undo: "psql -c 'select pg_wal_replay_resume()'"},
	{what: "a standby's newest WAL is deleted", script: `test -e standby.signal; f=$(ls -t pg_wal/0??????????????????????? | head -1)
		pg_ctl -D . -m immediate stop; rm $f`},
	{what: "a role does not wait", script: "psql -c 'alter role all set synchronous_commit = local';" + endClients,
		undo: "psql -c 'alter role all reset all';" + endClients},
}

const endClients = `psql -c "select pg_terminate_backend(pid) from pg_stat_activity where query like 'insert%' or query like 'select pg_is_in%'"`

// wrongValues lists every setting for WAL, recovery and replication, with values that it does not have.
const wrongValues = `select category, name, context, v from pg_settings, unnest(case
	when vartype = 'bool' then '{on,off}'
	when vartype = 'enum' then enumvals
	when vartype <> 'string' then array[min_val, least(max_val::numeric, case context when 'postmaster' then 2 * setting::numeric else 600000 end)::text]
	when name ~ '_time$' then array[(now() + interval '3s')::text]
	when name ~ '_lsn$' then array[(pg_current_wal_lsn() + 20000)::text]
	when name ~ '_xid$' then array[(txid_current() + 100)::text]
	when name ~ '_command$' then '{false,true,sleep 600}'
	when name ~ '_timeline$' then '{current,1}'
	when name ~ '_target$' then '{immediate}'
	when name ~ '_file$' then '{PG_VERSION.old}'
	else '{"",stranger,*}' end) v
	where category ~ 'Write-Ahead Log|Replication' and v <> setting order by 1, 2, 4`

// drawMistake draws a category first, so that the few settings of a small one come up often.
func (r *faultRun) drawMistake() mistake {
	all := map[string][]mistake{"files": fileMistakes, "more files": fileMistakes}
	for row := range strings.Lines(r.sql(wrongValues)) {
		f := strings.Split(strings.TrimSuffix(row, "\n"), "|")
		for _, file := range []string{"postgresql.conf", "postgresql.auto.conf"} {
			line := fmt.Sprintf("%s = '%s'", f[1], f[3])
			all[f[0]] = append(all[f[0]], mistake{what: line + " in " + file, restarts: f[2] == "postmaster",
				script: fmt.Sprintf(`echo "%s" >>%s`, line, file), undo: fmt.Sprintf("sed -i '/^%s = /{/node/!d}' postgresql.auto.conf", f[1])})
		}
	}
	wanted := regexp.MustCompile(*mistakeKind)
	var lists [][]mistake
	for _, category := range slices.Sorted(maps.Keys(all)) {
		if list := slices.DeleteFunc(slices.Clone(all[category]), func(m mistake) bool { return !wanted.MatchString(m.what) }); len(list) > 0 {
			lists = append(lists, list)
		}
	}
	if len(lists) == 0 {
		r.t.Fatalf("no mistake matches %q", *mistakeKind)
	}
	list := lists[r.dice.IntN(len(lists))]
	return list[r.dice.IntN(len(list))]
}

// sequels come after a mistake. The cluster may refuse them or stay down, so they wait for nothing.
var sequels = []standbyFault{
	{"a move", func(r *faultRun) {
		r.run(r.primary, "timeout", "20", "clmgr", "move", "resource_group", group, "NODE="+r.standby)
	}},
	{"the primary crashes", func(r *faultRun) { r.crash(r.primary) }},
	{"the standby crashes", func(r *faultRun) { r.crash(r.standby) }},
	{"the primary crashes soon after the link", func(r *faultRun) { r.cutBetween(r.primary, r.standby); r.linger(2 * time.Second); r.crash(r.primary) }},
	{"the primary crashes soon after the standby", func(r *faultRun) { r.crash(r.standby); r.linger(time.Second); r.crash(r.primary); r.boot(r.standby) }},
}

// tamper runs a script that may fail, such as one for a standby on a primary.
func (w standbyLab) tamper(node, script string) lab.Result {
	return w.run(node, "timeout", "40", "runuser", "-u", "postgres", "--", "sh", "-ec",
		"export PATH="+w.bin+":$PATH PGHOST=/run/postgresql; cd "+standbyData+"\n"+script)
}

// blunder makes one round. Rows may be missing afterwards only if check has warned of that, and a kept copy has them.
func (r *faultRun) blunder() {
	r.primary = r.online(group)
	r.standby = r.other(r.primary, standbyWitness)
	m, node, sequel := r.drawMistake(), r.shuffled(r.primary, r.standby)[0], sequels[r.dice.IntN(len(sequels))]
	began := time.Now()
	r.t.Logf("%s: on %s, %s; then %s, with the primary on %s", began.Format("15:04:05.000"), node, m.what, sequel.name, r.primary)
	r.asPostgres(node, "mkdir -p good; cp main/postgresql.conf main/pg_hba.conf good")
	r.tamper(node, m.script)
	if r.activate(node, m); m.restarts {
		r.waitFor(10*time.Second, r.lacksStandby)
	}
	r.waitFor(5*time.Second, r.unnoticed) // if the cluster never notices, the sequel shows what that costs
	r.linger(time.Second)
	warned := r.shows("commits_unsafe")
	sequel.inflict(r)
	before := len(r.record.Confirmed(""))
	r.waitFor(10*time.Second, func() string {
		if len(r.record.Confirmed("")) < before+10 {
			return "the client gets no answer"
		}
		return ""
	})

	r.mendHardware()
	r.await("the mistake is undone", func() string { // not while a repair is replacing the files
		const intact = "ls ../main.holdfast/overwriting >&2 2>/dev/null && exit 1\n"
		return r.tamper(node, intact+"cp ../good/* .; ("+cmp.Or(m.undo, ":")+") 2>/dev/null || :\n"+intact).Stderr
	})
	r.activate(node, m)
	r.await("both copies are current", func() string {
		missing := r.lacksStandby()
		if st := r.view(); missing != "" && st != nil {
			r.helpOut(st.Group(group), warned)
		}
		return missing
	})
	if strings.HasPrefix(m.undo, "psql") {
		r.tamper(r.online(group), m.undo)
	}
	r.writes()
	if lost := r.lostRows(); len(lost) > 0 {
		r.t.Fatalf(marks.Overlap+": no copy has %d confirmed rows, the first is %v from %s", len(lost), lost[0], lost[0].At.Format("15:04:05.000"))
	}
	r.t.Logf("survived the mistake in %.0f s; writes paused for %.1f s", time.Since(began).Seconds(),
		pgclient.LongestGap(r.record.Confirmed(""), began).Seconds())
}

// unnoticed says how the primary can confirm commits alone although the cluster neither warns nor has left the standby
// behind, or returns "".
func (r *faultRun) unnoticed() string {
	if st := r.view(); st != nil && len(st.Group(group).Copies.Where(api.CopyCurrent)) < 2 || r.shows("commits_unsafe") {
		return ""
	}
	return r.run(lab.ClientNode, "timeout", "5", r.bin+"/psql", "-h", service, "-U", "postgres", "-Atc", `select name, setting from pg_settings
		where name = 'synchronous_commit' and setting in ('off', 'local') or name = 'synchronous_standby_names' and setting !~ 'node'`).Stdout
}

// activate reloads a node's server, or has it started again.
func (r *faultRun) activate(node string, m mistake) {
	if !m.restarts {
		r.tamper(node, "pg_ctl -D . reload")
	} else if st := r.view(); st != nil && slices.Contains(st.Group(group).OnlineOn(), node) {
		r.run(node, "timeout", "30", "clmgr", "offline", "resource_group", group)
		r.run(node, "timeout", "10", "clmgr", "online", "resource_group", group)
	} else {
		r.tamper(node, "test -e standby.signal; pg_ctl -D . -t 5 stop")
	}
}

// shows reports whether check has a problem with this code.
func (w standbyLab) shows(code string) bool {
	st := w.view()
	return st != nil && slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == code })
}

func (r *faultRun) lacksStandby() string {
	st := r.view()
	if st == nil {
		return "no node knows a leader"
	}
	if g := st.Group(group); len(g.OnlineOn()) != 1 || len(g.Copies.Where(api.CopyCurrent)) < 2 {
		return fmt.Sprintf("%s; %+v", groupStates(st), g.Copies)
	}
	if got := r.run(lab.ClientNode, "timeout", "5", r.bin+"/psql", "-h", service, "-U", "postgres", "-Atc", "select sync_state from pg_stat_replication"); got.Stdout != "sync\n" {
		return "the primary's standbys are " + got.Stdout + got.Stderr
	}
	return ""
}

func (r *faultRun) lostRows() []pgclient.Row {
	rows := r.record.Confirmed("")
	return pgclient.Missing(rows, r.sql(pgclient.Rows)+" "+r.rescued)
}

// helpOut does what an operator would: it clears a group that could not start, and reads and discards a kept copy.
func (r *faultRun) helpOut(g *api.Group, warned bool) {
	if len(g.OnlineOn()) == 0 {
		if slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State == api.GroupError }) {
			r.run(r.primary, "timeout", "10", "clmgr", "clear", "resource_group", group)
		}
		return
	}
	for _, node := range g.Copies.Where(api.CopyKept) {
		lost := r.lostRows()
		r.t.Logf("the copy on %s is kept, and the primary lacks %d confirmed rows", node, len(lost))
		if len(lost) > 0 && !warned {
			r.t.Errorf(marks.Overlap + ": nothing had warned of that")
		}
		r.rescued += " " + r.readKept(node, pgclient.Rows)
		r.clmgr(node, "discard", "copy", group, "NODE="+node, "CONFIRM="+node)
	}
}

// readKept runs a query on a duplicate of a kept copy, as docs/tasks/replicated-data.md describes.
func (w standbyLab) readKept(node, query string) string {
	dir := filepath.Dir(standbyData) + "/rescue"
	return w.asPostgres(node, fmt.Sprintf(`cp -a main %[2]s; rm -f %[2]s/standby.signal %[2]s/postmaster.pid
		%[1]s/pg_ctl -s -D %[2]s -l %[2]s/log -o "-p 5544 -c listen_addresses= -c archive_mode=off -c data_directory=%[2]s" start
		%[1]s/psql -h /run/postgresql -p 5544 -Atc "%[3]s"
		%[1]s/pg_ctl -s -D %[2]s -m immediate stop; rm -r %[2]s`, w.bin, dir, query))
}
