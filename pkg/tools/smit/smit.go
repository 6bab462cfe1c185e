// Package smit shows the menus and forms of clsmit, in the style of AIX's SMIT. Their contents are generated from
// clmgr's tables, and they run clmgr itself, in this process, with the command line that F6 shows. They decide nothing.
package smit

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/gdamore/tcell/v3"
	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// exitUnusable is the status where there is no terminal, or no such fast path.
const exitUnusable = exit.NotFound

// escPatience is how long a lone Esc waits for the digit that makes a function key of it. Then it means F3.
const escPatience = time.Second

// Main shows the menus until the user leaves them, and returns the exit status.
func Main(ctx context.Context, m session.Menus) int {
	fail := func(format string, args ...any) int {
		fmt.Fprintf(m.Env.Stderr, "ERROR: "+format+"\n", args...)
		return exitUnusable
	}
	if id, operation := find(m.Path); id == "" && operation == "" {
		return fail("there is no menu, class or fast path %q; run clsmit without a name to start with the main menu", strings.Join(m.Path, " "))
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) || !term.IsTerminal(int(os.Stdout.Fd())) {
		return fail("clsmit needs a terminal. Without one, use clmgr (see clmgr help)")
	}
	tty, err := tcell.NewStdIoTty()
	if err != nil {
		return fail("clsmit cannot use this terminal: %v", err)
	}
	s, err := tcell.NewTerminfoScreenFromTty(tty, tcell.OptNegotiation(false)) // a serial console may never answer questions about its features
	if err == nil {
		err = s.Init()
	}
	if err != nil {
		return fail("clsmit cannot use the terminal %q: %v. Check the variable TERM", m.Env.Getenv("TERM"), err)
	}
	defer s.Fini()
	defer interrupt.BeforeExit(s.Fini)()
	run(ctx, s, m)
	return exit.OK
}

// A view is one screen: a menu, a dialog, a list or the output of a command.
type view interface {
	draw(p *painter)
	press(u *ui, k key)
}

// A key is a key press as the views see it: a character, or tcell's name for any other key. Esc plus a digit is already
// translated to a function key.
type key struct {
	code tcell.Key
	r    rune // with KeyRune
}

// ui holds the stack of views. The last one is on the screen, and F3 returns to the one below.
type ui struct {
	ctx    context.Context // ends with the program and cancels its commands
	menus  session.Menus
	screen tcell.Screen
	stack  []view
	done   bool
	posted chan func() // from the commands' goroutines
	work   sync.WaitGroup
	esc    *time.Timer // runs after a lone Esc
}

func run(ctx context.Context, s tcell.Screen, m session.Menus) {
	ctx, cancel := context.WithCancel(ctx)
	u := &ui{ctx: ctx, menus: m, screen: s, posted: make(chan func()), esc: time.NewTimer(time.Hour)}
	defer u.esc.Stop()
	defer u.work.Wait()
	defer cancel()
	u.esc.Stop()
	u.begin()
	for !u.done && len(u.stack) > 0 {
		u.draw()
		select {
		case <-ctx.Done():
			return
		case f := <-u.posted:
			f()
		case <-u.esc.C:
			u.press(key{code: tcell.KeyF3})
		case e, ok := <-s.EventQ():
			if !ok {
				return
			}
			u.handle(e)
		}
	}
}

// begin shows the menu of the fast path; F3 leaves from there.
func (u *ui) begin() {
	id, operation := find(u.menus.Path)
	if id != "" {
		u.push(newMenuView(menuNamed(id)))
		return
	}
	u.open(operation)
	if _, refused := u.stack[0].(*textView); refused { // show more than just the refusal
		u.stack = append([]view{newMenuView(&menus[0])}, u.stack...)
	}
}

// post hands a change of the screen over from another goroutine. It is dropped when the program ends.
func (u *ui) post(f func()) {
	select {
	case u.posted <- f:
	case <-u.ctx.Done():
	}
}

func (u *ui) push(v view) { u.stack = append(u.stack, v) }
func (u *ui) pop()        { u.stack = u.stack[:len(u.stack)-1] }

// say shows a text until F3 or Enter.
func (u *ui) say(title, text string) {
	u.push(&textView{title: title, lines: strings.Split(text, "\n")})
}

// handle processes a resize or a key. Terminals without function keys use Esc and a digit, which arrive as one key or
// two.
func (u *ui) handle(e tcell.Event) {
	switch e := e.(type) {
	case *tcell.EventResize:
		u.screen.Sync()
	case *tcell.EventError: // the terminal is gone, and no key will come
		u.done = true
	case *tcell.EventKey:
		waited := u.esc.Stop()
		k := key{code: e.Key()}
		k.r, _ = utf8.DecodeRuneInString(e.Str())
		if k.code == tcell.KeyRune && e.Modifiers() == tcell.ModCtrl { // such as Ctrl-], which is no text
			return
		}
		if both := tcell.ModAlt | tcell.ModCtrl; e.Modifiers()&both == both { // Esc and Enter arrived together: going back must not confirm anything
			k = key{code: tcell.KeyF3}
		}
		digit := k.code == tcell.KeyRune && k.r >= '0' && k.r <= '9'
		switch {
		case digit && (waited || e.Modifiers()&tcell.ModAlt != 0):
			k = key{code: tcell.KeyF1 + tcell.Key((k.r-'0'+9)%10)}
		case waited: // the preceding Esc was a key of its own
			u.press(key{code: tcell.KeyF3})
			if u.done || len(u.stack) == 0 || k.code == tcell.KeyEscape {
				return
			}
		case k.code == tcell.KeyEscape:
			u.esc.Reset(escPatience)
			return
		}
		u.press(k)
	}
}

func (u *ui) press(k key) {
	switch k.code {
	case tcell.KeyF10:
		u.done = true
	case tcell.KeyF2, tcell.KeyCtrlL:
		u.screen.Sync()
	case tcell.KeyCtrlC:
		u.stack[len(u.stack)-1].press(u, key{code: tcell.KeyF3})
	default:
		u.stack[len(u.stack)-1].press(u, k)
	}
}

func (u *ui) draw() {
	cols, rows := u.screen.Size()
	u.screen.Clear()
	u.screen.HideCursor()
	u.stack[len(u.stack)-1].draw(&painter{u.screen, cols, rows})
	u.screen.Show()
}
