//go:build linux

package e2e

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/test/compat"
)

var standbySample = flag.String("record-standby", "", "first write a sample of a replicated group to this file, with the programs of -bin")

// sampleServer has the programs of the PostgreSQL that wrote the sample. No other major version opens its data.
const sampleServer = "/usr/lib/postgresql/15/bin"

func TestReleasedReplicatedGroupOpens(t *testing.T) { openStandbySample(t, compat.Newest()) }

func TestReplicatedGroupOfFifthReleaseOpens(t *testing.T) { openStandbySample(t, compat.Fifth) }

func TestReplicatedGroupOfFourthReleaseOpens(t *testing.T) { openStandbySample(t, compat.Fourth) }

func TestReplicatedGroupOfThirdReleaseOpens(t *testing.T) { openStandbySample(t, compat.Third) }

// The sample has the state directories and both copies of a database after all nodes lost power. The group prefers
// node1, whose copy is a crashed primary's and lacks 50 of the 150 confirmed rows. Only the stored state says so.
func openStandbySample(t *testing.T, r compat.Release) {
	t.Parallel()
	needPrograms(t, sampleServer+"/postgres", agentDir+"pgsql", "setpriv", "xz")
	if os.Getuid() != 0 {
		t.Skip("the files of the user postgres need root")
	}
	sample := filepath.Join("testdata", "released", r.String(), "standby.tar.xz")
	if *standbySample != "" && r == compat.Newest() {
		sample = *standbySample
		t.Run("record", func(t *testing.T) { recordStandbySample(t, sample) })
	}
	dir := t.TempDir()
	must(t, "tar", "-xf", sample, "-C", dir)
	w := standbyLab{world: begin(t, setup{nodes: 2, witness: true, bare: true}), bin: sampleServer}
	w.crashAll()
	for _, n := range w.serving() {
		check(t, os.Chmod(w.NodePath(n, "log", ""), 0o755))
		must(t, "cp", "-a", filepath.Join(dir, "nodes", n, "postgresql"), w.NodePath(n, "log", ""))
	}
	w.bootOnStoredState(dir)
	w.current(2)
	w.sql("insert into rows values (151)")
	w.clmgr("node1", "move", "resource_group", group, "NODE=node1")
	if got := w.sql("select count(*) from rows"); got != "151" {
		t.Errorf("the repaired copy has %s of 151 rows", got)
	}
}

func recordStandbySample(t *testing.T, file string) {
	w := beginStandbys(t, "pgsql", setup{})
	w.sql("create table rows as select generate_series(1, 100) n")
	check(t, w.Crash(w.ctx(), "node1"))
	w.elsewhere("node1")
	w.sql("insert into rows select generate_series(101, 150)")
	dir := t.TempDir()
	for _, n := range w.nodes[1:] {
		check(t, w.Crash(w.ctx(), n))
	}
	for _, n := range w.nodes {
		check(t, os.MkdirAll(filepath.Join(dir, "nodes", n), 0o755))
		must(t, "cp", "-a", w.NodePath(n, "lib", ""), filepath.Join(dir, "nodes", n, "lib"))
	}
	for _, n := range w.serving() {
		must(t, "cp", "-a", w.NodePath(n, "log", "postgresql"), filepath.Join(dir, "nodes", n))
	}
	// The large window of xz stores the six similar databases about once.
	must(t, "tar", "-c", "-I", "xz -9", "-f", file, "--exclude=.holdfast-reserve", "-C", dir, "nodes")
}
