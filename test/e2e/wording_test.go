//go:build linux

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"
	"github.com/holdfast-ha/holdfast/test/compat"
)

// garbling is added to a program, so that it starts with a catalogue of nonsense.
const garbling = `package main

import "github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"

func init() { problemtest.Garble() }
`

// garbledPrograms returns a directory with all programs, of which those that use the catalogue speak nonsense.
func garbledPrograms(t *testing.T) string {
	dir := t.TempDir()
	must(t, "cp", "-a", *binDir+"/.", dir)
	root, err := filepath.Abs("../..")
	check(t, err)
	source, overlay := filepath.Join(dir, "garble.go"), filepath.Join(dir, "overlay.json")
	check(t, os.WriteFile(source, []byte(garbling), 0o644))
	for _, name := range []string{"clstrmgrd", "clworker", "clmgr"} {
		check(t, os.WriteFile(overlay, fmt.Appendf(nil, `{"Replace": {%q: %q}}`, filepath.Join(root, "cmd", name, "garble.go"), source), 0o644))
		must(t, "go", "build", "-C", root, "-overlay", overlay, "-o", dir, "./cmd/"+name)
	}
	return dir
}

// useReleasedDaemon makes all nodes run the daemon of a release. Once the file "upgraded" exists, only one node does.
func useReleasedDaemon(t *testing.T, r compat.Release, programs, node string) {
	must(t, "cp", "-a", releasedDaemons(t, r), programs+"/released")
	daemon := filepath.Join(programs, "clstrmgrd")
	check(t, os.Rename(daemon, daemon+".garbled"))
	script := fmt.Sprintf("#!/bin/sh\n[ $(hostname) = %s -o ! -e %s/upgraded ] && exec %[2]s/released/clstrmgrd \"$@\"\nexec %s.garbled \"$@\"\n",
		node, programs, daemon)
	check(t, os.WriteFile(daemon, []byte(script), 0o755))
}

// The cluster goes through the states of TestAllToolsAgree, and ends each with the same code, command and exit status.
func TestNonsenseCatalogueChangesNothing(t *testing.T) {
	long(t)
	for _, released := range []string{"none", "node1", "node2"} {
		t.Run("released daemon on "+released, func(t *testing.T) {
			programs := garbledPrograms(t)
			if released != "none" {
				useReleasedDaemon(t, compat.Newest(), programs, released)
			}
			t.Parallel() // only now, so that no build runs beside a lab
			w := begin(t, setup{programs: programs, nodes: 2, fence: true, disk: lateVolume, notExclusive: lateVolume, body: licensed,
				share: map[string]string{"db.sh": slowScript}})
			if other := map[string]string{"node1": "node2", "node2": "node1"}[released]; other != "" { // an old daemon cannot join a new cluster
				check(t, os.WriteFile(programs+"/upgraded", nil, 0o644))
				w.killDaemons(other)
			}
			w.clmgr("node1", "modify", "fence_device", "power", "CHECK_INTERVAL=1")
			for _, c := range conditions {
				ofDaemon := c.severity
				if c.code == "group_moving" && c.asked == released { // that release did not count a planned start as an outage
					ofDaemon = api.SeverityOK
				}
				c.enter(w)
				w.await(c.name, func() string {
					return cmp.Or(w.missing(c.asked, ofDaemon, c.code), w.garbledVerdict(&c, c.asked != released))
				})
			}
		})
	}
}

// garbledVerdict describes how the garbled programs differ from what a condition expects.
func (w *world) garbledVerdict(c *condition, daemonIsGarbled bool) string {
	r, err := w.Run(w.ctx(), c.asked, filepath.Join(w.setup.programs, "clmgr"), "check", "-v")
	status := slices.Index([]api.Severity{api.SeverityOK, api.SeverityWarning, api.SeverityError, api.SeverityUnknown}, c.severity)
	if r.Code != status || !strings.Contains(r.Stdout, c.command) {
		return fmt.Sprintf("clmgr check ends with %d (%v): %s", r.Code, err, r.Stdout)
	}
	st, err := w.status(c.asked)
	if err != nil {
		return err.Error()
	}
	for _, p := range st.Problems {
		if p.Code == c.code && strings.Contains(p.What, problemtest.Nonsense) != daemonIsGarbled {
			return "the wrong daemon runs: " + p.What
		}
	}
	for _, found := range health.Causes(st, st.Problems) {
		var effects []string
		for _, p := range found.Effects {
			effects = append(effects, p.Code)
		}
		if found.Root.Code == "node_down" && !slices.Equal(effects, []string{"quorum_risk", "no_takeover"}) {
			return fmt.Sprintf("the dead node explains %v", effects)
		}
	}
	return ""
}
