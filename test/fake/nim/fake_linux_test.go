package nim

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Each command cites the source of its behaviour, and rejects anything that the source does not describe.
func TestEveryCommandCitesItsSource(t *testing.T) {
	for name, from := range Sources() {
		if len(from) < 10 {
			t.Errorf("%s rests on %q", name, from)
		}
		var out bytes.Buffer
		if status, _ := Example().play(name, []string{"-9"}, &out, &out); status == 0 || !strings.Contains(out.String(), "illegal option") {
			t.Errorf("%s -9: status %d, %q", name, status, out.String())
		}
	}
	for _, args := range []string{"-o fly aix01", "-o define -t tape x", "-o define -t spot -a colour=red x", "-o check nobody", "aix01"} {
		var out bytes.Buffer
		if status, _ := Example().play("nim", strings.Fields(args), &out, &out); status == 0 || out.Len() == 0 {
			t.Errorf("nim %s: status %d, %q", args, status, out.String())
		}
	}
}

// Each command sees the changes of the previous one, and a fault fires the configured number of times.
func TestStatePersistsBetweenCommands(t *testing.T) {
	dir := t.TempDir()
	s := Example()
	s.Faults = []*Fault{{Command: "nim", Mode: "fail", Exit: 7, Times: 1}}
	if err := Install(dir, "/bin/sh", s); err != nil {
		t.Fatal(err)
	}
	run := func(line string) executor.Outcome {
		w := strings.Fields(line)
		return Runner{}.Run(context.Background(), executor.Command{Path: filepath.Join(dir, w[0]), Args: w[1:]})
	}
	if o := run("nim -o remove aix02"); o.Exit != 7 {
		t.Errorf("%+v", o)
	}
	if o := run("nim -o remove aix02"); o.Err != nil {
		t.Errorf("%+v", o)
	}
	if o := run("lsnim -l aix02"); o.Exit != 53 || !strings.Contains(o.Output, "0042-053") {
		t.Errorf("%+v", o)
	}
	if _, err := os.Lstat(filepath.Join(dir, "nimclient")); err == nil || !Called(filepath.Join(dir, "nim")) || Called("/usr/bin/nim") {
		t.Error("a master has the commands of a client, or does not know its own")
	}
}
