//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/test/compat"
)

// testdata/released holds the data that each release had stored when all nodes lost power at once: state directories
// with the log and a snapshot of it, tombstones, snapshots of the definition, a client's access file, and for two nodes
// the repository volume. It also holds that release's output about the data. The keys belong to clusters that exist
// nowhere else.

// A storedCluster is one cluster of testdata/released.
type storedCluster struct {
	name  string
	nodes int
}

var storedClusters = []storedCluster{{"three", 3}, {"two", 2}}

func TestDataFromFirstReleaseOpens(t *testing.T) {
	for _, s := range storedClusters {
		t.Run(s.name, func(t *testing.T) {
			w, dir := bootSample(t, compat.First, s, setup{profile: "fast"})
			w.definitionIsThere(dir)
		})
	}
}

// The samples of this release also have backups with their images, a finished update, the members' keys, and encrypted
// records on the volume.
func TestDataFromSecondReleaseOpens(t *testing.T) { openSamplesWithBackups(t, compat.Second) }

// The images of this release are signed.
func TestDataFromThirdReleaseOpens(t *testing.T) { openSamplesWithBackups(t, compat.Third) }

func TestDataFromFourthReleaseOpens(t *testing.T) { openSamplesWithBackups(t, compat.Fourth) }

// This release and the next have no sample of three nodes.
func TestDataFromFifthReleaseOpens(t *testing.T) {
	openSampleWithBackups(t, compat.Fifth, storedCluster{"two", 2})
}

func TestDataFromSixthReleaseOpens(t *testing.T) {
	openSampleWithBackups(t, compat.Sixth, storedCluster{"two", 2})
}

// These samples also have a witness, a tolerance, conditions of all kinds, and an encrypted image. Since the fifth
// release they have sites and an assistant too.
func TestDataWithWitnessOpens(t *testing.T) {
	for _, r := range []compat.Release{compat.Third, compat.Fourth, compat.Fifth, compat.Sixth} {
		t.Run(r.String(), func(t *testing.T) { openSampleWithWitness(t, r) })
	}
}

func openSampleWithWitness(t *testing.T, r compat.Release) {
	lab := backupSampleLab
	lab.witness = true
	w, dir := bootSample(t, r, storedCluster{"witness", 2}, lab)
	w.backupsAreThere(r, dir)
	w.onlineAnywhere("front")
	w.stillSays(dir, "conditions.json", "condition -v")
	w.clmgr("node1", "verify", "image", "zoned/node1/1")
	must(t, "install", "-m", "600", filepath.Join(dir, "backup.key"), w.SharedPath("backup.key"))
	w.clmgr("node1", "restore", "image", "sealed/node1/1", "TO=/run/opened", "IDENTITY=/shared/backup.key")
	w.must("node1", "cmp", "/run/conf/name", "/run/opened/run/conf/name")
	w.definitionIsThere(dir)
}

// In backupSampleLab each node mounts a file system of its own for the store vault.
var backupSampleLab = setup{profile: "default", subnet: "10.65", notExclusive: "/run/vault"}

func openSamplesWithBackups(t *testing.T, r compat.Release) {
	for _, s := range storedClusters {
		t.Run(s.name, func(t *testing.T) { openSampleWithBackups(t, r, s) })
	}
}

func openSampleWithBackups(t *testing.T, r compat.Release, s storedCluster) {
	w, dir := bootSample(t, r, s, backupSampleLab)
	w.backupsAreThere(r, dir)
	w.stillSays(dir, "update.json", "update", "node")
	w.definitionIsThere(dir)
}

// bootSample boots the current programs on a sample, and waits until the service is back without an operator. It also
// returns the directory of the unpacked sample.
func bootSample(t *testing.T, r compat.Release, s storedCluster, lab setup) (*world, string) {
	if os.Getuid() != 0 {
		t.Skip("file systems on loop devices need root")
	}
	dir := t.TempDir()
	must(t, "tar", "-xzf", filepath.Join("testdata", "released", r.String(), s.name+".tar.gz"), "-C", dir, "--strip-components=1")
	lab.nodes, lab.bare = s.nodes, true
	w := begin(t, lab)
	w.crashAll()
	must(t, "cp", makeImage(t, t.TempDir()), w.SharedPath("app.img"))
	for name, text := range map[string]string{
		"start.sh": "sleep 1000000 </dev/null >/dev/null 2>&1 &\necho $! >/run/beat.pid\n",
		"stop.sh":  "kill $(cat /run/beat.pid)\n",
	} {
		check(t, os.WriteFile(w.SharedPath(name), []byte(text), 0o644))
	}
	if s.nodes == 2 && !lab.witness {
		must(t, "cp", "--sparse=never", filepath.Join(dir, "repository.vol"), w.SharedPath("repository.vol"))
	}
	w.bootOnStoredState(dir)
	w.onlineAnywhere("rg")
	return w, dir
}

func (w *world) crashAll() {
	for _, n := range w.nodes {
		check(w.t, w.Crash(w.ctx(), n))
	}
}

// bootOnStoredState gives the nodes, which are off, the state directories of an unpacked sample, and boots them.
func (w *world) bootOnStoredState(dir string) {
	t := w.t
	for _, n := range w.nodes {
		lib := w.NodePath(n, "lib", "")
		must(t, "find", lib, "-mindepth", "1", "-delete")
		must(t, "cp", "-a", filepath.Join(dir, "nodes", n, "lib")+"/.", lib)
		moveStore(t, filepath.Join(lib, "raft"))
	}
	for _, n := range w.nodes {
		check(t, w.Boot(w.ctx(), n))
	}
}

// sameExport reports whether today's export means what a release's did. That left PowerHA's defaults out.
func sameExport(t testing.TB, released, now string) bool {
	t.Helper()
	stored, err := config.DecodeStored("export.yaml", []byte(released))
	check(t, err)
	want, err := config.EncodeCluster(stored)
	check(t, err)
	return strings.TrimSpace(now) == strings.TrimSpace(string(want))
}

// definitionIsThere checks the definition, its snapshots, the staged changes and the client's access.
func (w *world) definitionIsThere(dir string) {
	t := w.t
	want, err := os.ReadFile(filepath.Join(dir, "export.yaml"))
	check(t, err)
	if got := w.clmgr("node1", "export"); !sameExport(t, string(want), got) {
		t.Errorf("the definition was\n%s\nand is\n%s", want, got)
	}
	w.snapshotsAreThere(dir)
	// Changes were staged. Do not wait for their effect, because one of the sample's groups has scripts that no longer
	// exist.
	w.clmgr("node1", "--no-wait", "sync", "cluster", "FORCE=yes")
	w.clmgr("node1", "manage", "snapshot", "restore", "before", "CONFIGURE=no")
	text, err := os.ReadFile(filepath.Join(dir, "alice.access.json"))
	check(t, err)
	check(t, os.WriteFile(w.SharedPath("alice.json"), text, 0o600))
	if out := w.must("client", filepath.Join(*binDir, "clmgr"), "--access", w.SharedPath("alice.json"), "query", "cluster"); !strings.Contains(out, "faults") {
		t.Errorf("by the access file: %s", out)
	}
}

// backedUpFiles recreates the files from which the sample's images were made.
const backedUpFiles = `mkdir -p /run/conf/sub && cd /run/conf && echo this is $(hostname) >name && echo secret >sub/'grüße 1' &&
	chmod 600 sub/* && chown 4401:4400 sub/* && ln -sf name link && ln -f name hard && truncate -s 1M sparse`

// backupsAreThere gives the nodes their stores back, and uses the old images: one in a directory (zstd), and one that
// another node keeps (gzip).
func (w *world) backupsAreThere(r compat.Release, dir string) {
	var trust []string
	if r == compat.Second { // that release did not sign its images
		trust = []string{"UNSIGNED=yes"}
	}
	for _, n := range w.serving() {
		text, err := os.ReadFile(filepath.Join(dir, "nodes", n, "stores.tar"))
		check(w.t, err)
		check(w.t, os.WriteFile(w.SharedPath("stores.tar"), text, 0o600))
		w.must(n, "sh", "-c", "mkdir -p /run/vault && mount -t tmpfs vault /run/vault && tar -C /run -xpf /shared/stores.tar && "+backedUpFiles)
	}
	w.stillSays(dir, "images.json", "image")
	// The jobs own and zoned have schedules, so they may have run since.
	w.stillSays(dir, "backups.json", "backup", "node", `subjects[job=own]`, `subjects[job=zoned]`)
	w.clmgr("node1", append([]string{"restore", "image", "conf/node1/1", "TO=/run/old"}, trust...)...)
	describe := `cd "$1" && find . ! -type d -printf '%p %y %m %U:%G %n %s %l\n' | sort && cat name sub/*`
	if got, want := w.must("node1", "sh", "-c", describe, "sh", "/run/old/run/conf"), w.must("node1", "sh", "-c", describe, "sh", "/run/conf"); got != want {
		w.t.Errorf("restored were\n%s\nwant\n%s", got, want)
	}
	w.clmgr("node1", append([]string{"test", "image", "kept/node2/2", "TO=/run"}, trust...)...)
	w.clmgr("node1", "start", "backup", "conf")
	if out := w.clmgr("node1", "query", "image", "conf"); !strings.Contains(out, "conf/node1/3") {
		w.t.Errorf("the next image does not have the next number: %s", out)
	}
}

// stillSays waits until a query's output contains everything that the release printed into file, except for the given
// paths.
func (w *world) stillSays(dir, file, query string, except ...string) {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	check(w.t, err)
	var was any
	check(w.t, json.Unmarshal(text, &was))
	w.await("query "+query+" says what it said", func() string {
		r := w.run("node1", append([]string{filepath.Join(*binDir, "clmgr"), "-o", "json/1", "query"}, strings.Fields(query)...)...)
		var now any
		if err := json.Unmarshal([]byte(r.Stdout), &now); err != nil {
			return r.Stderr
		}
		if path := lacking("", was, now, except); path != "" {
			return path + " differs: " + r.Stdout
		}
		return ""
	})
}

// lacking returns the first value in was that is missing from now. Lists may have grown or been reordered.
func lacking(path string, was, now any, except []string) string {
	if slices.Contains(except, path) {
		return ""
	}
	switch was := was.(type) {
	case map[string]any:
		object, _ := now.(map[string]any)
		for key, v := range was {
			if found := lacking(strings.TrimPrefix(path+"."+key, "."), v, object[key], except); found != "" {
				return found
			}
		}
	case []any:
		list, _ := now.([]any)
		for _, v := range was {
			object, _ := v.(map[string]any)
			at := fmt.Sprintf("%s[job=%v]", path, object["job"])
			if !slices.ContainsFunc(list, func(n any) bool { return lacking(at, v, n, except) == "" }) {
				return fmt.Sprintf("%s: %v", path, v)
			}
		}
	default:
		if was != now {
			return path
		}
	}
	return ""
}

// moveStore lets a copied store participate by correcting the record of its location. Only a test may do that.
func moveStore(t testing.TB, raft string) {
	t.Helper()
	path := filepath.Join(raft, "identity.json")
	text, err := os.ReadFile(path)
	check(t, err)
	var record map[string]any
	check(t, json.Unmarshal(text, &record))
	fi, err := os.Stat(raft)
	check(t, err)
	machine, err := os.ReadFile("/etc/machine-id")
	check(t, err)
	st := fi.Sys().(*syscall.Stat_t)
	record["place"] = map[string]any{"machine_id": strings.TrimSpace(string(machine)), "device": st.Dev, "inode": st.Ino}
	text, err = json.Marshal(record)
	check(t, err)
	check(t, os.WriteFile(path, text, 0o600))
}

// onlineAnywhere waits until the group is online, whatever else the cluster still has to do.
func (w *world) onlineAnywhere(name string) {
	w.t.Helper()
	w.await(name+" is online", func() string {
		st := w.view()
		if st == nil {
			return "no node knows a leader"
		}
		if g := st.Group(name); g == nil || len(g.OnlineOn()) != 1 {
			return groupStates(st)
		}
		return ""
	})
}

// snapshotsAreThere compares the named snapshots with those that the old version listed.
func (w *world) snapshotsAreThere(dir string) {
	w.t.Helper()
	type snapshot struct{ NAME, VERSION, DAMAGED, AUTO string }
	named := func(text []byte) string {
		var all []snapshot
		check(w.t, json.Unmarshal(text, &all))
		var out []string
		for _, s := range all {
			if s.AUTO != "true" {
				out = append(out, s.NAME+" "+s.VERSION+" "+s.DAMAGED)
			}
		}
		return strings.Join(out, ", ")
	}
	old, err := os.ReadFile(filepath.Join(dir, "snapshots.json"))
	check(w.t, err)
	if was, is := named(old), named([]byte(w.clmgr("node1", "-o", "json/1", "-v", "query", "snapshot"))); was != is || was == "" {
		w.t.Errorf("the snapshots were %q, are %q", was, is)
	}
}
