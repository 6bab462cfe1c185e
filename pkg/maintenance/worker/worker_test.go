package worker

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// beside pretends that this program is in a temporary directory, and returns the expected path of clworker.
func beside(t *testing.T) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	program = func() (string, error) { return filepath.Join(dir, "clstrmgrd"), nil }
	t.Cleanup(func() { program = host.Program })
	return filepath.Join(dir, Name)
}

func write(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

func realRunner(t *testing.T) Runner {
	t.Helper()
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), BootID: "test", CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r.Run
}

var command = executor.Command{Scope: executor.Scope{Kind: "test", Name: "job"}, Op: "work", Args: []string{"work"}}

type testOrder struct {
	Secret string `json:"secret"`
}

func TestOnlyNewerOrdersAreRefused(t *testing.T) {
	current, err := Encode(testOrder{"s"})
	if err != nil || !strings.Contains(string(current), fmt.Sprintf(`"order_version":%d`, Version)) {
		t.Fatalf("%s, %v", current, err)
	}
	for text, newer := range map[string]bool{
		string(current):  false,
		`{"secret":"s"}`: false,
		fmt.Sprintf(`{"secret":["of another type"],"order_version":%d}`, Version+1): true,
	} {
		var o testOrder
		err := Decode(json.NewDecoder(strings.NewReader(text)), &o)
		if errors.Is(err, ErrNewer) != newer || !newer && (err != nil || o.Secret != "s") {
			t.Errorf("%s: %+v, %v", text, o, err)
		}
	}
	for _, text := range []string{"", "hello", "[]", `{"secret":1}`} {
		if Decode(json.NewDecoder(strings.NewReader(text)), &testOrder{}) == nil {
			t.Errorf("%q was taken for an order", text)
		}
	}
}

func TestUnusableProgramIsReportedWithRemedy(t *testing.T) {
	for name, prepare := range map[string]func(path string){
		"missing":        func(string) {},
		"not executable": func(path string) { write(t, path, "#!/bin/sh\n", 0o644) },
		"empty":          func(path string) { write(t, path, "", 0o755) },
		"another":        func(path string) { write(t, path, "#!/bin/sh\necho hello\n", 0o755) },
		"crashes":        func(path string) { write(t, path, "#!/bin/sh\nulimit -c 0; kill -BUS $$\n", 0o755) },
	} {
		prepare(beside(t))
		_, checked := Check(t.Context())
		for _, err := range []error{checked, Ask(t.Context(), realRunner(t), command, testOrder{}, &testOrder{})} {
			if err == nil || !strings.Contains(err.Error(), remedy) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestCheckFindsOlderProgram(t *testing.T) {
	path := beside(t)
	for _, known := range []int{Version - 1, Version, Version + 1} {
		write(t, path, fmt.Sprintf("#!/bin/sh\necho %d\n", known), 0o755)
		if _, err := Check(t.Context()); (err != nil) != (known < Version) {
			t.Errorf("version %d: %v", known, err)
		}
	}
}

func TestProgramIsFoundThroughLinkToDaemon(t *testing.T) {
	path, link := beside(t), filepath.Join(t.TempDir(), "clstrmgrd")
	daemon := filepath.Join(filepath.Dir(path), "clstrmgrd")
	write(t, path, "", 0o755)
	write(t, daemon, "", 0o755)
	if err := os.Symlink(daemon, link); err != nil {
		t.Fatal(err)
	}
	program = func() (string, error) { return link, nil }
	if found, err := Path(); found != path {
		t.Errorf("%q, %v", found, err)
	}
}

// The order is larger than a pipe's buffer.
func TestOrderArrivesOnlyOnStandardInput(t *testing.T) {
	path := beside(t)
	write(t, path, "#!/bin/sh\n{ echo \"$@\"; env; } >\"$0.seen\"; cat\n", 0o755)
	order, answer := testOrder{strings.Repeat("hush", 1<<16)}, testOrder{}
	if err := Ask(t.Context(), realRunner(t), command, order, &answer); err != nil || answer != order {
		t.Errorf("%d bytes came back: %v", len(answer.Secret), err)
	}
	if seen, err := os.ReadFile(path + ".seen"); err != nil || strings.Contains(string(seen), "hush") {
		t.Errorf("%.200s, %v", seen, err)
	}
}

func TestStreamReportsFailureAfterOutput(t *testing.T) {
	write(t, beside(t), "#!/bin/sh\necho \"$@\"; printf 'it is damaged\\n\\000"+problem.ImageCorrupt.Code+"' >&2; exit 1\n", 0o755)
	var out strings.Builder
	err := Stream(t.Context(), &out, "rescue", "send")
	if out.String() != "rescue send\n" || !errors.Is(err, problem.ImageCorrupt) {
		t.Errorf("%q, %v", &out, err)
	}
}

func TestStreamCarriesCode(t *testing.T) {
	defer problemtest.Garble()()
	var plain, coded strings.Builder
	PrintFailure(&plain, problem.ImageCorrupt)
	t.Setenv(wantsCode, "1")
	PrintFailure(&coded, problem.ImageCorrupt)
	path := beside(t)
	write(t, path+".1", coded.String(), 0o600)
	write(t, path, "#!/bin/sh\ncat \"$0.$"+wantsCode+"\" >&2; exit 1\n", 0o755)
	if err := Stream(t.Context(), io.Discard); !errors.Is(err, problem.ImageCorrupt) || !strings.HasSuffix(err.Error()+"\n", plain.String()) {
		t.Errorf("got %q for %q", err, &plain)
	}
}
