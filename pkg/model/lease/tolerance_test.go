package lease

import (
	"testing"
	"time"
)

const (
	sec   = time.Second
	milli = time.Millisecond
)

type singles = map[string]time.Duration

func TestTimingsDerivedFromTolerance(t *testing.T) {
	for _, c := range []struct {
		name          string
		choice        Choice
		soft, hard, w time.Duration
	}{
		{"the default profile keeps its own values", Choice{}, 3600 * milli, 4600 * milli, 5 * sec},
		{"so does the fast one", Choice{Profile: "fast", Switches: true}, 1600 * milli, 1900 * milli, 2 * sec},
		{"and the careful one", Choice{Profile: "careful", Switches: true}, 10 * sec, 14 * sec, 15 * sec},
		{"watchdog only", Choice{Tolerance: 5 * sec, Implied: true}, 5900 * milli, 6900 * milli, 7 * sec},
		{"power switches", Choice{Tolerance: 5 * sec, Implied: true, Switches: true}, 33 * sec, 37900 * milli, 38 * sec},
		{"a minute, power switches", Choice{Tolerance: 60 * sec, Switches: true}, 63 * sec, 67900 * milli, 68 * sec},
		{"careful keeps its time to stop", Choice{Profile: "careful", Tolerance: 20 * sec}, 21900 * milli, 25900 * milli, 26 * sec},
		{"the lease outlasts an election", Choice{Tolerance: sec}, 2500 * milli, 3900 * milli, 4 * sec},
		{"a watchdog timeout that was set wins", Choice{Tolerance: 5 * sec, Implied: true, Switches: true, Single: singles{"watchdog_timeout": 16 * sec}},
			14 * sec, 15900 * milli, 16 * sec},
		{"all three were set", Choice{Tolerance: 5 * sec, Implied: true, Single: singles{"watchdog_timeout": 4 * sec, "l_hard": 4 * sec, "l_soft": 3 * sec}},
			3 * sec, 4 * sec, 4 * sec},
	} {
		p, err := c.choice.Params()
		if err != nil || p.Soft != c.soft || p.Hard != c.hard || p.Watchdog != c.w {
			t.Errorf("%s: l_soft %v, l_hard %v, watchdog %v, %v", c.name, p.Soft, p.Hard, p.Watchdog, err)
		}
	}
}

// Every permitted tolerance gives valid timings, and all timings derived from those are valid too.
func TestEveryToleranceIsValid(t *testing.T) {
	for _, profile := range Profiles() {
		for tolerance := MinTolerance; tolerance <= MaxTolerance; tolerance += 250 * milli {
			for _, switches := range []bool{false, true} {
				p, err := Choice{Profile: profile, Tolerance: tolerance, Switches: switches}.Params()
				if err != nil || p.Bears() < min(tolerance, 9*time.Minute) {
					t.Fatalf("%s, %v: it tolerates %v, %v", profile, tolerance, p.Bears(), err)
				}
				for name, q := range map[string]Params{"short": p.Short(), "fitted": p.Fit(16 * sec), "migrating": p.Migrating()} {
					if bad := q.Validate(); bad != nil || name == "fitted" && q.Watchdog > 16*sec || name == "migrating" && q.Bears() < MigrationTolerance {
						t.Fatalf("%s, %v, %s: %+v, %v", profile, tolerance, name, q, bad)
					}
				}
			}
		}
	}
}

// A definition without a tolerance is valid exactly if daemons without tolerance support accept it, and its lease is
// never shorter.
func TestTimingOverridesStayValid(t *testing.T) {
	values := []time.Duration{0, 900 * milli, 3 * sec, 4600 * milli, 5 * sec, 6 * sec, 20 * sec, 10 * time.Minute}
	for i := range len(values) * len(values) * len(values) * len(values) {
		single := singles{}
		for _, key := range []string{"watchdog_timeout", "l_hard", "l_soft", "renew"} {
			if v := values[i%len(values)]; v != 0 {
				single[key] = v
			}
			i /= len(values)
		}
		plain, plainErr := Choice{Single: single}.Params()
		for _, switches := range []bool{false, true} {
			p, err := Choice{Single: single, Tolerance: DefaultTolerance, Implied: true, Switches: switches}.Params()
			if again, _ := p.With(single); (err == nil) != (plainErr == nil) || p.Soft < plain.Soft || again != p {
				t.Fatalf("%v: %+v, %v; without a tolerance %v", single, p, err, plainErr)
			}
		}
	}
}
