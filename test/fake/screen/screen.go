// Package screen is a stand-in for a terminal: tcell's real screen, on tcell's emulator.
package screen

import (
	"strings"
	"testing"

	"github.com/gdamore/tcell/v3"
	"github.com/gdamore/tcell/v3/vt"
)

// A Screen is an initialised screen, which ends with its test.
type Screen struct {
	tcell.Screen
	term vt.MockTerm
}

// New returns a screen of that size.
func New(t *testing.T, cols, rows int) *Screen {
	t.Helper()
	term := vt.NewMockTerm(vt.MockOptSize{X: vt.Col(cols), Y: vt.Row(rows)})
	s, err := tcell.NewTerminfoScreenFromTty(term, tcell.OptTerm("xterm"), tcell.OptNegotiation(false))
	if err == nil {
		err = s.Init()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Fini)
	return &Screen{s, term}
}

// Press sends a key. Text is the character of a tcell.KeyRune.
func (s *Screen) Press(k tcell.Key, text string, mod tcell.ModMask) {
	s.EventQ() <- tcell.NewEventKey(k, text, mod)
}

// Reshape changes the size of the window.
func (s *Screen) Reshape(cols, rows int) { s.term.SetSize(vt.Coord{X: vt.Col(cols), Y: vt.Row(rows)}) }

// Lines returns what was drawn, without trailing spaces.
func (s *Screen) Lines() (lines []string) {
	cols, rows := s.Size()
	for y := range rows {
		var line strings.Builder
		for x := range cols {
			text, _, _ := s.Get(x, y)
			line.WriteString(text)
		}
		lines = append(lines, strings.TrimRight(line.String(), " "))
	}
	return lines
}
