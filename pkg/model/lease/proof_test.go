package lease

import "testing"

// A fact that covers two others allows no proof earlier than either.
func TestWidest(t *testing.T) {
	a := Armed{Node: "n", Incarnation: 1, Class: Independent, Mode: ModeReset, Watchdog: 5, MaxAge: 1, Residue: 3, Margin: 1}
	b := Armed{Node: "n", Incarnation: 1, Class: Independent, Mode: ModeReset, Watchdog: 2, MaxAge: 2, Residue: 1, Margin: 2}
	w := Widest(a, b)
	if w.Watchdog != 5 || w.MaxAge != 2 || w.Residue != 3 || w.Margin != 2 || !w.TimeProves() {
		t.Errorf("%+v", w)
	}
	for _, x := range []Armed{a, b} {
		if w.Expiry() < x.Expiry() || !w.Covers(x) {
			t.Errorf("%+v does not cover %+v", w, x)
		}
	}
	if b.Covers(a) || a.Covers(b) {
		t.Error("covers what it does not")
	}
	e := b
	e.Mode = ModeEvent
	if Widest(a, e).TimeProves() || Widest(e, a).TimeProves() || a.Covers(e) {
		t.Error("mode e is lost")
	}
	p := b
	p.Class, p.Waived = Process, true
	if Widest(a, p).TimeProves() || a.Covers(p) {
		t.Error("a class that proves nothing is lost")
	}
}
