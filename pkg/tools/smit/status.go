package smit

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// maxLines is how much of a command's output is kept.
const maxLines = 50_000

// start records a command, runs it in this process, and shows its state and output. What is shown and recorded has no secrets.
func (u *ui) start(words, shown []string, secret bool) {
	ctx, cancel := context.WithCancel(u.ctx)
	v := &status{command: quote(append(slices.Clone(u.menus.Settings), shown...)), cancel: cancel, running: true}
	if err := record(u.menus.Env.Getenv("HOME"), append(slices.Clone(u.menus.Settings), shown...), secret, time.Now()); err != nil {
		fmt.Fprintf(v.stream(u, &v.errors), "WARNING: could not record the command in ~/%s: %v\n", scriptName, err)
	}
	env := u.menus.Env
	env.Name, env.Terminal, env.Stdin = words[0], false, strings.NewReader("")
	cols, _ := u.screen.Size()
	env.Width, env.Columns = max(40, cols-1), 0 // this screen wraps its own output
	env.Stdout, env.Stderr = v.stream(u, &v.output), v.stream(u, &v.errors)
	env.Confirm = func(consequence string) bool { return u.confirm(ctx, consequence) }
	u.push(v)
	u.work.Go(func() {
		defer cancel()
		code := cli.Main(ctx, env, words[1:])
		u.post(func() { v.running, v.code = false, code })
	})
}

// confirm asks from a command's goroutine. When the command is cancelled the answer is no.
func (u *ui) confirm(ctx context.Context, consequence string) bool {
	answer := make(chan bool, 1)
	u.post(func() {
		u.push(&sureView{text: consequence, answer: func(_ *ui, yes bool) { answer <- yes }})
	})
	select {
	case yes := <-answer:
		return yes
	case <-ctx.Done():
		return false
	}
}

// A status is the screen of a command that runs or has run.
type status struct {
	command string
	cancel  func()
	running bool
	stopped bool // the user does not want to wait
	code    int

	mu             sync.Mutex // the command writes while the screen is drawn
	lines          []string
	open           *bool // the stream whose line is incomplete, or nil
	output, errors bool  // whether there is any
	waking         bool  // a redraw is on its way
	dropped        int

	wrapped []string
	first   int
	end     bool // scroll to follow new output
	find    *string
	pattern string
	hit     int // the line that was found last
	miss    string
}

// stream returns an output for the command. Each write wakes the screen, at most once per redraw.
func (v *status) stream(u *ui, seen *bool) io.Writer { return &stream{v, u, seen} }

type stream struct {
	v    *status
	u    *ui
	seen *bool
}

func (s *stream) Write(b []byte) (int, error) {
	v := s.v
	v.mu.Lock()
	for i, part := range strings.Split(strings.ReplaceAll(string(b), "\t", "        "), "\n") {
		if i > 0 {
			if v.open == nil {
				v.lines = append(v.lines, "")
			}
			v.open = nil
		}
		if part == "" {
			continue
		}
		if v.open == s.seen {
			v.lines[len(v.lines)-1] += part
		} else {
			v.lines, v.open = append(v.lines, part), s.seen
		}
	}
	if over := len(v.lines) - maxLines; over > 0 {
		v.lines = slices.Delete(v.lines, 0, over)
		v.dropped += over
	}
	*s.seen = *s.seen || len(b) > 0
	wake := !v.waking
	v.waking = true
	v.mu.Unlock()
	if wake {
		s.u.work.Go(func() { s.u.post(func() {}) })
	}
	return len(b), nil
}

const statusKeys = "F2=Refresh          F3=Cancel           F6=Command          F10=Exit\n/=Find              n=Find Next"

func (v *status) draw(p *painter) {
	v.mu.Lock()
	v.waking = false
	lines, output, errors, dropped := slices.Clone(v.lines), v.output, v.errors, v.dropped
	v.mu.Unlock()
	if dropped > 0 {
		lines = append([]string{fmt.Sprintf("(%d earlier lines are not shown)", dropped)}, lines...)
	}
	state := fmt.Sprintf("Command: %-14sstdout: %-11sstderr: %-11s%s", v.state(), phrase.YesNo(output), phrase.YesNo(errors), v.exit())
	title := "COMMAND STATUS"
	if p.rows < tall {
		title = state // the frame leaves the sentences out
	}
	top, end := p.frame(title, statusKeys, state)
	v.wrapped = wrap(lines, p.cols-1)
	height := end - top
	if v.end && v.running {
		v.first = len(v.wrapped)
	}
	v.first = max(0, min(v.first, len(v.wrapped)-height))
	for i, l := range v.wrapped[v.first:] {
		if i >= height {
			break
		}
		style := tcell.StyleDefault
		if v.pattern != "" && strings.Contains(strings.ToLower(l), strings.ToLower(v.pattern)) {
			style = style.Bold(true)
		}
		p.put(0, top+i, l, style)
		if v.pattern != "" && v.first+i == v.hit {
			p.screen.ShowCursor(0, top+i)
		}
	}
	foot := ""
	if more := len(v.wrapped) - v.first - height; more > 0 {
		foot = fmt.Sprintf("[MORE...%d]", more)
	}
	switch {
	case v.find != nil:
		foot = "/" + *v.find
		p.screen.ShowCursor(len([]rune(foot)), end)
	case v.miss != "":
		foot = v.miss
	}
	p.put(0, end, foot, tcell.StyleDefault)
}

func (v *status) state() string {
	switch {
	case v.running && v.stopped:
		return "being left"
	case v.running:
		return "running"
	case v.code == exit.OK:
		return "OK"
	}
	return "failed"
}

func (v *status) exit() string {
	if v.running {
		return ""
	}
	return fmt.Sprintf("exit status: %d", v.code)
}

func (v *status) press(u *ui, k key) {
	if v.find != nil {
		v.typePattern(k)
		return
	}
	v.miss = ""
	switch {
	case k.code == tcell.KeyF3 && v.running:
		v.stopped = true // committed changes stay; wait for the exit and show it
		v.cancel()
	case k.code == tcell.KeyF3, k.code == tcell.KeyEnter && !v.running:
		u.pop()
	case k.code == tcell.KeyF6:
		u.say("COMMAND", v.command)
	case k.code == tcell.KeyRune && k.r == '/':
		v.find = new(string)
	case k.code == tcell.KeyRune && k.r == 'n':
		v.next()
	default:
		v.end = k.code == tcell.KeyEnd
		v.first = move(k, v.first, len(v.wrapped))
	}
}

// typePattern handles the keys after '/'.
func (v *status) typePattern(k key) {
	r := []rune(*v.find)
	switch k.code {
	case tcell.KeyF3:
		v.find = nil
		return
	case tcell.KeyEnter:
		if len(r) > 0 {
			v.pattern = *v.find
		}
		v.find = nil
		v.hit = v.first - 1 // a match on the first line counts
		v.next()
		return
	case tcell.KeyBackspace:
		r = r[:max(0, len(r)-1)]
	case tcell.KeyRune:
		r = append(r, k.r)
	}
	*v.find = string(r)
}

// next goes to the next matching line, wrapping around at the end.
func (v *status) next() {
	if v.pattern == "" {
		return
	}
	for i := range v.wrapped {
		at := (v.hit + 1 + i) % len(v.wrapped)
		if strings.Contains(strings.ToLower(v.wrapped[at]), strings.ToLower(v.pattern)) {
			v.first, v.hit, v.end = at, at, false
			return
		}
	}
	v.miss = "not found: " + v.pattern
}
