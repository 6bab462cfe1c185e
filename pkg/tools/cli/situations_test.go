package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Each file in testdata/situations was recorded in the lab: the JSON of clmgr status and of clmgr explain g1.
func TestSituations(t *testing.T) {
	files, _ := filepath.Glob("testdata/situations/*.json")
	if len(files) < 10 {
		t.Fatalf("only these are recorded: %v", files)
	}
	for _, file := range files {
		var seen struct {
			Status  api.Status
			Explain api.Explanation
		}
		text, err := os.ReadFile(file)
		if err != nil || json.Unmarshal(text, &seen) != nil {
			t.Fatalf("%s cannot be read: %v", file, err)
		}
		l, name, all := newLab(t), strings.TrimSuffix(filepath.Base(file), ".json"), ""
		l.backend.Change(func(st *api.Status) { *st = seen.Status })
		l.backend.OnExplain = func(_, _ string) (api.Explanation, error) { return seen.Explain, nil }
		for _, command := range []string{"status", "check", "check -v", "explain g1"} {
			out := l.call(t.Context(), session.Env{Location: time.UTC}, strings.Fields(command)...).out
			all += "$ clmgr " + command + "\n" + out + "\n"
			if words := len(strings.Fields(out)); name == "twenty-with-one-cause" && words > 150 {
				t.Errorf("%s: %s has %d words", name, command, words)
			}
			if first, _, _ := strings.Cut(out, " | "); command == "check" && utf8.RuneCountInString(strings.TrimSpace(first)) > 160 {
				t.Errorf("%s: too long: %s", name, first)
			}
			if command == "status" && (widest(out) > 80 || name == "ten-well" && strings.Count(out, "\n") >= 24) {
				t.Errorf("%s does not fit the screen:\n%s", name, out)
			}
		}
		golden(t, "situations/"+name+".txt", all)
	}
}

func widest(text string) (n int) {
	for line := range strings.SplitSeq(text, "\n") {
		n = max(n, utf8.RuneCountInString(line))
	}
	return n
}

func TestFirstLineOfCheckSilencesNothing(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) {
		st.Groups = st.Groups[:1]
		st.Concerns = []api.Problem{{Code: "x", Severity: api.SeverityWarning, What: "full", Advice: "Accept", Command: "clmgr add waiver w"}}
	})
	if short, long := l.run("check").out, l.run("check", "-v").out; strings.Contains(short, "waiver") || !strings.Contains(long, "waiver") {
		t.Errorf("%s%s", short, long)
	}
}

func TestHelpBeginsWithAnExampleAndFits(t *testing.T) {
	l := newLab(t)
	topics := []string{"", "help actions", "help classes", "help options", "help checks", "help checks V1102"}
	for _, c := range attribute.Classes() {
		topics = append(topics, c.Name+" -")
	}
	for i := range grammar.Actions {
		a := &grammar.Actions[i]
		topics = append(topics, a.Name+" -h")
		for _, class := range a.ClassNames() {
			topics = append(topics, a.Name+" "+class+" -h")
		}
	}
	for _, topic := range topics {
		if class, ok := strings.CutSuffix(topic, " -"); ok {
			topic = "help " + class
		}
		out := l.run(strings.Fields(topic)...).out
		if widest(out) > 80 {
			t.Errorf("%s is too wide:\n%s", topic, out)
		}
		if !strings.HasSuffix(topic, " -h") || strings.HasPrefix(topic, "lock") { // lock has its own parser
			continue
		}
		example, _, _ := strings.Cut(strings.ReplaceAll(out, "\\\n", ""), "\n")
		line, ok := strings.CutPrefix(example, "Example: clmgr ")
		words, _ := cluster.SplitCommand(line)
		c, err := session.Parse(words)
		if err == nil {
			_, err = grammar.Understand(session.New(session.Env{}.Filled(), c))
		}
		if !ok || err != nil {
			t.Errorf("%s begins with %q: %v", topic, example, err)
		}
	}
}

func TestWhatPeopleMean(t *testing.T) {
	l := newLab(t)
	l.backend.AddEvent(api.Event{Time: time.Now().Add(-3 * time.Hour), Sentence: "long ago"})
	for range 150 {
		l.backend.AddEvent(api.Event{Time: time.Now(), Sentence: "just now"})
	}
	for line, want := range map[string]string{
		"version": "clmgr (Holdfast)", "query nodes": "node3", "--no-wait stop rg1": "accepted", "--no-wait restart rg1": "accepted",
		"stop rg node1": "put the class node before it", "stop clutser": "did you mean", "explain node1": "rg1 is ONLINE on node1",
		"add rg x ADRESS=10.1.1.9": `did you mean "ADDRESS"`, "add rg x ADDRESS=10.1.1.9/255.0.255.0": "is not a netmask",
		"query events SINCE=4h": "long ago", "query events SINCE=soon": "use an age",
		"add rg x DEVICE=/dev/a,/dev/b MOUNT_POINT=/a":         "one mount point for each device",
		"add rg x AGENT=systemd:a,systemd:b PARAMS=name:value": "any of the agents",
	} {
		if r := l.run(strings.Fields(line)...); !strings.Contains(r.out+r.errors, want) {
			t.Errorf("%s does not say %q: %+v", line, want, r)
		}
	}
	if r := l.run("query", "events", "SINCE=1 h"); strings.Contains(r.out, "long ago") || !strings.Contains(r.out, "just now") {
		t.Errorf("%+v", r)
	}
	r := l.run("--no-wait", "add", "rg", "x", "ADDRESS=10.1.1.9/255.255.255.0", "DEVICE=/dev/a,LABEL=b", "MOUNT_POINT=/a,/b", "TYPE=xfs,ext4",
		"AGENT=systemd:a,systemd:b")
	got := l.run("export").out
	for _, want := range []string{"prefix: 24", "x_fs2", "LABEL=b", "ext4", "applications: [x_app, x_app2]"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing after %+v:\n%s", want, r, got)
		}
	}
}

func TestGroupWithTheNameOfAClass(t *testing.T) {
	l := newLab(t)
	l.backend.Change(func(st *api.Status) { st.Groups[0].Name, st.Groups[1].Name = "cl", "app" })
	r := l.call(t.Context(), session.Env{Terminal: true, Stdin: strings.NewReader("no\n")}, "stop", "cl")
	if r.status == 0 || len(l.backend.Requests()) > 0 || !strings.Contains(r.errors, "whole cluster") {
		t.Errorf("nobody was asked: %+v", r)
	}
	if r := l.run("--no-wait", "start", "app"); r.status != 0 || len(l.backend.Requests()) != 1 || l.backend.Requests()[0].Op != api.OpOnline {
		t.Errorf("%+v", r)
	}
}

func TestMoments(t *testing.T) {
	zone := time.FixedZone("", 3600)
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, zone)
	for text, want := range map[string]string{"90 min": "05 10:30", "2h ago": "05 10:00", "9:15": "05 09:15", "14:30": "04 14:30", "yesterday": "04 00:00",
		"2027-01-02": "02 00:00", "2027-01-02 08:00": "02 08:00", "2027-01-02T08:00:00Z": "02 09:00"} {
		if got, ok := momentOf(text, now); !ok || got.In(zone).Format("02 15:04") != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}
