package smit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gdamore/tcell/v3"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// operationDoc returns clmgr's help sentence for an entry's target.
func operationDoc(to string) string {
	if strings.HasPrefix(to, "@") || strings.HasPrefix(to, "!") {
		return ""
	}
	f, err := manual.NewForm(to)
	if err != nil {
		return ""
	}
	return sentence(f.Doc)
}

// sentence capitalises a text from the tables.
func sentence(doc string) string {
	if doc == "" {
		return ""
	}
	return strings.ToUpper(doc[:1]) + strings.TrimSuffix(doc[1:], ".") + "."
}

// enter follows an entry of a menu.
func (u *ui) enter(e entry) {
	if id, ok := strings.CutPrefix(e.to, "@"); ok {
		u.push(newMenuView(menuNamed(id)))
		return
	}
	if tool, ok := strings.CutPrefix(e.to, "!"); ok {
		words := strings.Fields(tool)
		u.start(words, words, false)
		return
	}
	u.open(e.to)
}

// open shows the dialog of an operation. If it changes an object, the object is chosen first.
func (u *ui) open(operation string) {
	f, err := manual.NewForm(operation)
	if err != nil {
		u.say("ERROR", err.Error())
		return
	}
	inv, end, err := u.inventory()
	defer end()
	if f.Subject == "" {
		inv.FitDialect(f)
		u.dialog(f)
		return
	} else if err != nil {
		u.say("ERROR", err.Error())
		return
	}
	names := inv.Subjects(f)
	load := func(u *ui, name string) {
		inv, end, err := u.inventory() // the list may have been open for long
		defer end()
		full := f
		if err == nil {
			full, err = inv.Load(f, name)
		}
		if err != nil {
			u.say("ERROR", err.Error())
			return
		}
		u.dialog(full)
	}
	switch {
	case len(names) == 0:
		u.say("ERROR", fmt.Sprintf("There are no %s.", strings.ToLower(plural(noun(f.Subject)))))
	case f.Subject == "cluster": // there is only one
		load(u, names[0])
	default:
		u.push(&listView{title: title(operation), items: names, choose: func(u *ui, chosen []string) { load(u, chosen[0]) }})
	}
}

// inventory asks the daemon that the menus belong to.
func (u *ui) inventory() (*manual.Inventory, func(), error) {
	s := session.New(u.menus.Env.Filled(), &session.Command{})
	inv, end, err := manual.TakeInventory(u.ctx, s)
	return inv, func() { end(); s.Client.Close() }, err
}

func (u *ui) choices(x *manual.Field) []string {
	inv, end, _ := u.inventory() // some lists need no cluster
	defer end()
	return inv.Choices(x)
}

func (u *ui) dialog(f *manual.Form) {
	d := &dialog{form: f, shown: f.Usual}
	for i := range f.Fields {
		d.values = append(d.values, f.Fields[i].Value)
	}
	if len(f.Fields) == 0 { // nothing to ask
		d.do(u)
		return
	}
	d.cursor = len([]rune(d.values[0]))
	u.push(d)
}

// A dialog has a line for each field of a form.
type dialog struct {
	form      *manual.Form
	values    []string
	at, first int
	shown     int // the usual fields, until the cursor leaves them
	cursor    int // position in the value, in characters
}

const dialogKeys = "F1=Help             F2=Refresh          F3=Cancel           F4=List\nF5=Reset            F6=Command          F10=Exit            Enter=Do"

// entryColumn is where the entry fields begin; the longest name of an attribute ends before it.
const entryColumn = 32

func (d *dialog) draw(p *painter) {
	top, end := p.frame(title(d.form.Operation), dialogKeys, "Type or select values in entry fields.", "Press Enter AFTER making all desired changes.")
	if p.rows >= tall {
		p.put(max(entryColumn, p.cols-18), top-1, "[Entry Fields]", tcell.StyleDefault)
	}
	end -= 2 // room for the field's description
	if d.at >= d.shown {
		d.shown = len(d.values)
	}
	d.first = window(d.first, d.at, d.shown, max(1, end-top))
	for i := d.first; i < d.shown && top+i-d.first < max(end, top+1); i++ {
		d.line(p, top+i-d.first, i)
	}
	if more := len(d.values) - min(d.shown, d.first+end-top); more > 0 {
		p.put(0, end, fmt.Sprintf("[MORE...%d]%s", more, phrase.If(d.shown < len(d.values), " Move down for the rarer fields.")), tcell.StyleDefault)
	}
	p.put(0, end+1, d.form.Fields[d.at].Doc, tcell.StyleDefault)
}

func (d *dialog) line(p *painter, y, i int) {
	x := &d.form.Fields[i]
	style := tcell.StyleDefault
	if x.Required {
		p.put(0, y, "*", style)
	}
	p.put(2, y, x.Name, style.Bold(i == d.at))
	width := max(4, p.cols-entryColumn-6) // brackets, a space and the marks
	value := []rune(x.Masked(d.values[i]))
	left, open, end := 0, '[', ']'
	if i == d.at {
		left = max(0, d.cursor-width+1)
	}
	if left > 0 {
		open = '<'
	}
	shown := value[min(left, len(value)):]
	if len(shown) > width {
		shown, end = shown[:width], '>'
	}
	p.put(entryColumn, y, string(open)+string(shown), style)
	p.put(entryColumn+1+width, y, string(end), style)
	p.put(entryColumn+3+width, y, marks(x), style)
	if i == d.at {
		p.screen.ShowCursor(entryColumn+1+d.cursor-left, y)
	}
}

// marks returns SMIT's field markers: + for a list, # for a number, / for a path.
func marks(x *manual.Field) string {
	out := ""
	if x.Choice {
		out += "+"
	}
	if x.Number {
		out += "#"
	}
	if x.Path {
		out += "/"
	}
	return out
}

func (d *dialog) press(u *ui, k key) {
	x := &d.form.Fields[d.at]
	switch k.code {
	case tcell.KeyF3:
		u.pop()
	case tcell.KeyF1:
		u.say("HELP", d.help(x))
	case tcell.KeyF4:
		d.choose(u, x)
	case tcell.KeyTab, tcell.KeyBacktab:
		d.ring(u, x, k.code == tcell.KeyBacktab)
	case tcell.KeyF5:
		d.set(d.at, x.Value)
	case tcell.KeyF6:
		args, _, err := d.form.Shown(d.values)
		if err != nil {
			u.say("ERROR", err.Error())
			return
		}
		u.say("COMMAND", quote(append(slices.Clone(u.menus.Settings), append([]string{"clmgr"}, args...)...)))
	case tcell.KeyEnter:
		d.do(u)
	case tcell.KeyUp, tcell.KeyDown, tcell.KeyPgUp, tcell.KeyPgDn:
		d.at = move(k, d.at, len(d.values))
		d.cursor = len([]rune(d.values[d.at]))
	default:
		d.edit(k)
	}
}

func (d *dialog) help(x *manual.Field) string {
	text := x.Name + "\n\n" + sentence(x.Doc) + "\n"
	for _, m := range []struct {
		is   bool
		text string
	}{{x.Required, "* This field is required."}, {x.Choice && x.Many, "+ F4 shows a list; you can select several values."}, {x.Choice && !x.Many, "+ F4 shows a list, Tab selects the next " +
		"value."},
		{x.Number, "# A number."}, {x.Path, "/ An absolute path on the nodes that use it."}} {
		if m.is {
			text += "\n" + m.text
		}
	}
	return text + "\n\n" + title(d.form.Operation) + ": " + sentence(d.form.Doc)
}

func (d *dialog) set(i int, value string) {
	d.values[i] = value
	d.cursor = len([]rune(value))
}

// choose handles F4.
func (d *dialog) choose(u *ui, x *manual.Field) {
	items := u.choices(x)
	if len(items) == 0 {
		u.say("LIST", "There is no list of values for "+x.Name+". Type the value.\n\n"+x.Doc)
		return
	}
	at := d.at
	l := &listView{title: x.Name, items: items, many: x.Many, at: max(0, slices.Index(items, d.values[at])),
		choose: func(_ *ui, chosen []string) { d.set(at, strings.Join(chosen, ",")) }}
	if x.Many {
		for w := range strings.SplitSeq(d.values[at], ",") {
			if w = strings.TrimSpace(w); slices.Contains(items, w) {
				l.marked = append(l.marked, w)
			}
		}
	}
	u.push(l)
}

// ring handles Tab, which selects the next value in the list.
func (d *dialog) ring(u *ui, x *manual.Field, back bool) {
	if !x.Choice || x.Many {
		return
	}
	items := u.choices(x)
	if len(items) == 0 {
		return
	}
	i := slices.Index(items, d.values[d.at]) + 1
	if back {
		i = max(i-2, -1) + len(items)
	}
	d.set(d.at, items[i%len(items)])
}

// edit handles the keys that change the value.
func (d *dialog) edit(k key) {
	v := []rune(d.values[d.at])
	d.cursor = min(d.cursor, len(v))
	switch k.code {
	case tcell.KeyLeft:
		d.cursor = max(0, d.cursor-1)
	case tcell.KeyRight:
		d.cursor = min(len(v), d.cursor+1)
	case tcell.KeyHome, tcell.KeyCtrlA:
		d.cursor = 0
	case tcell.KeyEnd, tcell.KeyCtrlE:
		d.cursor = len(v)
	case tcell.KeyBackspace:
		if d.cursor > 0 {
			d.cursor--
			v = slices.Delete(v, d.cursor, d.cursor+1)
		}
	case tcell.KeyDelete, tcell.KeyCtrlD:
		if d.cursor < len(v) {
			v = slices.Delete(v, d.cursor, d.cursor+1)
		}
	case tcell.KeyCtrlU:
		v, d.cursor = nil, 0
	case tcell.KeyRune:
		v = slices.Insert(v, d.cursor, k.r)
		d.cursor++
	}
	d.values[d.at] = string(v)
}

// do runs the command built from the values. It asks first if the command destroys or stops something and has no prompt
// of its own.
func (d *dialog) do(u *ui) {
	args, err := d.form.Command(d.values)
	if err != nil {
		u.say("ERROR", err.Error())
		return
	}
	shown, secret, err := d.form.Shown(d.values)
	if err != nil {
		u.say("ERROR", err.Error())
		return
	}
	start := func(u *ui) {
		u.start(append([]string{"clmgr"}, args...), append([]string{"clmgr"}, shown...), secret)
	}
	if !risky(d.form.Operation, args) {
		start(u)
		return
	}
	u.push(&sureView{text: quote(append([]string{"clmgr"}, shown...)) + "\n\n" + sentence(d.form.Doc), answer: func(u *ui, yes bool) {
		if yes {
			start(u)
		}
	}})
}
