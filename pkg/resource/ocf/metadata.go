package ocf

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Meta is an agent's metadata.
type Meta struct {
	Name       string
	Version    string
	Short      string // one line
	Long       string
	Parameters []Parameter
	Actions    []Action
}

// A Parameter describes one parameter of an agent.
type Parameter struct {
	Name     string
	Type     string // string, integer, boolean, ...
	Default  string
	Required bool
	Short    string
	Long     string
}

// An Action describes one action that an agent supports.
type Action struct {
	Name     string
	Timeout  time.Duration // 0 if the agent gives none
	Interval time.Duration
	Depth    int
	Role     string
}

// Size limits for an agent's meta-data.
const (
	maxParameters = 1000
	maxActions    = 100
	maxLine       = 200
)

type xmlAgent struct {
	XMLName    xml.Name `xml:"resource-agent"`
	Name       string   `xml:"name,attr"`
	Version    string   `xml:"version,attr"`
	Short      string   `xml:"shortdesc"`
	Long       string   `xml:"longdesc"`
	Parameters []struct {
		Name     string `xml:"name,attr"`
		Required string `xml:"required,attr"`
		Short    string `xml:"shortdesc"`
		Long     string `xml:"longdesc"`
		Content  struct {
			Type    string `xml:"type,attr"`
			Default string `xml:"default,attr"`
		} `xml:"content"`
	} `xml:"parameters>parameter"`
	Actions []struct {
		Name     string `xml:"name,attr"`
		Timeout  string `xml:"timeout,attr"`
		Interval string `xml:"interval,attr"`
		Depth    string `xml:"depth,attr"`
		Role     string `xml:"role,attr"`
	} `xml:"actions>action"`
}

// ParseMeta reads an agent's meta-data. It skips warnings that the agent printed before or after the XML.
func ParseMeta(text string) (*Meta, error) {
	begin := strings.Index(text, "<resource-agent")
	end := strings.LastIndex(text, "</resource-agent>")
	if begin < 0 || end < begin {
		return nil, errors.New("the agent's meta-data has no resource-agent element")
	}
	var x xmlAgent
	d := xml.NewDecoder(bytes.NewReader([]byte(text[begin : end+len("</resource-agent>")])))
	d.Strict = false
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	if err := d.Decode(&x); err != nil {
		return nil, fmt.Errorf("the agent's meta-data cannot be read: %w", err)
	}
	if len(x.Parameters) > maxParameters || len(x.Actions) > maxActions {
		return nil, fmt.Errorf("the agent's meta-data has %d parameters and %d actions, but the limits are %d and %d", len(x.Parameters),
			len(x.Actions), maxParameters, maxActions)
	}
	m := &Meta{Name: x.Name, Version: x.Version, Short: line(x.Short), Long: paragraph(x.Long)}
	for _, p := range x.Parameters {
		m.Parameters = append(m.Parameters, Parameter{Name: p.Name, Type: strings.ToLower(p.Content.Type), Default: p.Content.Default,
			Required: yes(p.Required), Short: line(p.Short), Long: paragraph(p.Long)})
	}
	for _, a := range x.Actions {
		depth, _ := strconv.Atoi(a.Depth)
		m.Actions = append(m.Actions, Action{Name: a.Name, Timeout: span(a.Timeout), Interval: span(a.Interval), Depth: depth, Role: a.Role})
	}
	return m, nil
}

// line joins the lines of a text and shortens it.
func line(s string) string { return phrase.ShortenMiddle(paragraph(s), maxLine) }

func paragraph(s string) string { return strings.Join(strings.Fields(s), " ") }

func yes(s string) bool {
	switch strings.ToLower(s) {
	case "1", "yes", "true", "on":
		return true
	}
	return false
}

// span parses a duration as agents write it: 20, 20s, 500ms, 2min. It returns 0 for anything else.
func span(s string) time.Duration {
	s = strings.ToLower(strings.TrimSpace(s))
	number := strings.TrimRight(s, "abcdefghijklmnopqrstuvwxyz ")
	n, err := strconv.ParseInt(number, 10, 32)
	if err != nil || n < 0 {
		return 0
	}
	units := map[string]time.Duration{"": time.Second, "s": time.Second, "sec": time.Second, "ms": time.Millisecond, "msec": time.Millisecond,
		"us": time.Microsecond, "m": time.Minute, "min": time.Minute, "h": time.Hour, "hr": time.Hour}
	return time.Duration(n) * units[strings.TrimSpace(s[len(number):])]
}

// Has reports whether the agent offers an action.
func (m *Meta) Has(action string) bool {
	return slices.ContainsFunc(m.Actions, func(a Action) bool { return a.Name == action })
}

// Timeout returns the longest timeout that the agent advises for an action, preferring entries of the given depth.
func (m *Meta) Timeout(action string, depth int) time.Duration {
	var longest, of time.Duration
	for _, a := range m.Actions {
		if a.Name != action {
			continue
		}
		longest = max(longest, a.Timeout)
		if a.Depth == depth {
			of = max(of, a.Timeout)
		}
	}
	if of > 0 {
		return of
	}
	return longest
}

// Check validates the parameters that an application gives the agent. It reports unknown and missing parameters, and
// values of the wrong type.
func (m *Meta) Check(params map[string]string) error {
	var errs []error
	var known []string
	for _, p := range m.Parameters {
		known = append(known, p.Name)
		v, given := params[p.Name]
		switch {
		case !given && p.Required && p.Default == "":
			errs = append(errs, fmt.Errorf("the parameter %s is missing (%s)", p.Name, cmp.Or(p.Short, "the agent does not describe it")))
		case !given || v == "":
		case p.Type == "boolean" && !isBoolean(v):
			errs = append(errs, fmt.Errorf("the parameter %s is %q; use yes or no", p.Name, v))
		case p.Type == "integer" && !isInteger(v):
			errs = append(errs, fmt.Errorf("the parameter %s is %q; use a whole number", p.Name, v))
		}
	}
	for _, k := range slices.Sorted(maps.Keys(params)) {
		// Pacemaker's own meta attributes reach agents under this name; some documented settings are among them.
		if !slices.Contains(known, k) && !strings.HasPrefix(k, "CRM_meta_") {
			errs = append(errs, fmt.Errorf("the agent has no parameter %s%s; it has %s", k, cluster.DidYouMean(k, known), strings.Join(known, ", ")))
		}
	}
	return errors.Join(errs...)
}

func isBoolean(v string) bool {
	switch strings.ToLower(v) {
	case "1", "0", "yes", "no", "true", "false", "on", "off", "ja", "nein":
		return true
	}
	return false
}

func isInteger(v string) bool {
	_, err := strconv.ParseInt(strings.TrimSpace(v), 10, 64)
	return err == nil
}

// unpromoted are the promotable agents that, by their own documentation, also run one plain instance, and the parameters that
// would make them need a promotion.
var unpromoted = map[string][]string{
	"pgsql":       {"rep_mode"},
	"mysql":       {"replication_user", "replication_passwd"},
	"db2":         nil,
	"SAPInstance": nil,
}

// refusePromotable returns an error for an agent that needs promotion, and nil otherwise. Holdfast runs one instance of
// an application at a time and never promotes it, so a promotable agent would start in its unpromoted role and stay
// there.
func refusePromotable(name cluster.AgentName, m *Meta, params map[string]string) error {
	if !m.Has("promote") {
		return nil
	}
	const then = "; " + cluster.InsteadOfPromotion
	if name.String() == cluster.AgentPgsqlms || name.String() == cluster.AgentPgsql && slices.Contains([]string{"sync", "async"}, params["rep_mode"]) {
		return fmt.Errorf("%s is a promotable agent here; set PROMOTABLE=true to run it with standbys", name)
	}
	hot, plain := unpromoted[name.Type]
	if name.Class != cluster.AgentOCF || name.Provider != "heartbeat" || !plain {
		return fmt.Errorf("%s is a promotable agent. Its instances start in a lesser role until one of them is promoted, but Holdfast does not promote instances%s", name, then)
	}
	for _, k := range hot {
		if v := params[k]; v != "" && v != "none" {
			return fmt.Errorf("with %s=%s, %s is a promotable agent. Its instances start in a lesser role until one of them is promoted, but "+
				"Holdfast does not promote instances; remove %s%s", k, shown(k, v), name, k, then)
		}
	}
	return nil
}

func shown(k, v string) string {
	if cluster.Secret(k) {
		return "***"
	}
	return v
}
