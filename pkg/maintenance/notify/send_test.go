package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func example() *Message {
	return &Message{ID: "c1.7", Cluster: "demo", ClusterID: "c1", Event: "rg_error", EventID: 7, At: time.Date(2026, 11, 22, 20, 0, 0, 0, time.UTC), Severity: cluster.SeverityError,
		Group: "app_rg", Reason: "no node can\r\nBcc: x@evil take it", Advice: "clmgr explain app_rg", Note: "call 112", Method: "ops", By: "node2"}
}

func write(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

func TestSecretFiles(t *testing.T) {
	dir := t.TempDir()
	good := filepath.Join(dir, "good")
	write(t, good, "x", 0o600)
	for name, path := range map[string]string{"a directory": dir, "nothing": filepath.Join(dir, "no"), "a device": "/dev/null"} {
		if CheckSecret(path) == nil {
			t.Errorf("%s is a secret", name)
		}
	}
	for text, ok := range map[string]bool{"x": true, "": false, "\nx": false, strings.Repeat("x", maxSecret+1): false} {
		write(t, good, text, 0o600)
		if err := CheckSecret(good); (err == nil) != ok {
			t.Errorf("%.10q: %v", text, err)
		}
	}
}

var hook = cluster.Method{Name: "hook", Type: cluster.MethodNotify, Contacts: []string{"https://example.com/TOPSECRET"},
	Timeout: time.Minute}

func TestSenderPassesSecretsOnStandardInput(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://me:TOPSECRET@proxy.example.com")
	s := NewSender(func(_ context.Context, c executor.Command) executor.Outcome {
		var o Order
		if err := json.Unmarshal(c.Stdin, &o); err != nil || !reflect.DeepEqual(o.Method, hook) ||
			o.Message != *example() || o.Env["HTTPS_PROXY"] != os.Getenv("HTTPS_PROXY") {
			t.Errorf("%s, %v", c.Stdin, err)
		}
		if strings.Contains(fmt.Sprint(c.Args, c.Env), "TOPSECRET") || c.Timeout < hook.Timeout {
			t.Errorf("%+v", c)
		}
		return executor.Outcome{Executed: true, Output: `{"error":"refused: 404","refused":true}`}
	}, nil)
	if err := s.Send(t.Context(), &hook, "", example()); !errors.Is(err, ErrRefused) || err.Error() != "refused: 404" {
		t.Error(err)
	}
}

func TestMissingWorkerIsNotTreatedAsRefusal(t *testing.T) {
	s := NewSender(func(_ context.Context, c executor.Command) executor.Outcome {
		return executor.Outcome{Exit: -1, Err: &fs.PathError{Op: "fork/exec", Path: c.Path, Err: syscall.ENOENT}}
	}, nil)
	for range maxWorkers + 1 {
		err := s.Send(t.Context(), &hook, "", example())
		if err == nil || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "clworker is missing. Install") {
			t.Fatal(err)
		}
	}
}

func TestFloodStartsBoundedNumberOfWorkers(t *testing.T) {
	for name, stuck := range map[string]bool{"slow": false, "cannot be killed": true} {
		synctest.Test(t, func(t *testing.T) {
			var started atomic.Int64
			s := NewSender(func(_ context.Context, c executor.Command) executor.Outcome {
				started.Add(1)
				if stuck {
					return executor.Outcome{Exit: -1, Err: executor.ErrStuck}
				}
				time.Sleep(c.Timeout)
				return executor.Outcome{Exit: -1, Err: executor.ErrTimeout}
			}, nil)
			for round := range int64(2) {
				var all sync.WaitGroup
				for range 100 {
					all.Go(func() {
						if s.Send(t.Context(), &hook, "", example()) == nil {
							t.Errorf("%s: a message counts as sent", name)
						}
					})
				}
				if all.Wait(); started.Load() != (round+1)*maxWorkers {
					t.Errorf("%s: %d processes after round %d", name, started.Load(), round)
				}
				time.Sleep(stuckPause)
			}
		})
	}
}
