package aix

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sort"
	"strings"
	"time"
)

// A call is one invocation of a command.
type call struct {
	*World
	name     string
	args     []string          // all arguments
	f        map[byte]string   // the options; "yes" for those without a value
	every    map[byte][]string // all values of an option that may be repeated
	rest     []string          // the arguments after the options
	usage    string
	out, err io.Writer
	again    bool // the command is waiting for a lock, and must be retried
	warned   bool
	after    []func() // run after the state is saved and unlocked
}

func (c *call) say(format string, args ...any) { fmt.Fprintf(c.out, format+"\n", args...) }

// fail writes a message to standard error and returns the exit status.
func (c *call) fail(status int, format string, args ...any) int {
	fmt.Fprintf(c.err, format+"\n", args...)
	return status
}

// run parses the options and runs the command.
func (c *call) run(what command) int {
	c.usage = what.usage
	if what.flags != "*" && !c.options(what.flags) {
		if what.usage == "" {
			return c.fail(max(what.status, 1), "0513-009 Unable to process command line syntax correctly.")
		}
		return c.misused()
	}
	c.noticeLostDisks()
	return what.play(c)
}

// misused handles a call that the command does not understand.
func (c *call) misused() int { return c.fail(max(commands[c.name].status, 1), "Usage: %s", c.usage) }

// options parses the options as getopt does. known lists the valid letters, with a colon after those that take a value.
// An unknown option or a missing value is reported.
func (c *call) options(known string) bool {
	c.f, c.every, c.rest = map[byte]string{}, map[byte][]string{}, c.args
	for len(c.rest) > 0 && strings.HasPrefix(c.rest[0], "-") && len(c.rest[0]) > 1 {
		a := c.rest[0][1:]
		c.rest = c.rest[1:]
		if a == "-" {
			break
		}
		for i := 0; i < len(a); i++ {
			at := strings.IndexByte(known, a[i])
			if at < 0 || a[i] == ':' {
				c.fail(0, "%s: illegal option -- %c", c.name, a[i])
				return false
			}
			if at+1 >= len(known) || known[at+1] != ':' {
				c.f[a[i]] = "yes"
				continue
			}
			if v := a[i+1:]; v != "" {
				c.f[a[i]] = v
			} else if len(c.rest) > 0 {
				c.f[a[i]], c.rest = c.rest[0], c.rest[1:]
			} else {
				c.fail(0, "%s: The %c flag requires an argument.", c.name, a[i])
				return false
			}
			c.every[a[i]] = append(c.every[a[i]], c.f[a[i]])
			break
		}
	}
	return true
}

// translated reports whether messages come from a language's catalogue. In the C locale, programs that get their
// messages as dspmsg does print the built-in ones, which have no numbers and different wording.
func translated() bool {
	for _, name := range []string{"LC_ALL", "LC_MESSAGES", "LANG"} {
		if v := os.Getenv(name); v != "" {
			return v != "C" && v != "POSIX" && !strings.HasPrefix(v, "C.")
		}
	}
	return false
}

// complain is like fail, for mount and its relatives, whose messages have both forms.
func (c *call) complain(status int, catalogue, builtin string) int {
	if translated() {
		return c.fail(status, "%s: %s", c.name, catalogue)
	}
	return c.fail(status, "%s: %s", c.name, builtin)
}

// Names lists the emulated commands.
func Names() []string {
	var out []string
	for n := range commands {
		out = append(out, n)
	}
	sort.Strings(out)
	return out
}

// Called reports whether the program was invoked as one of the commands.
func Called(argv0 string) bool {
	name := filepath.Base(argv0)
	if _, ok := commands[name]; !ok && packagers[name] == nil {
		return false
	}
	_, err := os.Stat(filepath.Join(directory(argv0), ConfigName))
	return err == nil
}

// directory returns the command's directory. A shell that found the command through PATH passes its name without one.
func directory(argv0 string) string {
	if !strings.Contains(argv0, "/") {
		if path, err := exec.LookPath(argv0); err == nil {
			argv0 = path
		}
	}
	return filepath.Dir(argv0)
}

// Main runs the command under whose name the program was invoked, and returns its exit status.
func Main(argv []string) int {
	name := filepath.Base(argv[0])
	var cfg Config
	if err := load(filepath.Join(directory(argv[0]), ConfigName), &cfg); err != nil {
		fmt.Fprintln(os.Stderr, "aixemu:", err)
		return 126
	}
	if cfg.Node == "" {
		cfg.Node, _ = os.Hostname()
	}
	if packagers[name] != nil {
		return runPackager(cfg, directory(argv[0]), name, argv[1:])
	}
	return play(cfg, name, argv[1:])
}

func play(cfg Config, name string, args []string) int {
	cfg.adopt()
	what, ok := commands[name]
	if !ok {
		fmt.Fprintf(os.Stderr, "aixemu: %s is not played; there are %s\n", name, strings.Join(Names(), " "))
		return 127
	}
	status, done, late := suffer(cfg, name, args)
	if done {
		return status
	}
	warned := false
	for {
		w, err := Open(cfg)
		if err != nil {
			fmt.Fprintln(os.Stderr, "aixemu:", err)
			return 126
		}
		var out, errs bytes.Buffer
		c := &call{World: w, name: name, args: args, out: &out, err: &errs, warned: warned}
		status := c.run(what)
		if err := w.Close(); err != nil {
			fmt.Fprintln(os.Stderr, "aixemu:", err)
			return 126
		}
		_, _ = os.Stderr.Write(errs.Bytes())
		_, _ = os.Stdout.Write(out.Bytes())
		for _, after := range c.after {
			after()
		}
		if late != nil {
			fmt.Fprintln(os.Stderr, late.Text)
			return max(late.Exit, 1)
		}
		if !c.again {
			return status
		}
		warned = true
		time.Sleep(50 * time.Millisecond)
	}
}

// strike finds the first matching fault, and counts it. The state is written only then, because most commands have
// none.
func strike(cfg Config, name string, args []string) (*Fault, error) {
	w, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	for i, f := range w.Run.Faults {
		if f.Command != name || !strings.Contains(strings.Join(args, " "), f.Arg) {
			continue
		}
		if f.Times > 0 {
			if f.Times--; f.Times == 0 {
				w.Run.Faults = append(w.Run.Faults[:i:i], w.Run.Faults[i+1:]...)
			}
		}
		return f, w.Close()
	}
	w.unlock()
	return nil, nil
}

// suffer applies the first matching fault. A late fault is returned, to be applied after the command has done its work.
func suffer(cfg Config, name string, args []string) (status int, done bool, late *Fault) {
	hit, err := strike(cfg, name, args)
	if err != nil {
		fmt.Fprintln(os.Stderr, "aixemu:", err)
		return 126, true, nil
	}
	if hit == nil {
		return 0, false, nil
	}
	switch hit.Mode {
	case "slow":
		time.Sleep(time.Duration(hit.Millis) * time.Millisecond)
		return 0, false, nil
	case "hang": // the wrapper waits for a helper that shares its output
		hangChild()
		time.Sleep(time.Hour) // without cgo, Go treats an empty select as a deadlock and exits
	case "hangchild": // the wrapper exits, but its helper stays and keeps the pipe open
		hangChild()
		return 0, false, nil
	case "fail":
		if hit.Text != "" {
			fmt.Fprintln(os.Stderr, hit.Text)
		}
		return max(hit.Exit, 1), true, nil
	case "late":
		return 0, false, hit
	case "lie":
		if hit.Text != "" {
			fmt.Println(hit.Text)
		}
		return 0, true, nil
	case "garbage":
		line := strings.Repeat("?", 1023) + "\n"
		for range 4 << 10 {
			fmt.Print(line)
		}
		return 0, false, nil
	}
	fmt.Fprintf(os.Stderr, "aixemu: no fault of mode %q\n", hit.Mode)
	return 126, true, nil
}

// Install creates a directory of commands: symbolic links to the program, and the configuration.
func Install(dir, program string, cfg Config) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, n := range Names() {
		if err := os.Symlink(program, filepath.Join(dir, n)); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	return save(filepath.Join(dir, ConfigName), cfg)
}
