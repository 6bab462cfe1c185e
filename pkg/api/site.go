package api

import "slices"

// A Site is a room that can be lost as a whole.
type Site struct {
	Name  string   `json:"name"`
	State string   `json:"state"` // UP while one of its nodes answers, DOWN when all are dead, else UNKNOWN
	Nodes []string `json:"nodes"` // with the witnesses
	// CutFrom lists, for each of its nodes, the members to which it has no direct connection.
	CutFrom map[string][]string `json:"cut_from,omitempty"`
	// Loss says what would happen if the site were lost now. It is nil if the site is down, or if the state is not known.
	Loss *SiteLoss `json:"loss,omitempty"`
}

// A SiteLoss says whether the services would survive the loss of a site.
type SiteLoss struct {
	Survived Certainty `json:"survived"` // the worst of the answers
	// Seconds is how long the proof of the deaths takes at most, if time alone gives it.
	Seconds float64      `json:"seconds,omitempty"`
	Answers []SiteAnswer `json:"answers"`
	// Groups are those that would not stay where they run. Node is the node that they would lose.
	Groups []Loss `json:"groups,omitempty"`
}

// A Certainty answers a question with yes or no, if it can.
type Certainty string

// The certainties, the best first.
const (
	Yes       Certainty = "yes"
	OnCommand Certainty = "on-command" // yes, once an operator has given a command
	Uncertain Certainty = "unknown"
	No        Certainty = "no"
)

// WorseThan reports whether this is less good than the other.
func (c Certainty) WorseThan(other Certainty) bool {
	order := []Certainty{Yes, OnCommand, Uncertain, No}
	return slices.Index(order, c) > slices.Index(order, other)
}

// A SiteQuestion is one thing that a takeover in another site needs.
type SiteQuestion string

// The questions.
const (
	MajorityLeft  SiteQuestion = "majority"
	DeathsProven  SiteQuestion = "proof"
	CopyLeft      SiteQuestion = "data"
	GroupsRestart SiteQuestion = "takeover"
)

// A SiteAnswer answers one question.
type SiteAnswer struct {
	Question SiteQuestion `json:"question"`
	Is       Certainty    `json:"is"`
	Sentence string       `json:"sentence"`
	Advice   string       `json:"advice,omitempty"`
	Command  string       `json:"command,omitempty"`
	// Severity is that of the problem that clmgr check shows. It is empty for a yes, and if another problem is the cause.
	Severity Severity `json:"severity,omitempty"`
}

// Line returns the answer on one line, with its remedy.
func (a *SiteAnswer) Line() string {
	line := string(a.Is) + ": " + a.Sentence
	if a.Command != "" {
		line += ". " + a.Advice + ": " + a.Command
	}
	return line
}

// Answer returns the answer to a question, or nil.
func (l *SiteLoss) Answer(q SiteQuestion) *SiteAnswer {
	for i := 0; l != nil && i < len(l.Answers); i++ {
		if l.Answers[i].Question == q {
			return &l.Answers[i]
		}
	}
	return nil
}

// Sentence says in a few words what the loss would do, with the reason if it is not survived.
func (l *SiteLoss) Sentence() string {
	at := slices.IndexFunc(l.Answers, func(a SiteAnswer) bool { return a.Is == l.Survived })
	switch {
	case at < 0:
		return "not known"
	case l.Survived == No:
		return "NOT survived: " + l.Answers[at].Sentence
	case l.Survived == Uncertain:
		return "not known: " + l.Answers[at].Sentence
	case l.Survived == OnCommand:
		return l.Answers[at].Sentence
	case len(l.Groups) == 0:
		return "survived; no group moves"
	}
	return "survived; " + l.Answer(GroupsRestart).Sentence
}

// Site returns the named site, or nil if there is none.
func (s *Status) Site(name string) *Site {
	for i := range s.Sites {
		if s.Sites[i].Name == name {
			return &s.Sites[i]
		}
	}
	return nil
}

// SiteOf returns the site of a node, or "" if it is in none that is defined.
func (s *Status) SiteOf(node string) string {
	if n := s.Node(node); n != nil && s.Site(n.Site) != nil {
		return n.Site
	}
	return ""
}
