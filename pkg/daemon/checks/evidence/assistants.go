package evidence

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// The daemon knows no application. It asks assistants, and shows what they say as warnings.

const (
	// Each question starts a process. Only a group with storage can lose data, so one without is asked less often.
	askEvery, askWithoutStorage = 30 * time.Second, time.Minute
	// The settings are also checked when they change.
	settingsEvery = 15 * time.Minute
	// A server may log each login that fails, so an assistant that cannot connect tries again only after this time.
	shyFor = time.Hour
)

// An answerOf is the last answer to one question.
type answerOf struct {
	reports []drift.Report
	asked   time.Time
	about   string // the files and the process that it holds for
}

func (a *answerOf) due(every time.Duration, about string) bool {
	return a.about != about || time.Since(a.asked) >= every-time.Second
}

func (a *answerOf) warns() bool {
	return slices.ContainsFunc(a.reports, func(r drift.Report) bool {
		return slices.ContainsFunc(r.Advice, func(x drift.Advice) bool { return x.Code != problem.CommitsUnflushed.Code })
	})
}

// consulted is what the assistants of one application have said.
type consulted struct {
	settings, service, own answerOf
	shyUntil               time.Time
	shyBecause             string
}

// advise adds what the assistants say of a group's applications. It returns their reports about the settings.
func (s *sight) advise(f *fact, d *cluster.Definition, g *cluster.ResourceGroup, h *holding, uses *drift.Group, changed int64) map[string][]drift.Report {
	s.holder.mu.Lock()
	ports, latest, doubted := h.listening, h.latest, h.doubted
	h.doubted = false
	s.holder.mu.Unlock()
	every, out := askWithoutStorage, map[string][]drift.Report{}
	if uses.Storage {
		every = askEvery
	}
	var names []string
	for i := range uses.Applications {
		a := &uses.Applications[i]
		c := h.consulted[a.Name]
		if c == nil {
			c = &consulted{}
			h.consulted[a.Name] = c
		}
		if doubted {
			c.service.asked, c.own.asked = time.Time{}, time.Time{}
		}
		q := drift.Consultation{Application: *a, MountPoints: uses.MountPoints, Addresses: addressesOf(a.Name, serviceAddresses(d, g, s.Name()), ports),
			Clients: time.Now().After(c.shyUntil)}
		if !a.OwnFiles && a.Running.Oldest != 0 {
			s.askShipped(c, q, every, fmt.Sprint(a.Running.Oldest, changed, stampOf(latest), len(q.Addresses)))
		}
		command := assistantOf(d, a.Name)
		if about := fmt.Sprint(command); command == nil {
			c.own = answerOf{}
		} else if c.own.due(askEvery, about) || c.own.warns() {
			c.own = answerOf{s.askOwn(command, g.Name, a.Name, userOf(a, latest)), time.Now(), about}
		}
		out[a.Name] = slices.Concat(c.settings.reports, c.own.reports)
		for _, r := range slices.Concat(c.settings.reports, c.service.reports, c.own.reports) {
			f.addReport(&r, a.Name, problem.AssistantWarns)
			names = append(names, r.Assistant)
		}
		if !q.Clients {
			f.unchecked = append(f.unchecked, "whether "+a.Name+" refuses its clients: "+c.shyBecause)
		}
	}
	if names = slices.Compact(slices.Sorted(slices.Values(names))); len(names) > 0 {
		f.text = cmp.Or(phrase.If(f.text != "", f.text+", and "), "was checked ") + "by the " + phrase.Plural(len(names), "assistant ", "assistants ") + phrase.And(names)
	}
	return out
}

func (s *sight) askShipped(c *consulted, q drift.Consultation, every time.Duration, about string) {
	ask := func(question drift.Question, into *answerOf, about string) {
		if q.Question = question; q.Application.PIDs == nil && q.Application.Processes != nil {
			q.Application.PIDs, q.Application.Running.Runners = q.Application.Processes(), nil
		}
		if reports := see(s, drift.Assist, q); s.err == nil {
			*into = answerOf{reports, time.Now(), about}
		}
	}
	if c.settings.due(settingsEvery, about) || c.settings.warns() && c.settings.due(askEvery, about) {
		ask(drift.Settings, &c.settings, about)
	}
	if len(c.settings.reports) == 0 || len(q.MountPoints)+len(q.Addresses) == 0 { // the group has neither data nor clients
		c.service = answerOf{}
	} else if q.Like = &c.settings.reports[0]; c.service.due(every, "") || c.service.warns() {
		ask(drift.Service, &c.service, "")
		if at := slices.IndexFunc(c.service.reports, func(r drift.Report) bool { return r.Unknown != "" }); at >= 0 && q.Clients {
			c.shyUntil, c.shyBecause = time.Now().Add(shyFor), quoted(&c.service.reports[at], c.service.reports[at].Unknown)
		}
	}
}

// askOwn runs an assistant that the definition names, if it is as safe as a script must be.
func (s *sight) askOwn(command []string, group, app, user string) []drift.Report {
	if err := cmp.Or(s.needs.CheckScript(command[0]), executor.CheckWrapped(s.Name(), command[0], command[1:])); err != nil {
		return []drift.Report{{Assistant: command[0], Advice: []drift.Advice{{Topic: unusable, Text: "it cannot be run: " + executor.WhyUnsafe(err)}}}}
	}
	return see(s, drift.Assist, drift.Consultation{Command: command, User: user,
		Environment: []string{"HOLDFAST_NODE=" + s.Name(), "HOLDFAST_GROUP=" + group, "HOLDFAST_APPLICATION=" + app}})
}

func assistantOf(d *cluster.Definition, app string) []string {
	if a := d.ApplicationController(app); a != nil && a.Assistant != "" {
		return append([]string{a.Assistant}, a.AssistantArgs...)
	}
	return nil
}

// userOf returns the user that an application runs as, or "" for root. A number stands for one whose name is not known.
func userOf(a *drift.Application, d *drift.Description) string {
	if len(a.Running.Users) == 0 || slices.Contains(a.Running.Users, 0) {
		return ""
	}
	for i := 0; d != nil && i < len(d.Accounts); i++ {
		if x := d.Accounts[i]; !x.Group && x.ID == a.Running.Users[0] {
			return x.Name
		}
	}
	return fmt.Sprint(a.Running.Users[0])
}

// stampOf changes when one of the described files does, unless the application may have written it.
func stampOf(d *drift.Description) (stamp int64) {
	for i := 0; d != nil && i < len(d.Files); i++ {
		if f := &d.Files[i]; !f.Optional && f.Digest != "" {
			stamp += f.Changed
		}
	}
	return stamp
}

// addressesOf lists where clients reach an application.
func addressesOf(app string, service []netip.Addr, ports []Port) (list []netip.AddrPort) {
	for _, address := range service {
		for _, p := range ports {
			if at := netip.AddrPortFrom(address, p.At.Port()); p.app == app && (tcpconn.Listener{At: p.At}).Serves(address) && !slices.Contains(list, at) {
				list = append(list, at)
			}
		}
	}
	return list
}

// unusable is the topic of an assistant that was not run.
const unusable = "unusable"

// quoted puts what a program has printed between quotes, so that only administrators see it. That is all of an
// administrator's own assistant. A shipped one repeats the application's programs behind a colon.
func quoted(r *drift.Report, text string) string {
	if filepath.IsAbs(r.Assistant) {
		return strconv.Quote(text)
	}
	if own, printed, repeats := strings.Cut(text, ": "); repeats {
		return own + ": " + strconv.Quote(printed)
	}
	return text
}

// addReport turns a report into findings. plain is the kind of a warning without a code.
func (f *fact) addReport(r *drift.Report, app string, plain *problem.Kind) {
	if r.Unknown != "" {
		f.unchecked = append(f.unchecked, "by the assistant "+r.Assistant+": "+quoted(r, r.Unknown))
	}
	if note := "for the assistant " + r.Assistant + ", " + quoted(r, r.Exposed); r.Exposed != "" && !slices.Contains(f.unchecked, note) {
		f.unchecked = append(f.unchecked, note)
	}
	for _, a := range r.Advice {
		x := finding{kind: problem.OfAssistant(a.Code, a.Topic), subject: cmp.Or(a.Subject, app), fault: quoted(r, a.Text), aspect: a.Topic, patience: certainAfter}
		if x.kind == nil || plain != problem.AssistantWarns {
			x.kind, x.subject, x.fault = plain, app, quoted(r, strings.TrimSpace(a.Subject+" "+a.Text))
		}
		if a.Topic == unusable && a.Code == "" {
			x.fault = a.Text
		}
		if x.subject == app {
			x.fault = "has the warning: " + x.fault
		}
		if x.kind == problem.SettingsRefused || x.kind == problem.ClientsRefused { // somebody may be editing, and a rush may pass
			x.patience = storageEvery - time.Second
		}
		f.addOnce(x)
	}
}

// askAsStandby adds what this node's assistants say of a group that runs on another. It asks about the data only if
// a file differs.
func (s *sight) askAsStandby(f *fact, d *cluster.Definition, group string, w *watched, differing []string) {
	for _, name := range d.Group(group).Applications {
		a, last := d.ApplicationController(name), w.assisted[name]
		if a == nil || a.StandbyAssistant == "" {
			continue
		}
		command := append([]string{a.StandbyAssistant}, a.StandbyAssistantArgs...)
		if about := fmt.Sprint(command, differing); last.due(askEvery, about) || last.warns() && last.due(compareEvery, about) {
			last = answerOf{s.askOwn(command, group, name, w.Users[name]), time.Now(), about}
			w.assisted[name] = last
		}
		for i := range last.reports {
			f.addReport(&last.reports[i], name, problem.StandbyAssistantWarns)
		}
	}
	for i := 0; len(differing) > 0 && i < len(w.Reports); i++ {
		theirs := &w.Reports[i]
		key, about := fmt.Sprint(i, theirs.Assistant), fmt.Sprint(differing, theirs.Choices)
		if last := w.assisted[key]; last.due(settingsEvery, about) {
			if reports := see(s, drift.Assist, drift.Consultation{Question: drift.Data, Like: theirs}); s.err == nil {
				w.assisted[key] = answerOf{reports, time.Now(), about}
			}
		}
		if ours := w.assisted[key].reports; len(ours) == 1 && ours[0].Unknown == "" {
			f.addOtherData(theirs.Choices, ours[0].Choices, s.needs.Key)
		}
	}
}

// addOtherData warns of the settings by which this node would load other data. A database runs well with the wrong data,
// so that is a warning even if the files have always differed.
func (f *fact) addOtherData(theirs, ours []drift.Choice, key string) {
	var names, values []string
	var file string
	for _, c := range slices.Concat(ours, theirs) {
		same := func(x drift.Choice) bool { return x.Name == c.Name && x.Digest == c.Digest }
		if slices.ContainsFunc(ours, same) != slices.ContainsFunc(theirs, same) {
			names, values, file = append(names, c.Name), append(values, c.Name+"="+c.Digest), cmp.Or(file, c.File)
		}
	}
	if slices.Sort(names); len(names) == 0 {
		return
	}
	slices.Sort(values) // a waiver is for these values, whichever node has which
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(strings.Join(values, " ")))
	f.findings = append(f.findings, finding{kind: problem.StandbyLoadsOtherData, subject: strings.Join(slices.Compact(names), " and ") + " in " + file,
		fault: "must be as on " + f.holder, patience: likelyAfter, mark: fmt.Sprintf("%.4x", h.Sum(nil))})
}
