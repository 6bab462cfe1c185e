package console

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Progress line shows what a command is waiting for. On a terminal it is one line, updated in place, with the time;
// elsewhere a new line is printed on each change.
type Progress struct {
	W        io.Writer
	Terminal bool
	Width    int
	Began    time.Time

	mu   sync.Mutex
	text string
	stop chan struct{}
	idle sync.WaitGroup
}

// Show displays what the command is waiting for now.
func (p *Progress) Show(text string) {
	text = strings.ReplaceAll(Printable(text), "\n", " ")
	p.mu.Lock()
	defer p.mu.Unlock()
	if text == p.text {
		return
	}
	p.text = text
	if !p.Terminal {
		at := foldAt
		if p.Width > 0 {
			at = min(at, p.Width)
		}
		fmt.Fprintln(p.W, fold(text, at))
		return
	}
	p.draw()
	if p.stop == nil {
		stop := make(chan struct{})
		p.stop = stop
		p.idle.Go(func() { p.tick(stop) })
	}
}

// foldAt is the width at which a line that is not updated in place wraps, unless the output is known to be narrower.
const foldAt = 100

// fold breaks a line longer than at between words, and indents what follows.
func fold(text string, at int) string { return strings.Join(phrase.Wrap(text, "", "    ", at), "\n") }

// draw overwrites the line, truncated to the terminal's width: a longer one would wrap and pile up.
func (p *Progress) draw() {
	width := p.Width - 1
	if width < 10 {
		width = 79
	}
	line := []rune(fmt.Sprintf("%4ds  %s", int(time.Since(p.Began).Seconds()), p.text))
	if len(line) > width {
		line = append(line[:width-3], '.', '.', '.')
	}
	fmt.Fprintf(p.W, "\r\x1b[K%s", string(line))
}

func (p *Progress) tick(stop <-chan struct{}) {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			p.mu.Lock()
			p.draw()
			p.mu.Unlock()
		case <-stop:
			return
		}
	}
}

// End erases the live line.
func (p *Progress) End() {
	p.mu.Lock()
	stop := p.stop
	p.stop = nil
	p.mu.Unlock()
	if stop == nil {
		return
	}
	close(stop)
	p.idle.Wait()
	fmt.Fprint(p.W, "\r\x1b[K")
}
