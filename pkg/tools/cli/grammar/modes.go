package grammar

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// A Mode is a word after -m and what it stands for.
type Mode struct {
	words []string // the first is the one that help shows
	value string
	doc   string
}

// FalloverModes lists the modes of set failover.
var FalloverModes = []Mode{
	{[]string{"next", "fnpn"}, "FNPN", "to the next node of its list"},
	{[]string{"dynamic", "fudnp", "dnp"}, "FUDNP", "to the node with the best value at that moment (see -p)"},
	{[]string{"offline", "bo", "none", "never"}, "BO", "nowhere: it goes offline"},
}

// FallbackModes lists the modes of set fallback.
var FallbackModes = []Mode{
	{[]string{"never", "nfb"}, "NFB", "it stays where it is"},
	{[]string{"higher", "fbhpn", "home"}, "FBHPN", "it returns to a node of higher priority"},
}

// StartupModes lists the modes of set startup.
var StartupModes = []Mode{
	{[]string{"home", "ohn"}, "OHN", "on its home node only"},
	{[]string{"available", "first", "ofan"}, "OFAN", "on the first available node"},
	{[]string{"distribute", "oudp"}, "OUDP", "at most one such group on a node"},
	{[]string{"all", "oaan"}, "OAAN", "on all nodes at once"},
}

// StopModes lists the modes for stopping cluster services.
var StopModes = []Mode{
	{[]string{"graceful", "offline"}, api.ManageOffline, "groups are stopped, and no other node takes them over"},
	{[]string{"takeover", "move"}, api.ManageMove, "groups move to other nodes"},
	{[]string{"forced", "unmanage"}, api.ManageUnmanage, "groups keep running, unmanaged"},
}

// Modes lists the words that help shows.
func Modes(list []Mode) []string {
	var out []string
	for _, m := range list {
		out = append(out, m.words[0])
	}
	return out
}

// ModeHelp explains modes in one text.
func ModeHelp(list []Mode) string {
	var out []string
	for _, m := range list {
		out = append(out, m.words[0]+": "+m.doc)
	}
	return strings.Join(out, "; ")
}

// ModeOf finds the value for a word after an option, in any case.
func ModeOf(option, word string, list []Mode) (string, error) {
	w := strings.ToLower(word)
	for _, m := range list {
		if slices.Contains(m.words, w) {
			return m.value, nil
		}
	}
	return "", exit.Fail(exit.Incorrect, "option -%s: %q is not one of %s%s", option, word, strings.Join(Modes(list), ", "),
		cluster.DidYouMean(w, Modes(list)))
}
