package simulate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// Copies add bars and waits to all other policies. Planning must still end, and every group must run again once all is
// repaired.
func TestRandomClustersWithCopiesSettleAndRecover(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		pick := func(words ...string) string { return words[r.IntN(len(words))] }
		text := "assume_majority: true\ncluster:\n  nodes: [a, b, c]\n  application_controllers:\n"
		for _, name := range []string{"x", "y"} {
			text += fmt.Sprintf("    - {name: pg%s, agent: 'ocf:heartbeat:pgsql', promotable: true, params: {pgdata: /%[1]s, rep_mode: %s}}\n",
				name, pick("sync", "async"))
		}
		text += "  resource_groups:\n"
		for _, g := range []string{"x, applications: [pgx]", "y, applications: [pgy]", "z"} {
			text += fmt.Sprintf("    - {name: %s, nodes: [%s], startup: %s, fallback: %s}\n", g, pick("a, b, c", "c, b, a", "b, a, c"),
				pick("OFAN", "OHN"), pick("NFB", "FBHPN"))
		}
		text += "  dependencies: [" + pick("{same_node: [z, x]}", "{same_node: [x, y]}", "{same_node: [x, z]}, {parent: x, child: z}",
			"{parent: z, child: x}", "{apart_if_possible: [x, y]}", "{different_nodes: {high: [z], low: [x]}}") + "]\nsteps:\n  - do: online cluster\n"
		var steps []string
		for range 25 {
			g, n := pick("x", "y"), pick("a", "b", "c")
			steps = append(steps, strings.NewReplacer("G", g, "N", n).Replace(pick("crash N", "join N", "join N", "move G N", "move z N", "fail G N",
				"fail z N", "copy-lags G N", "copy-follows G N", "standby-fails G N", "standby-works G N", "acquire-fails G N", "wait 5m",
				"offline N move", "confirm-data-loss G N")))
		}
		for _, n := range []string{"a", "b", "c"} {
			for _, verb := range []string{"copy-follows", "standby-works", "acquire-works", "discard-copy"} {
				steps = append(steps, verb+" x "+n, verb+" y "+n)
			}
			steps = append(steps, "join "+n)
		}
		steps = append(steps, "clear x", "clear y", "clear z", "wait 2h")
		report, err := Run(mustDecode(t, text), steps...)
		if err != nil {
			t.Fatal(err)
		}
		displaced := strings.Contains(text, "different_nodes") // z may have the only node with the data
		if !report.OK || !displaced && strings.Contains(strings.Join(report.surprises, "\n"), "not online") {
			var out strings.Builder
			_ = report.Text(&out) // a Builder does not fail
			t.Errorf("seed %d:\n%s%s", seed, text, out.String())
		}
	}
}
