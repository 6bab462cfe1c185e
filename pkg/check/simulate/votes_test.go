package simulate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// clusterFile has a group on all nodes n1 to nN. more follows the last node.
func clusterFile(nodes int, more string) string {
	var names []string
	for i := range nodes {
		names = append(names, fmt.Sprint("n", i+1))
	}
	list := strings.Join(names, ", ")
	return "name: demo\nresource_groups: [{name: web, nodes: [" + list + "]}]\nnodes: [" + list + more + "\n"
}

const (
	bare           = "]"
	withRepository = "]\nrepositories: [{name: repo, device: /dev/no/such/disk}]"
	withWitness    = ", {name: wit, witness: true}]"
)

func simulateText(text string, asJSON bool, steps ...string) (status int, out, errs string) {
	var o, e bytes.Buffer
	status = Command("f.yaml", strings.NewReader(text), asJSON, &o, &e, steps...)
	return status, o.String(), e.String()
}

func TestVotesDecideWhetherAGroupIsTakenOver(t *testing.T) {
	for _, c := range []struct {
		name, file, steps string
		on                string // where the group runs in the end; empty if the majority is lost
	}{
		{"one of three", clusterFile(3, bare), "crash n1", "n2"},
		{"two of three", clusterFile(3, bare), "crash n1, crash n2", ""},
		{"the holder is left alone", clusterFile(3, bare), "crash n2, crash n3", ""},
		{"silent nodes do not vote", clusterFile(3, bare), "lose n2, lose n3", ""},
		{"the majority returns", clusterFile(3, bare), "crash n2, crash n3, join n3", "n1"},
		{"one node of three is back", clusterFile(3, bare), "crash n1, crash n2, crash n3, join n1", ""},
		{"two nodes of three are back", clusterFile(3, bare), "crash n1, crash n2, crash n3, join n1, join n2", "n1"},
		{"two nodes and a repository", clusterFile(2, withRepository), "crash n1", "n2"},
		{"the repository votes for a dead node", clusterFile(3, withRepository), "crash n1, crash n2", "n3"},
		{"but not for a silent one", clusterFile(3, withRepository), "lose n3, crash n1", ""},
		{"the repository alone", clusterFile(2, withRepository), "repository-down repo", "n1"},
		{"the repository and a node", clusterFile(2, withRepository), "repository-down repo, crash n1", ""},
		{"the repository returns", clusterFile(2, withRepository), "repository-down repo, crash n1, repository-up repo", "n2"},
		{"time proves nothing without a majority", clusterFile(3, withRepository), "lose n1, lose n2, wait 10m", ""},
		{"a witness", clusterFile(2, withWitness), "crash n1", "n2"},
		{"the witness alone", clusterFile(2, withWitness), "crash wit", "n1"},
		{"the witness and a node", clusterFile(2, withWitness), "crash wit, crash n2", ""},
		{"the witness returns", clusterFile(2, withWitness), "crash wit, crash n1, join wit", "n2"},
		{"a witness votes for a dead node", clusterFile(3, withWitness), "crash n1, crash n2", "n3"},
		{"one node needs no witness", clusterFile(1, withWitness), "crash wit", "n1"},
		{"votes move to other nodes", clusterFile(7, bare), "crash n1, crash n2, crash n3, crash n4, crash n5", "n6"},
		{"silent nodes keep their votes", clusterFile(7, bare), "lose n3, lose n4, lose n5", ""},
		{"a single node", clusterFile(1, bare), "crash n1, join n1", "n1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, out, errs := simulateText(c.file, true, strings.Split("online cluster, "+c.steps, ", ")...)
			var r Report
			if err := json.Unmarshal([]byte(out), &r); err != nil || errs != "" || strings.Contains(out, "RULE BROKEN") {
				t.Fatalf("%v\n%s%s", err, errs, out)
			}
			last, on := r.Steps[len(r.Steps)-1], ""
			for n, s := range last.Groups["web"] {
				if s == "ONLINE" {
					on += n
				}
			}
			if on != c.on || (last.NoMajority != "") != (c.on == "") || c.on == "" && status != ExitBroken {
				t.Errorf("exit status %d; the group runs on %q, not on %q\n%s", status, on, c.on, out)
			}
		})
	}
}

func TestHoldersWithoutAMajority(t *testing.T) {
	for before, want := range map[string]string{
		"wait 1s":              "release web on n1 (its lease runs out after 5.9 s without a majority)",
		"release-fails web n1": "reset n1 (its lease runs out after 5.9 s without a majority, and web does not stop)",
		"offline n1 unmanage":  "UNMANAGED",
	} {
		_, out, _ := simulateText(clusterFile(3, bare), false, "online cluster", before, "crash n2", "crash n3", "offline web")
		_, last, _ := strings.Cut(out, "step 4 ")
		if !strings.Contains(last, want) || !strings.Contains(last, "of 3 votes would be left, but 2 are needed") ||
			!strings.Contains(last, "refused: the cluster has no majority") {
			t.Errorf("after %s the report lacks %q:\n%s", before, want, out)
		}
	}
}

func TestTwoBareNodes(t *testing.T) {
	status, out, errs := simulateText(clusterFile(2, bare), false, "online cluster")
	if status != ExitUnusable || out != "" || !strings.HasPrefix(errs, "f.yaml:3:") || !strings.Contains(errs, cluster.TwoNodeSentence) {
		t.Errorf("a cluster file: exit status %d\n%s%s", status, out, errs)
	}
	if status, _, errs = simulateText(small, false); status != ExitHeld || !strings.Contains(errs, "a repository volume was assumed") {
		t.Errorf("a scenario: exit status %d\n%s", status, errs)
	}
}

func TestScenarioCountsVotesUnlessItAssumesAMajority(t *testing.T) {
	const text = "cluster: {nodes: [a, b, c], resource_groups: [{name: web, nodes: [a, b, c]}]}\n" +
		"steps: [{do: online cluster}, {do: crash a}, {do: crash b, expect: {web: {c: ONLINE}}}]\n"
	if status, out, errs := simulateText(text, false); status != ExitBroken || !strings.Contains(errs, "assume_majority: true") {
		t.Errorf("exit status %d\n%s%s", status, out, errs)
	}
	for _, held := range []string{text + "assume_majority: true\n", strings.Replace(text, "ONLINE", "OFFLINE", 1)} {
		if status, out, errs := simulateText(held, false); status != ExitHeld || errs != "" {
			t.Errorf("exit status %d\n%s%s", status, out, errs)
		}
	}
}

func TestFormsOfAClusterFile(t *testing.T) {
	file := clusterFile(2, withRepository)
	exported, err := json.Marshal(api.Definition{YAML: file, Version: 7})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"from Windows":   "\xef\xbb\xbf" + strings.ReplaceAll(file, "\n", "\r\n"),
		"export -o json": string(exported),
		"a scenario":     "cluster: {nodes: [n1, n2], resource_groups: [{name: web, nodes: [n1, n2]}]}\nsteps: []\n",
	} {
		if status, out, errs := simulateText(text, false, "online cluster", "crash n1"); status != ExitHeld || !strings.Contains(out, "acquire web on n2") {
			t.Errorf("%s: exit status %d\n%s%s", name, status, out, errs)
		}
	}
}

const watched = "conditions: [{name: gateway, ping: [10.1.1.254]}]\nname: demo\n" +
	"resource_groups: [{name: web, nodes: [n1, n2], conditions: [gateway]}]\nnodes: [n1, n2" + withWitness + "\n"

func TestMistakesInStepsAreExplained(t *testing.T) {
	for step, want := range map[string]string{
		"":                            "clmgr simulate FILE 'online cluster' 'crash n1'",
		"crsh n1":                     `did you mean "crash"`,
		"stop n1":                     `did you mean "offline"`,
		"crash n1 n2":                 "usage: crash NODE",
		"condition-fails gatway n1":   `did you mean "gateway"`,
		"condition-fails gateway wit": "wit does not check",
	} {
		var steps []string
		if step != "" {
			steps = []string{step}
		}
		if status, out, errs := simulateText(watched, false, steps...); status != ExitUnusable || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%q: exit status %d\n%s%s", step, status, out, errs)
		}
	}
	if _, _, errs := simulateText(watched, false, "crash n1"); !strings.Contains(errs, "Begin with the step 'online cluster'") {
		t.Errorf("no warning that nothing ran: %q", errs)
	}
}

func TestOutputNamesTheWaitThatShowsAMove(t *testing.T) {
	_, out, _ := simulateText(watched, false, "online cluster", "condition-fails gateway n1", "wait 3s")
	if !strings.Contains(out, "add the step 'wait 3s'") || !strings.Contains(out, "wait 3s: acquire web on n2") {
		t.Error(out)
	}
}

func TestTimeProvesASilentNodeDead(t *testing.T) {
	const fence = "fence_devices: [{name: f, agent: /usr/sbin/fence_ipmilan, nodes: [n1]}]\n"
	for _, c := range []struct{ more, wait, want string }{
		{"", "8s", "wait 8s: the groups of n1 wait until its death is proven; to see that, add the step 'wait 1s'"},
		{"", "8s", "but web is not online in the end"},
		{"", "9s", "wait 9s: acquire web on n2"},
		{fence, "5s", "'wait 1s'"},
		{fence, "6s", "wait 6s: acquire web on n2"},
		{"settings: {deadman_mode: e}\n", "1h", "wait 1h: the groups of n1 wait until an operator confirms"},
	} {
		_, out, errs := simulateText(c.more+clusterFile(2, withWitness), false, "online cluster", "lose n1", "wait "+c.wait)
		if !strings.Contains(out, c.want) || strings.Contains(out, "FAILED") {
			t.Errorf("the report lacks %q:\n%s%s", c.want, out, errs)
		}
	}
	_, out, _ := simulateText(strings.Replace(small, "crash node1", "lose node1", 1), false)
	if !strings.Contains(out, "a scenario needs the step 'prove node1'") {
		t.Error(out)
	}
}

// running returns a world in which the cluster was started and the steps were played.
func running(t *testing.T, file string, steps ...string) *world {
	t.Helper()
	doc := mustDecode(t, file)
	w := newWorld(doc.Cluster, doc.Start)
	actions, err := (&parser{def: doc.Cluster}).parseAll(append([]string{"online cluster"}, steps...), 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range actions {
		w.play(&StepReport{}, a)
	}
	return w
}

func TestLiveCountsVotes(t *testing.T) {
	w := running(t, clusterFile(2, withRepository))
	st := &api.Status{Nodes: []api.Node{{Name: "n1", Voter: true}, {Name: "n2"}}}
	st.Cluster.Quorum = api.Quorum{Have: true, Voters: 1, Alive: 1, Risk: "clmgr format repository repo"}
	after := func(step string) *StepReport {
		r, err := Live(w.s, w.now, []string{step}, VotesOf(st))
		if err != nil || r.OK != (r.Steps[0].NoMajority == "") {
			t.Fatalf("%+v: %v", r, err)
		}
		return r.Steps[0]
	}
	if s := after("crash n1"); !strings.Contains(s.NoMajority, "0 of 1 votes") || !strings.Contains(s.NoMajority, "clmgr format repository repo") {
		t.Errorf("the only voter crashes: %+v", s)
	}
	if s := after("crash n2"); s.NoMajority != "" {
		t.Errorf("a node without a vote takes the majority with it: %+v", s)
	}
	st.Nodes[1].Voter, st.Cluster.Quorum.Voters, st.Cluster.Repository = true, 3, &api.Repository{Voter: true, Alive: true}
	if s := after("crash n1"); s.Groups["web"]["n2"] != "ONLINE" {
		t.Errorf("the repository votes: %+v", s)
	}
	st.Cluster.Repository.Alive = false
	if s := after("crash n1"); !strings.Contains(s.NoMajority, "1 of 3 votes") {
		t.Errorf("the repository does not answer: %+v", s)
	}
}

func TestDrillKnowsWitnessesAndConditions(t *testing.T) {
	drill := func(steps ...string) string {
		w := running(t, watched, steps...)
		losses, err := Drill(w.s, w.now, &Votes{Nodes: []string{"n1", "n2", "wit"}})
		if err != nil {
			t.Fatal(err)
		}
		var out []string
		for _, l := range losses {
			if len(l.To) == 0 {
				l.Failing = []string{l.Why}
			}
			out = append(out, fmt.Sprint(l.Node, " ", l.To, l.Failing))
		}
		return strings.Join(out, "; ")
	}
	const stops = " [] [only 1 of 3 votes would be left, but 2 are needed, so the cluster would stop]"
	for step, want := range map[string]string{
		"wait 1s":                    "n1 [n2] []",
		"condition-fails gateway n2": "n1 [n2] [condition gateway fails on n2: simulated]",
		"crash wit":                  "n1" + stops + "; n2" + stops,
		"crash n2":                   "n1" + stops + "; wit" + stops,
	} {
		if got := drill(step); got != want {
			t.Errorf("after %s:\n%s, not\n%s", step, got, want)
		}
	}
}
