package drift

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"
)

// The test's own program is the child.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "child" {
		if !racing {
			Confine()
		}
		if Serve(context.Background(), obedient{}, os.Stdin, os.Stdout) != nil {
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// racing means that the race detector is on, which needs more memory than a child may have.
var racing = func() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}()

const obey Call[string, string] = "obey"

type obedient struct{}

var hoard [][]byte

func (obedient) Look(ctx context.Context, _ string, _ Site, q json.RawMessage) (json.RawMessage, error) {
	switch strings.Trim(string(q), `"`) {
	case "wait":
		<-ctx.Done()
	case "hang":
		<-make(chan struct{})
	case "refuse":
		return nil, io.ErrNoProgress
	case "hoard":
		for range 1024 {
			hoard = append(hoard, make([]byte, 1<<20))
		}
	case "lie":
		return json.RawMessage("[1]"), nil
	}
	return q, nil
}

func childOf(t *testing.T, words ...string) *Child {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if len(words) == 0 {
		words = []string{self, "child"}
	}
	c := &Child{Command: func() ([]string, error) { return words, nil }, Limits: UsualLimits}
	c.Limits.Restart, c.Limits.Remember = 0, time.Hour
	t.Cleanup(c.Close)
	return c
}

func expectWork(t *testing.T, c *Child) {
	t.Helper()
	if got, err := obey.Ask(t.Context(), c, Site{}, "hello"); got != "hello" || err != nil {
		t.Fatalf("got %q, %v", got, err)
	}
}

func TestBrokenChildIsReported(t *testing.T) {
	for name, script := range map[string]string{
		"it ends":               "read request",
		"it is stopped":         "kill -STOP $$",
		"it talks nonsense":     "yes hello",
		"it floods one line":    "yes | tr -d '\\n'",
		"it answers unasked":    `echo '{"id":77}'; exec sleep 600`,
		"it only shows life":    `while read request; do echo '{"id":0}'; done`,
		"its program is absent": "exec /nowhere/clworker",
	} {
		t.Run(name, func(t *testing.T) {
			c := childOf(t, "/bin/sh", "-c", script)
			c.Limits.Ping, c.Limits.Call = 10*time.Millisecond, time.Second
			if _, err := obey.Ask(t.Context(), c, Site{}, "hello"); !errors.Is(err, ErrBroken) || c.Trouble() == nil {
				t.Errorf("got %v, and the trouble %v", err, c.Trouble())
			}
		})
	}
}

func TestChildIsReplacedAfterAFailure(t *testing.T) {
	for _, order := range []string{"hoard", "lie"} {
		if order == "hoard" && racing {
			continue
		}
		c := childOf(t)
		if _, err := obey.Ask(t.Context(), c, Site{}, order); !errors.Is(err, ErrBroken) || c.Trouble() == nil {
			t.Errorf("%s: got %v", order, err)
		}
		expectWork(t, c)
	}
}

func TestLookThatFailsOrIsCancelledIsNoTroubleOfTheChild(t *testing.T) {
	c := childOf(t)
	if _, err := obey.Ask(t.Context(), c, Site{}, "refuse"); err == nil || errors.Is(err, ErrBroken) {
		t.Errorf("a refusal gives %v", err)
	}
	for order, cause := range map[string]error{"wait": context.Canceled, "hang": ErrReleased} {
		ctx, cancel := context.WithTimeoutCause(t.Context(), 200*time.Millisecond, cause)
		if _, err := obey.Ask(ctx, c, Site{}, order); err != nil && !errors.Is(err, cause) {
			t.Errorf("%s: got %v", order, err)
		}
		cancel()
		expectWork(t, c)
	}
	if err := c.Trouble(); err != nil {
		t.Error(err)
	}
}
