package cli

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Scripts cut colon output by the number of a field. testdata/released-colon.txt has what the programs of the newest
// release printed for the cluster below: the heading of each query, and all lines of PowerHA's tools. -update leaves
// the file alone. After a release, record it from that release's programs:
//
//	go test ./pkg/tools/cli -run TestReleasedColonFieldsStayInPlace -args -released-programs DIRECTORY

var releasedPrograms = flag.String("released-programs", "", "record testdata/released-colon.txt from the programs in this directory")

// oneOfEachClass completes twoGroups, because a class without objects prints no heading.
const oneOfEachClass = `
persistent_ips: [{name: pers1, address: 10.1.1.51, node: node1, network: net1}]
volume_groups: [{name: datavg}]
raw_disks: [{name: raw1, device: /dev/raw1}]
nfs_exports: [{name: exp1, directory: /data, clients: [10.1.1.40]}]
repositories: [{name: repo, device: /dev/repo}]
dependencies: [{parent: rg1, child: rg2}]
fallback_timers: [{name: night, repeats: daily, hour: 2, minute: 0}]
fence_devices: [{name: power, agent: /ha/fence, nodes: [node1]}]
methods: [{name: check, file: /ha/check}]
events: [{name: node_down, notify: /ha/notify}]
user_events: [{name: full, condition: /ha/full, recovery: /ha/clean}]
waivers: [{name: known, check: V1201, reason: known}]
file_collections: [{name: conf, files: [/etc/hosts]}]
stores: [{name: store, directory: /backup}]
backups: [{name: nightly, store: store, files: [/etc]}]
conditions: [{name: proxy, processes: [haproxy]}]
mirrored_disks: [{name: md1, disk: /dev/vg0/md1}]
sites: [{name: north}]
`

// fixedAnswer answers a call with the same value each time.
func fixedAnswer[Q, A any](call api.TypedCall[Q, A], answer A) api.Answer {
	return call.Of(func(context.Context, Q) (A, error) { return answer, nil })
}

// colonLab has at least one row for each query.
func colonLab(t *testing.T) *lab {
	l := newLab(t)
	l.backend.SetYAML(twoGroups + oneOfEachClass)
	l.backend.AddEvent(api.Event{Kind: "node_up"})
	l.backend.Own = []api.Answer{
		fixedAnswer(api.CallAudit, api.AuditList{Records: []api.AuditRecord{{}}}),
		fixedAnswer(api.CallClients, api.ClientList{Clients: []api.Client{{Name: "web", URL: "https://console"}}}),
		fixedAnswer(api.CallImages, api.ImageList{Images: []api.BackupImage{{}}}),
		fixedAnswer(api.CallLocks, api.LockList{Locks: []api.Lock{{Name: "a", Holders: []api.LockShare{{}}}}}),
		fixedAnswer(api.CallNotifications, api.NotificationList{Records: []api.Notification{{}}}),
		fixedAnswer(api.CallUpdate, api.Update{Nodes: []api.UpdateNode{{}}}),
	}
	l.backend.OnRemote = func(api.Caller, api.RemoteRequest) (api.RemoteOperation, error) {
		return api.RemoteOperation{Done: true, Nodes: []api.RemoteResult{{Node: "node1", State: api.RemoteDone,
			Accounts: []api.Account{{Name: "app", State: "there"}}, Disks: []api.Disk{{Name: "sdb", ID: "1"}}}}}, nil
	}
	if got := l.run("add", "snapshot", "before"); got.status != 0 {
		t.Fatalf("add a snapshot: %+v", got)
	}
	return l
}

// colonCommands are the commands that are recorded.
func colonCommands() []string {
	var classes []string
	for _, c := range attribute.Classes() {
		classes = append(classes, c.Name)
	}
	classes = append(classes, strings.Fields("audit client event group image lock notification physical_volume snapshot update user")...)
	var out []string
	for _, c := range classes {
		out = append(out, "clmgr -c -v query "+c)
	}
	return append(out, "clmgr -c view log", "clRGinfo -s", "clRGinfo -c", "clfindres -s", "cllsif -c", "cllsclstr -c",
		"cllsnode -c", "cllsserv -c", "cllsres -c")
}

// positionalLines picks the lines that are compared. The heading of clmgr says where each value is; the tools are
// compared by their values too, because some have no heading.
func positionalLines(program, output string) []string {
	lines := strings.Split(strings.TrimRight(output, "\n"), "\n")
	if program == "clmgr" {
		return lines[:1]
	}
	return lines
}

func recordColonOutput(t *testing.T, l *lab, file string) {
	var text string
	for _, command := range colonCommands() {
		words := strings.Fields(command)
		cmd := exec.CommandContext(t.Context(), filepath.Join(*releasedPrograms, words[0]), words[1:]...)
		cmd.Env, cmd.Stderr = []string{api.SocketEnv + "=" + l.socket}, os.Stderr
		out, err := cmd.Output()
		lines := positionalLines(words[0], string(out))
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if !strings.Contains(lines[0], ":") || words[0] == "clmgr" && !strings.HasPrefix(lines[0], "# ") {
			t.Logf("not recorded, because it has no colon form: %s", command)
			continue
		}
		text += "$ " + command + "\n" + strings.Join(lines, "\n") + "\n"
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// movedField returns the number of the first field of was that has moved in now, or 0. now may have extra fields at the
// end.
func movedField(was, now string) int {
	fields := strings.Split(now, ":")
	for i, field := range strings.Split(was, ":") {
		if i >= len(fields) || fields[i] != field {
			return i + 1
		}
	}
	return 0
}

func TestReleasedColonFieldsStayInPlace(t *testing.T) {
	l := colonLab(t)
	file := filepath.Join("testdata", "released-colon.txt")
	if *releasedPrograms != "" {
		recordColonOutput(t, l, file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	records := strings.Split("\n"+strings.TrimRight(string(text), "\n"), "\n$ ")[1:]
	if len(records) < 40 {
		t.Fatalf("only %d commands are recorded", len(records))
	}
	for _, record := range records {
		was := strings.Split(record, "\n")
		command, was := was[0], was[1:]
		words := strings.Fields(command)
		got := l.call(t.Context(), session.Env{Name: words[0]}, words[1:]...)
		now := positionalLines(words[0], got.out)
		if got.status != 0 || len(now) != len(was) {
			t.Errorf("%s: want %d lines, got %+v", command, len(was), got)
			continue
		}
		for i := range was {
			if n := movedField(was[i], now[i]); n != 0 {
				t.Errorf("%s: field %d has moved or changed. New fields come last (for a class, see grammar.Appended)\nwas %s\nis  %s",
					command, n, was[i], now[i])
			}
		}
	}
}

func TestOnlyAppendedFieldsKeepPositions(t *testing.T) {
	for now, want := range map[string]int{"a:b:c": 0, "a:b:c:d": 0, "a:x:b:c": 2, "a:c:b": 2, "a:b": 3, "a:b:cd": 3} {
		if got := movedField("a:b:c", now); got != want {
			t.Errorf("a:b:c to %s: field %d has moved, want %d", now, got, want)
		}
	}
}

func TestAppendedAttributesComeLast(t *testing.T) {
	for _, c := range attribute.Classes() {
		plain := c
		plain.Name = "a class without live or appended attributes"
		own := grammar.AttributeNames(&plain)
		for _, l := range grammar.LiveAttributes[c.Name] {
			own = append(own, l.Name)
		}
		for _, name := range grammar.Appended[c.Name] {
			if !slices.Contains(own, name) {
				t.Errorf("grammar.Appended names %s, which class %s does not have", name, c.Name)
			}
		}
	}
	saved := grammar.Appended["node"]
	t.Cleanup(func() { grammar.Appended["node"] = saved })
	grammar.Appended["node"] = []string{"VOTER", "STATE"}
	heading, _, _ := strings.Cut(newLab(t).run("-c", "query", "node", "node1").out, "\n")
	if !strings.HasPrefix(heading, "# NAME:RAW_STATE:REASON:LEADER:") || !strings.HasSuffix(heading, ":VOTER:STATE") {
		t.Errorf("the heading is %s", heading)
	}
}
