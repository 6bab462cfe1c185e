package fenceagent_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// agent is a fence agent backed by a directory. The file power.PLUG holds on or off. broken makes every action fail,
// lie makes off succeed without effect, slow delays the power-off until the third status, and already holds text that
// off prints instead of acting.
const agent = `
cd "$(dirname "$0")"
while IFS= read -r l; do
  case "$l" in action=*) action="${l#action=}";; plug=*) plug="${l#plug=}";; passwd=*) passwd="${l#passwd=}";; esac
done
echo "$action $plug" >>calls
[ "$action" = metadata ] && { echo "WARNING: old" >&2; cat metadata; exit 0; }
[ -f broken ] && { echo "cannot connect with $passwd" >&2; exit 1; }
case "$action" in
on) echo on >power.$plug;;
off) [ -f already ] && { cat already; exit 0; }; [ -f lie ] || echo off >power.$plug; [ -f slow ] && echo on >power.$plug; exit 0;;
status)
  [ -f slow ] && { echo x >>slow; [ $(wc -l <slow) -ge 3 ] && echo off >power.$plug; }
  case "$(cat power.$plug)" in on) exit 0;; off) exit 2;; *) echo "no power at the device"; exit 1;; esac;;
*) exit 1;;
esac`

const metadata = `<?xml version="1.0" ?>
<resource-agent name="fence_test" shortdesc="A test"><longdesc> Long. </longdesc>
<parameters>
<parameter name="plug" unique="0" required="1"><content type="string" /><shortdesc lang="en">Plug</shortdesc></parameter>
<parameter name="ip" required="1"><content type="string" /></parameter>
<parameter name="passwd" required="0"><content type="string" default="" /></parameter>
</parameters>
<actions><action name="on" automatic="0"/><action name="off" /><action name="status" /><action name="metadata" /></actions>
</resource-agent>
`

type bench struct {
	dir string
	f   *fenceagent.Fencer
	d   *cluster.FenceDevice
	log *bytes.Buffer
}

func newBench(t *testing.T) bench {
	t.Helper()
	b := bench{dir: executortest.ScriptDir(t), log: &bytes.Buffer{}}
	run, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "n1",
		Logger: slog.New(slog.NewTextHandler(b.log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(run.Close)
	b.f = fenceagent.New(run)
	b.d = &cluster.FenceDevice{Name: "pdu", Agent: executortest.Script(t, b.dir, "fence_test", agent), Nodes: []string{"n2", "n3"},
		Params: map[string]string{"ip": "10.0.0.1", "passwd": "s3cr3t word"}, Plugs: map[string]string{"n2": "7"}, Timeout: 5 * time.Second}
	b.write(t, "metadata", metadata)
	b.write(t, "power.7", "on")
	b.write(t, "power.n3", "on")
	return b
}

func (b bench) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(b.dir+"/"+name, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (b bench) calls(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(b.dir + "/calls")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "metadata \n", "") // its metadata is queried before its first action
}

func TestOffIsConfirmedByStatus(t *testing.T) {
	b := newBench(t)
	asked := 0
	proof, err := b.f.Off(t.Context(), b.d, "n2", func() error { asked++; return nil })
	if err != nil || !strings.Contains(proof, "device pdu") || !strings.Contains(proof, "switched off node n2") || asked != 1 {
		t.Errorf("%q, %v, asked %d times", proof, err, asked)
	}
	if got := b.calls(t); got != "off 7\nstatus 7\n" {
		t.Errorf("calls %q", got)
	}
	if p, err := b.f.Status(t.Context(), b.d, "n3"); p != fenceagent.On || err != nil {
		t.Errorf("the other node is %s, %v", p, err)
	}
	if err := b.f.On(t.Context(), b.d, "n2"); err != nil {
		t.Error(err)
	}
	if p, err := b.f.Status(t.Context(), b.d, "n2"); p != fenceagent.On || err != nil {
		t.Errorf("%s, %v", p, err)
	}
}

// fence_lpar reports "Already OFF" for partitions that may be running, so that answer proves nothing. From other agents
// it is a proof.
func TestAlreadyOff(t *testing.T) {
	for name, known := range map[string]bool{"fence_lpar": false, "fence_pdu": true} {
		b := newBench(t)
		b.write(t, "metadata", strings.Replace(metadata, "fence_test", name, 1))
		b.write(t, "power.7", "off")
		b.write(t, "already", "Success: Already OFF")
		if _, err := b.f.Off(t.Context(), b.d, "n2", nil); (err == nil) != known || err != nil && !errors.Is(err, fenceagent.ErrUnknown) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOffWaitsForSlowDevice(t *testing.T) {
	b := newBench(t)
	if err := os.WriteFile(b.dir+"/slow", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := b.f.Off(t.Context(), b.d, "n3", nil); err != nil {
		t.Error(err)
	}
	if got := b.calls(t); got != "off n3\nstatus n3\nstatus n3\nstatus n3\n" {
		t.Errorf("calls %q", got)
	}
}

func TestUnconfirmedOffGivesNoProof(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(t *testing.T, b *bench)
		want  string
	}{
		"off that lies":    {func(t *testing.T, b *bench) { b.write(t, "lie", "") }, "its power is still on"},
		"no power there":   {func(t *testing.T, b *bench) { b.write(t, "lie", ""); b.write(t, "power.7", "?") }, "no power at the device"},
		"device broken":    {func(t *testing.T, b *bench) { b.write(t, "broken", "") }, "cannot connect"},
		"agent missing":    {func(_ *testing.T, b *bench) { b.d.Agent = b.dir + "/none" }, "does not exist"},
		"agent hangs":      {func(t *testing.T, b *bench) { b.d.Agent = executortest.Script(t, b.dir, "hang", "sleep 1000") }, "timed out"},
		"bad parameter":    {func(_ *testing.T, b *bench) { b.d.Params["a b"] = "" }, `"a b"`},
		"two-line value":   {func(_ *testing.T, b *bench) { b.d.Params["ip"] = "x\naction=on" }, "one line"},
		"action in params": {func(_ *testing.T, b *bench) { b.d.Params["action"] = "reboot" }, "remove parameter"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.d.Timeout = 2 * time.Second
			c.spoil(t, &b)
			proof, err := b.f.Off(t.Context(), b.d, "n2", nil)
			if proof != "" || err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q, %v, wanted %q", proof, err, c.want)
			}
		})
	}
	b := newBench(t)
	if _, err := b.f.Off(t.Context(), b.d, "n2", func() error { return errors.New("no longer the leader") }); err == nil || b.calls(t) != "" {
		t.Errorf("shot although called off: %v, %q", err, b.calls(t))
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := b.f.Off(ctx, b.d, "n2", nil); err == nil || !errors.Is(err, context.Canceled) || b.calls(t) != "" {
		t.Errorf("shot although cancelled: %v, %q", err, b.calls(t))
	}
}

func TestSecretsAreNotLogged(t *testing.T) {
	b := newBench(t)
	b.write(t, "broken", "")
	_, err := b.f.Off(t.Context(), b.d, "n2", nil)
	if err == nil || strings.Contains(err.Error(), "s3cr3t") || strings.Contains(b.log.String(), "s3cr3t") {
		t.Errorf("the password is shown: %v\n%s", err, b.log)
	}
	if !strings.Contains(b.log.String(), "cannot connect with ***") {
		t.Errorf("the output is not logged: %s", b.log)
	}
}

func TestMetadataAndFaults(t *testing.T) {
	b := newBench(t)
	m, err := b.f.Metadata(t.Context(), b.d)
	if err != nil || m.Name != "fence_test" || len(m.Parameters) != 3 || !m.Parameters[1].Required || len(m.Actions) != 4 {
		t.Errorf("%+v, %v", m, err)
	}
	if got := faultsOf(t, b.f, *b.d); got != "" {
		t.Error(got)
	}
	delete(b.d.Params, "ip")
	b.d.Params["usernme"] = "x"
	b.write(t, "metadata", strings.Replace(metadata, `<action name="off" />`, "", 1))
	got := faultsOf(t, b.f, *b.d)
	for _, want := range []string{"lacks the parameter ip", "does not know the parameter usernme", "does not know the action off"} {
		if !strings.Contains(got, want) {
			t.Errorf("%s, wanted %q", got, want)
		}
	}
	for _, bad := range []string{"", "<resource-agent", "<resource-agent><a></resource-agent>", strings.Repeat("x", 300<<10)} {
		if m, err := fenceagent.ParseMetadata(bad); err == nil {
			t.Errorf("%.20q is taken for %+v", bad, m)
		}
	}
}

func FuzzParseMetadata(f *testing.F) {
	f.Add(metadata)
	f.Fuzz(func(_ *testing.T, text string) { _, _ = fenceagent.ParseMetadata(text) })
}

// A storage agent is not accepted as a power switch, whatever the definition says. Nor is an agent that does not
// describe itself.
func TestAgentMetadataDeterminesDeviceKind(t *testing.T) {
	scsi := strings.Replace(metadata, `automatic="0"`, `on_target="1" automatic="1"`, 1)
	for _, c := range []struct {
		metadata string
		storage  bool
		want     string // empty if it works
	}{
		{metadata, false, ""}, {scsi, true, ""}, {scsi, false, "set STORAGE=yes"}, {strings.Replace(metadata, `automatic="0"`, `automatic="1"`, 1), false, "set STORAGE=yes"},
		{metadata, true, "set STORAGE=no"}, {"nothing", false, "it is unknown whether"},
	} {
		b := newBench(t)
		b.write(t, "metadata", c.metadata)
		b.d.Storage = c.storage
		proof, err := b.f.Off(t.Context(), b.d, "n2", nil)
		_, asked := b.f.Check(t.Context(), b.d, "n2")
		if c.want == "" {
			if err != nil || asked != nil || c.storage != strings.Contains(proof, "cut node n2 off from its disks") {
				t.Errorf("storage %v: %q, %v, %v", c.storage, proof, err, asked)
			}
			continue
		}
		if proof != "" || err == nil || asked == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(b.calls(t), "off") {
			t.Errorf("storage %v: %q, %v, %v, wanted %q; calls %q", c.storage, proof, err, asked, c.want, b.calls(t))
		}
	}
}

// Metadata that was fetched in advance is not fetched again during fencing.
func TestAgentMetadataIsCached(t *testing.T) {
	b := newBench(t)
	if got := faultsOf(t, b.f, *b.d); got != "" {
		t.Fatal(got)
	}
	if _, err := b.f.Off(t.Context(), b.d, "n2", nil); err != nil {
		t.Fatal(err)
	}
	calls, err := os.ReadFile(b.dir + "/calls")
	if want := "metadata \noff 7\nstatus 7\n"; err != nil || string(calls) != want {
		t.Errorf("called: %q, %v; want %q", calls, err, want)
	}
}
