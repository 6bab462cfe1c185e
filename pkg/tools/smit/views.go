package smit

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/gdamore/tcell/v3"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A painter writes rows of text. No information is conveyed by colour or attribute alone.
type painter struct {
	screen     tcell.Screen
	cols, rows int
}

// put writes a text at a column. Truncated text ends in '>'.
func (p *painter) put(x, y int, text string, style tcell.Style) {
	runes := []rune(console.Printable(text))
	for i, r := range runes {
		if x+i >= p.cols || y >= p.rows {
			return
		}
		if x+i == p.cols-1 && i < len(runes)-1 {
			r = '>'
		}
		if unicode.IsControl(r) {
			r = '?'
		}
		p.screen.SetContent(x+i, y, r, nil, style)
	}
}

// tall is the minimum number of rows at which a window has room for explanations.
const tall = 16

// frame writes the title, the sentences below it and the keys at the foot, and returns the rows between them: from top to before end.
func (p *painter) frame(title string, keys string, sentences ...string) (top, end int) {
	p.put(max(0, (p.cols-len([]rune(title)))/2), 0, title, tcell.StyleDefault.Bold(true))
	top = 2
	if p.rows < tall {
		top = 1 // a small window shows only the choices
	} else {
		for _, s := range sentences {
			p.put(0, top, s, tcell.StyleDefault)
			top++
		}
		if len(sentences) > 0 {
			top++
		}
	}
	foot := strings.Split(keys, "\n")
	end = max(top+1, p.rows-len(foot)-1)
	for i, l := range foot {
		p.put(0, end+1+i, l, tcell.StyleDefault)
	}
	return top, end
}

// window returns the first visible line out of n, scrolling so that line at stays visible.
func window(first, at, n, height int) int {
	first = min(first, at)
	first = max(first, at-height+1)
	return max(0, min(first, n-height))
}

// move handles the keys that go up and down in a list of n lines.
func move(k key, at, n int) int {
	switch k.code {
	case tcell.KeyUp:
		at--
	case tcell.KeyDown:
		at++
	case tcell.KeyPgUp:
		at -= 10
	case tcell.KeyPgDn:
		at += 10
	case tcell.KeyHome:
		at = 0
	case tcell.KeyEnd:
		at = n - 1
	}
	return max(0, min(at, n-1))
}

// list draws a list with a mark at the selected line.
func (p *painter) list(top, end, at int, first *int, lines []string) {
	*first = window(*first, at, len(lines), end-top)
	for i := *first; i < len(lines) && top+i-*first < end; i++ {
		y, style := top+i-*first, tcell.StyleDefault
		if i == at {
			style = style.Reverse(true)
			p.put(0, y, ">", tcell.StyleDefault)
			p.screen.ShowCursor(2, y)
		}
		p.put(2, y, lines[i], style)
	}
	if more := len(lines) - *first - (end - top); more > 0 {
		p.put(0, end, fmt.Sprintf("[MORE...%d]", more), tcell.StyleDefault)
	}
}

// menuView is a menu.
type menuView struct {
	menu      *menu
	lines     []string
	at, first int
}

func newMenuView(m *menu) *menuView {
	v := &menuView{menu: m}
	for _, e := range m.entries {
		v.lines = append(v.lines, e.text())
	}
	return v
}

const menuKeys = "F1=Help             F2=Refresh          F3=Cancel           F10=Exit\nEnter=Do            (without function keys: Esc and the digit, Esc 0 for F10)"

func (v *menuView) draw(p *painter) {
	top, end := p.frame(v.menu.title, menuKeys, "Move cursor to desired item and press Enter.")
	p.list(top, end, v.at, &v.first, v.lines)
}

func (v *menuView) press(u *ui, k key) {
	e := v.menu.entries[v.at]
	switch k.code {
	case tcell.KeyF3:
		u.pop()
	case tcell.KeyF1:
		u.say("HELP", v.help(e))
	case tcell.KeyEnter:
		u.enter(e)
	default:
		v.at = move(k, v.at, len(v.lines))
	}
}

func (v *menuView) help(e entry) string {
	text := v.lines[v.at] + "\n\n"
	if doc := operationDoc(e.to); doc != "" {
		text += doc + "\n\n"
	}
	return text + "Fast path of this entry: clsmit " + strings.TrimLeft(e.to, "@!") + "\nFast path of this menu:  clsmit " + v.menu.id
}

// textView is a text to read: help, or a command.
type textView struct {
	title     string
	lines     []string
	first     int
	wrapped   []string
	wrappedAt int
}

const textKeys = "F2=Refresh          F3=Cancel           F10=Exit            Enter=Return"

func (v *textView) draw(p *painter) {
	top, end := p.frame(v.title, textKeys)
	if v.wrappedAt != p.cols {
		v.wrappedAt, v.wrapped = p.cols, wrap(v.lines, p.cols-1)
	}
	v.first = max(0, min(v.first, len(v.wrapped)-(end-top)))
	for i, l := range v.wrapped[v.first:] {
		if top+i >= end {
			p.put(0, end, "[MORE...]", tcell.StyleDefault)
			break
		}
		p.put(0, top+i, l, tcell.StyleDefault)
	}
}

func (v *textView) press(u *ui, k key) {
	switch k.code {
	case tcell.KeyF3, tcell.KeyEnter:
		u.pop()
	default:
		v.first = move(k, v.first, len(v.wrapped))
	}
}

// wrap breaks lines at blanks; a word that is too long is cut where the line ends.
func wrap(lines []string, width int) []string {
	width = max(width, 10)
	var out []string
	for _, l := range lines {
		out = append(out, phrase.Fit(l, 0, width)...)
	}
	return out
}

// listView is a list to choose from: one item, or several in the order in which they are marked.
type listView struct {
	title     string
	items     []string
	many      bool
	marked    []string
	at, first int
	choose    func(u *ui, items []string)
}

func (v *listView) draw(p *painter) {
	keys, sentence := "F2=Refresh          F3=Cancel           F10=Exit            Enter=Do", "Move cursor to desired item and press Enter."
	if v.many {
		keys = "F2=Refresh          F3=Cancel           F7=Select           F10=Exit\nEnter=Do            (Space selects too; the numbers are the order)"
		sentence = "Move cursor to desired item and press F7. ONE OR MORE items can be selected. Press Enter AFTER making all selections."
	}
	top, end := p.frame(v.title, keys, wrap([]string{sentence}, p.cols)...)
	lines := slices.Clone(v.items)
	for i, l := range lines {
		if n := slices.Index(v.marked, l); v.many && n >= 0 {
			lines[i] = fmt.Sprintf("%2d %s", n+1, l)
		} else if v.many {
			lines[i] = "   " + l
		}
	}
	p.list(top, end, v.at, &v.first, lines)
}

func (v *listView) press(u *ui, k key) {
	item := v.items[v.at]
	switch {
	case k.code == tcell.KeyF3:
		u.pop()
	case k.code == tcell.KeyEnter:
		u.pop()
		if len(v.marked) == 0 {
			v.marked = []string{item}
		}
		v.choose(u, v.marked)
	case v.many && (k.code == tcell.KeyF7 || k.r == ' ' && k.code == tcell.KeyRune):
		if i := slices.Index(v.marked, item); i >= 0 {
			v.marked = slices.Delete(v.marked, i, i+1)
		} else {
			v.marked = append(v.marked, item)
		}
	default:
		v.at = move(k, v.at, len(v.items))
	}
}

// sureView asks before something is lost.
type sureView struct {
	text   string
	answer func(u *ui, yes bool)
}

func (v *sureView) draw(p *painter) {
	top, end := p.frame("ARE YOU SURE?", "F3=Cancel           Enter=Do")
	text := v.text + "\n\nThis is your last chance to stop before continuing.\n\n    Press Enter to continue.\n    Press Cancel (F3) to return to the application."
	for i, l := range wrap(strings.Split(text, "\n"), p.cols-1) {
		if top+i < end {
			p.put(0, top+i, l, tcell.StyleDefault)
		}
	}
}

func (v *sureView) press(u *ui, k key) {
	if k.code == tcell.KeyF3 || k.code == tcell.KeyEnter {
		u.pop()
		v.answer(u, k.code == tcell.KeyEnter)
	}
}
