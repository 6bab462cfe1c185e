package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/test/marks"
)

const module = "github.com/holdfast-ha/holdfast/"

// An event is one line of `go test -json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// A result is a top-level test with the output of its subtests, or a package if name is empty.
type result struct {
	pkg, name string
	action    string // pass, fail or skip; empty while it runs
	seconds   float64
	output    strings.Builder
}

func (r *result) String() string { return strings.TrimSpace(r.pkg + " " + r.name) }

// A report collects the events of one run and of its retry.
type report struct {
	out, log io.Writer
	each     bool

	running  map[[2]string]*result
	tests    []*result
	broken   []*result // packages that failed outside their tests: a build error, a panic, a timeout
	repeated []string
}

func (r *report) read(events io.Reader) error {
	r.running = map[[2]string]*result{}
	for d := json.NewDecoder(events); ; {
		var e event
		if err := d.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read the output of go test: %w", err)
		}
		r.take(e)
	}
}

func (r *report) take(e event) {
	fmt.Fprint(r.log, e.Output)
	if e.Package == "" { // compiler output
		fmt.Fprint(r.out, e.Output)
		return
	}
	name, _, isSubtest := strings.Cut(e.Test, "/")
	key := [2]string{strings.TrimPrefix(e.Package, module), name}
	t := r.running[key]
	if t == nil {
		t = &result{pkg: key[0], name: name}
		r.running[key] = t
	}
	t.output.WriteString(e.Output)
	if isSubtest || !slices.Contains([]string{"pass", "fail", "skip"}, e.Action) {
		return
	}
	t.action, t.seconds = e.Action, e.Elapsed
	delete(r.running, key)
	if name == "" {
		r.endPackage(t)
	} else {
		r.endTest(t)
	}
}

func (r *report) endTest(t *result) {
	r.tests = append(r.tests, t)
	switch {
	case t.action == "fail":
		fmt.Fprint(r.out, progress.ReplaceAllString(t.output.String(), ""))
		return
	case r.each && t.action == "skip":
		fmt.Fprintf(r.out, "--- SKIP: %s: %s\n", t.name, strings.Join(lastWords(t.output.String()), " "))
	case r.each:
		fmt.Fprintf(r.out, "--- PASS: %s (%.1fs)\n", t.name, t.seconds)
	}
	t.output.Reset()
}

func (r *report) endPackage(p *result) {
	text := p.output.String()
	if p.action == "pass" {
		fmt.Fprint(r.out, text[strings.LastIndex(strings.TrimSpace(text), "\n")+1:]) // the line that begins with ok
	}
	if p.action != "fail" {
		return
	}
	// After a panic or a timeout, running tests never finish and later ones never start. A retry must not hide that.
	cutShort := !strings.HasPrefix(text, "FAIL\n") && !strings.Contains(text, "\nFAIL\n")
	for key, t := range r.running {
		if t.pkg == p.pkg {
			t.action, cutShort = "fail", true
			delete(r.running, key)
			r.endTest(t)
		}
	}
	fmt.Fprint(r.out, text)
	if cutShort || !slices.ContainsFunc(r.tests, func(t *result) bool { return t.pkg == p.pkg && t.action == "fail" }) {
		r.broken = append(r.broken, p)
	}
}

// takeStalled removes the failed tests that may be retried from the results, and returns their names.
func (r *report) takeStalled() (names []string) {
	r.tests = slices.DeleteFunc(r.tests, func(t *result) bool {
		text := t.output.String()
		_, proof, stalled := strings.Cut(text, marks.Stalled)
		if t.action != "fail" || !stalled || strings.Contains(text, marks.Overlap) || len(r.broken) > 0 {
			return false
		}
		proof, _, _ = strings.Cut(proof, "\n")
		line := fmt.Sprintf("REPEATED: %s failed, and was run once more. %s%s", t, marks.Stalled, proof)
		fmt.Fprintln(r.out, line)
		r.repeated, names = append(r.repeated, line), append(names, t.name)
		return true
	})
	return names
}

func (r *report) count(action string) (n int) {
	for _, t := range r.tests {
		if t.action == action {
			n++
		}
	}
	return n
}

func (r *report) failed() bool { return r.count("fail")+len(r.broken) > 0 }

func (r *report) slowestFirst() []*result {
	return slices.SortedStableFunc(slices.Values(r.tests), func(a, b *result) int { return cmp.Compare(b.seconds, a.seconds) })
}

// times returns a table of all tests, slowest first.
func (r *report) times() string {
	var b strings.Builder
	for _, t := range r.slowestFirst() {
		fmt.Fprintf(&b, "%.2f\t%s\t%s\t%s\n", t.seconds, t.action, t.pkg, t.name)
	}
	return b.String()
}

// summarise prints the failures last, because many log viewers show only the end. It reports whether all tests passed.
func (r *report) summarise() bool {
	fmt.Fprintln(r.out, "\nThe slowest tests:")
	for _, t := range r.slowestFirst()[:min(10, len(r.tests))] {
		fmt.Fprintf(r.out, "%8.1f s  %s\n", t.seconds, t)
	}
	if n := r.count("skip"); n > 0 && !r.each {
		fmt.Fprintf(r.out, "left out: %d tests that need root or other programs, or that -short omits; the log in .cache/tests says why\n", n)
	}
	for _, line := range r.repeated {
		fmt.Fprintln(r.out, line)
	}
	for _, t := range slices.Concat(r.tests, r.broken) {
		if t.action == "fail" {
			fmt.Fprintf(r.out, "FAILED: %s\n", t)
			for _, line := range append(lastWords(t.output.String()), timeStoppers(t.output.String())...) {
				fmt.Fprintln(r.out, "    "+line)
			}
		}
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.count("pass"), r.count("fail")+len(r.broken), r.count("skip"))
	return !r.failed()
}

var (
	// message matches a test's log message and its second line, which is often a command's output and shows the cause.
	message = regexp.MustCompile(`(?m)^ +(\w+\.go:\d+): (.*)(?:\n {8,}([^ \n-].*))?|^(panic): (.*)`)
	// progress matches go test's lines for subtests that start or pass.
	progress = regexp.MustCompile(`(?m)^ *(=== (RUN|PAUSE|CONT)|--- PASS:) .*\n`)
	// routine matches the lines that every lab prints when it stops, and those that only confirm an expectation.
	routine = regexp.MustCompile(`^dump_test\.go:|: (watcher: \d+ looks|timeline:|client: |as expected: )`)
)

// lastWords returns the last few messages of a test. go test prints errors and notes alike, so each line of code counts
// only once, to keep notes from a loop from pushing the error out.
func lastWords(output string) (lines []string) {
	seen := map[string]bool{}
	for _, m := range slices.Backward(message.FindAllStringSubmatch(output, -1)) {
		place := m[1] + m[4]
		line := place + ": " + m[2] + m[5]
		if seen[place] || routine.MatchString(line) || len(lines) == 4 {
			continue
		}
		if seen[place] = true; m[3] != "" {
			line += " | " + m[3]
		}
		lines = append(lines, line[:min(len(line), 600)])
	}
	slices.Reverse(lines)
	return lines
}
