package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Defaults does not fill in VerificationInterval and Changes, because stored definitions leave them empty.

// LooksEvery returns how often the cluster checks its nodes for changes.
func (s *Settings) LooksEvery() time.Duration {
	return cmp.Or(s.VerificationInterval, DefaultVerificationInterval)
}

// What happens to a node that was declared dead (PowerHA's ACTION_PLAN).
const (
	ActionPlanReboot     = "reboot"
	ActionPlanNoGroups   = "disable_rgs_autostart"
	ActionPlanNoServices = "disable_cluster_services_autostart"
)

// Staged reports whether changes wait for a sync.
func (s *Settings) Staged() bool { return s.Changes == ChangesStaged }

// checkNumber reports whether the text has the form of a check number, such as V0408. Package verify knows which
// numbers exist.
func checkNumber(s string) bool {
	return len(s) == 5 && s[0] == 'V' && !strings.ContainsFunc(s[1:], func(r rune) bool { return r < '0' || r > '9' })
}

// expiryForm is the layout of a waiver's last day.
const expiryForm = "2006-01-02"

// Ends returns the time at which the waiver expires, or the zero time if it never does.
func (w *Waiver) Ends() time.Time {
	t, err := time.Parse(expiryForm, w.Expires)
	if err != nil {
		return time.Time{}
	}
	return t.AddDate(0, 0, 1)
}

// Expired reports whether the waiver's last day is over.
func (w *Waiver) Expired(now time.Time) bool {
	end := w.Ends()
	return !end.IsZero() && !now.Before(end)
}

// Covers reports whether the waiver is meant for this finding, whether or not it has expired.
func (w *Waiver) Covers(check, node, object string) bool {
	return w.Check == check && (w.Node == "" || w.Node == node) && (w.Object == "" || w.Object == object)
}

// Waived reports whether a waiver that has not expired covers this finding.
func (d *Definition) Waived(check, node, object string, now time.Time) bool {
	return slices.ContainsFunc(d.Waivers, func(w Waiver) bool { return w.Covers(check, node, object) && !w.Expired(now) })
}

func (v methodRules) methods() {
	for i := range v.d.Methods {
		m, p := &v.d.Methods[i], fmt.Sprintf("methods[%d].", i)
		if m.Type != "" {
			v.oneOf(p+"type", m.Type, MethodVerify, MethodNotify)
		}
		if m.Type == MethodNotify {
			v.notifies(p, m)
		} else {
			v.script(p+"file", m.File, true)
			if key := m.notifyOnly(); key != "" {
				v.add(p+key, "leave it out, or use type: notify", "a method of type verify has no %s", key)
			}
		}
		v.distinct(p+"nodes", m.Nodes)
		v.within(p+"timeout", m.Timeout, time.Hour)
	}
}

func (v methodRules) waivers() {
	for i := range v.d.Waivers {
		w, p := &v.d.Waivers[i], fmt.Sprintf("waivers[%d].", i)
		if !checkNumber(w.Check) {
			v.add(p+"check", "a number such as V0408, as clmgr verify cluster shows it", "%q is not the number of a check", w.Check)
		}
		if strings.TrimSpace(w.Reason) == "" {
			v.add(p+"reason", "write one sentence", "the waiver has no reason")
		}
		if _, err := time.Parse(expiryForm, w.Expires); w.Expires != "" && err != nil {
			v.add(p+"expires", "a date such as 2027-01-31", "%q is not a date", w.Expires)
		}
	}
}
