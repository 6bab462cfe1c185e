package host

import (
	"context"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// The test runs itself with the daemon's nice value, which all its threads then have, as under systemd.
func TestOnlyHelpersInheritThePriority(t *testing.T) {
	if os.Getenv("FAVOURED") == "" {
		own, _ := exec.Command("nice").Output()
		now, _ := strconv.Atoi(strings.TrimSpace(string(own)))
		by := strconv.Itoa(-10 - now)
		if out, _ := exec.Command("nice", "-n", by, "nice").Output(); string(out) != "-10\n" {
			t.Skip("the nice value -10 cannot be set")
		}
		cmd := exec.CommandContext(t.Context(), "nice", "-n", by, os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "FAVOURED=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return
	}
	piped := func(start func(context.Context, *exec.Cmd) (io.WriteCloser, io.ReadCloser, error)) func(*exec.Cmd) ([]byte, error) {
		return func(cmd *exec.Cmd) ([]byte, error) {
			_, out, err := start(t.Context(), cmd)
			if err != nil {
				return nil, err
			}
			text, _ := io.ReadAll(out)
			return text, cmd.Wait()
		}
	}
	for _, c := range []struct {
		how, want string
		run       func(*exec.Cmd) ([]byte, error)
	}{
		{"CombinedOutput", "0\n", func(cmd *exec.Cmd) ([]byte, error) { return CombinedOutput(t.Context(), cmd) }},
		{"StartPiped", "0\n", piped(StartPiped)},
		{"DropPriority", "0\n", func(cmd *exec.Cmd) ([]byte, error) { DropPriority(cmd); return cmd.Output() }},
		{"StartHelper", "-10\n", piped(StartHelper)},
	} {
		if out, err := c.run(exec.Command("nice")); err != nil || string(out) != c.want {
			t.Errorf("%s: the program has the nice value %q (%v)", c.how, out, err)
		}
	}
	if DropPriority(exec.Command("/no/such/program")) {
		t.Error("a missing program would look like one that has failed")
	}
}
