package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/gdamore/tcell/v3"
	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

const footer = "************************ f/forward, b/back, r/refresh, q/quit ****************"

// showLive follows the state on the terminal until the user or the context ends it.
func showLive(ctx context.Context, c *client.Client, o options) error {
	s, err := newScreen()
	if err == nil {
		err = s.Init()
	}
	if err != nil {
		return fmt.Errorf("clstat cannot use this terminal: %w. Use clstat -o, which does not need one", err)
	}
	defer s.Fini()
	defer interrupt.BeforeExit(s.Fini)()
	return follow(ctx, s, c, o, time.Now)
}

// newScreen uses the terminal on standard input and output, or the controlling terminal if the input is not a terminal.
// The library's default, the controlling terminal, does not exist for a command started in its own session.
func newScreen() (tcell.Screen, error) {
	silent := tcell.OptNegotiation(false) // a serial console may never answer questions about its features
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return tcell.NewScreen(silent)
	}
	tty, err := tcell.NewStdIoTty()
	if err != nil {
		return nil, err
	}
	return tcell.NewTerminfoScreenFromTty(tty, silent)
}

// A news holds the daemon's answer, its failure to answer, or just the newest events.
type news struct {
	status *api.Status
	events []api.Event
	err    error
}

// follow is the loop of the live display: it redraws on answers, keys, resizes and clock ticks.
func follow(ctx context.Context, s tcell.Screen, c *client.Client, o options, now func() time.Time) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	answers, refresh := make(chan news), make(chan struct{}, 1)
	wg.Go(func() { listen(ctx, c, o, answers, refresh) })
	defer wg.Wait()
	defer cancel()

	clock := time.NewTicker(time.Second)
	defer clock.Stop()
	d := &display{screen: s, ascii: o.ascii, colours: newPalette(o.ascii)}
	d.view.summary = o.summary
	for {
		d.view.now = now()
		d.draw()
		select {
		case <-ctx.Done():
			return nil
		case <-clock.C:
		case n := <-answers:
			if n.status != nil {
				if err := o.right(n.status); err != nil {
					return err
				}
				d.view.status, d.view.seen = n.status, now()
			}
			if n.events != nil {
				d.view.events = n.events
				break
			}
			d.view.err = n.err
		case e, ok := <-s.EventQ():
			if !ok || d.handle(e, refresh) {
				return nil
			}
		}
	}
}

// listen polls for the next state in a loop; refresh interrupts a wait.
func listen(ctx context.Context, c *client.Client, o options, out chan<- news, refresh <-chan struct{}) {
	var last *api.Status
	for ctx.Err() == nil {
		st, err := ask(ctx, c, last, o.refresh, refresh)
		if ctx.Err() != nil {
			return
		}
		n := news{err: err}
		changed := err == nil && (last == nil || last.Version != st.Version || last.Instance != st.Instance)
		if err == nil {
			last = &st
			n.status = &st
		}
		if !tell(ctx, out, n) {
			return
		}
		if changed {
			short, cancel := context.WithTimeout(ctx, eventsWait)
			list, err := c.Events(short, 0, keptEvents)
			cancel()
			if err == nil && len(list.Events) > 0 && !tell(ctx, out, news{events: list.Events}) { // the display is still useful without them
				return
			}
		}
		if err != nil {
			select {
			case <-time.After(min(o.refresh, time.Second)):
			case <-refresh:
			case <-ctx.Done():
			}
		}
	}
}

// eventsWait bounds how long fetching events may delay the next status request.
const eventsWait = 2 * time.Second

func tell(ctx context.Context, out chan<- news, n news) bool {
	select {
	case out <- n:
		return true
	case <-ctx.Done():
		return false
	}
}

func ask(ctx context.Context, c *client.Client, last *api.Status, wait time.Duration, refresh <-chan struct{}) (api.Status, error) {
	if last == nil {
		return c.Status(ctx)
	}
	poll, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan news, 1)
	go func() {
		st, err := c.Next(poll, last, wait)
		done <- news{status: &st, err: err}
	}()
	select {
	case n := <-done:
		return *n.status, n.err
	case <-refresh:
		cancel()
		<-done
		return c.Status(ctx)
	}
}

// A display holds the terminal and the user's scroll position.
type display struct {
	screen  tcell.Screen
	ascii   bool
	colours palette
	view    view
	top     int // the first line shown
}

// handle processes a key or a resize, and reports whether the program should exit.
func (d *display) handle(e tcell.Event, refresh chan<- struct{}) bool {
	switch e := e.(type) {
	case *tcell.EventResize:
		d.screen.Sync()
	case *tcell.EventError: // the terminal is gone, and no key will come
		return true
	case *tcell.EventKey:
		_, rows := d.screen.Size()
		page := max(1, rows-2)
		switch {
		case e.Key() == tcell.KeyCtrlC, e.Key() == tcell.KeyEscape, e.Str() == "q", e.Str() == "Q":
			return true
		case e.Key() == tcell.KeyPgDn, e.Str() == "f", e.Str() == "F", e.Str() == " ":
			d.top += page
		case e.Key() == tcell.KeyPgUp, e.Str() == "b", e.Str() == "B":
			d.top -= page
		case e.Str() == "s", e.Str() == "S":
			d.view.summary, d.top = !d.view.summary, 0
		case e.Key() == tcell.KeyDown:
			d.top++
		case e.Key() == tcell.KeyUp:
			d.top--
		case e.Key() == tcell.KeyHome:
			d.top = 0
		case e.Key() == tcell.KeyCtrlL, e.Str() == "r", e.Str() == "R":
			d.screen.Sync()
			select {
			case refresh <- struct{}{}:
			default: // a refresh is already pending
			}
		}
	}
	return false
}

// draw puts the part of the picture that fits on the screen, the events beside it if there is room, and the keys on the last row.
func (d *display) draw() {
	cols, rows := d.screen.Size()
	left := cols
	if cols >= eventsFrom {
		left = pictureCols + (cols-eventsFrom)/3
	}
	lines := d.view.live(left)
	body := rows
	if rows > 3 {
		body = rows - 1
	}
	d.top = max(0, min(d.top, len(lines)-body))
	d.screen.Clear()
	for y := 0; y < body && d.top+y < len(lines); y++ {
		d.put(0, y, left, lines[d.top+y])
	}
	if left < cols {
		for y, l := range d.view.history(cols-left-3, body) {
			d.put(left+1, y, 1, line{text: "|"})
			d.put(left+3, y, cols-left-3, l)
		}
	}
	if body < rows {
		text := footer
		if more := len(lines) - d.top - body; more > 0 {
			text = fmt.Sprintf("%d more lines  f/forward, b/back, r/refresh, q/quit", more)
		}
		d.put(0, rows-1, cols, line{text: text})
	}
	d.screen.Show()
}

// put writes a line at a column, within a width. A truncated line ends in '>'.
func (d *display) put(left, y, width int, l line) {
	style := tcell.StyleDefault
	if l.marked && !d.ascii {
		style = style.Bold(true)
	}
	style = d.colours.of(l.severity, style)
	x, text := 0, []rune(l.text)
	for start := 0; start < len(text); {
		end := start + 1
		for end < len(text) && (text[end] == ' ') == (text[start] == ' ') {
			end++
		}
		word := style
		if l.severity == "" {
			word = d.colours.of(severityOf(string(text[start:end])), style)
		}
		for _, r := range text[start:end] {
			if x == width-1 && len(text) > width {
				r = '>'
			}
			if x >= width {
				return
			}
			d.screen.SetContent(left+x, y, r, nil, word)
			x++
		}
		start = end
	}
}
