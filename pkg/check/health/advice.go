package health

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// This file reads an advised command as the request that it makes, so that the gate can be asked about it. Advice
// travels as a command line, because the log stores it so.

var operations = map[string]api.Op{
	"online cluster": api.OpStart, "online node": api.OpStart, "clear node": api.OpClear, "confirm node_down": api.OpConfirmDown,
	"online resource_group": api.OpOnline, "offline resource_group": api.OpOffline, "move resource_group": api.OpMove,
	"clear resource_group": api.OpClear, "resume resource_group": api.OpResume, "manage resource_group": api.OpManage,
	"restart resource_group": api.OpRestart, "restart application_controller": api.OpRestart,
	"unset priority": api.OpUnsetPriority, "confirm data_loss": api.OpConfirmLoss, "discard copy": api.OpDiscardCopy,
	"confirm new_data": api.OpConfirmData,
}

// placeholders stand where the reader must choose a name.
var placeholders = []string{"", "...", "NAME", "NODE", "GROUP"}

// AdvisedRequest returns what a command asks of the gate. It reports false for any other command, such as a query or a change
// of the definition. Only the definition knows the group of an application, so that is left out.
func AdvisedRequest(command string) (r api.Request, ok bool) {
	words := strings.Fields(command)
	if len(words) < 3 || words[0] != "clmgr" {
		return r, false
	}
	class := words[2]
	if r.Op, ok = operations[words[1]+" "+class]; !ok || class == "cluster" {
		return r, ok && len(words) == 3
	}
	if len(words) < 4 || slices.Contains(placeholders, words[3]) {
		return r, false
	}
	switch names := strings.Split(words[3], ","); {
	case r.Op == api.OpStart:
		r.Nodes = names
	case class == "node" || r.Op == api.OpConfirmDown:
		r.Node = words[3]
	case class == "application_controller":
		r.Applications = names
	default:
		r.Groups = names
	}
	for _, word := range words[4:] {
		switch name, value, _ := strings.Cut(word, "="); {
		case slices.Contains(placeholders, value):
			return r, false
		case name == "NODE":
			r.Node = value
		case name == "SITE":
			r.Site = value
		case word == "CHILDREN=restart":
			r.RestartChildren = true
		default:
			return r, false
		}
	}
	return r, true
}

// CommandWithin returns the first command in a text that makes a request, or "". Later ones may depend on it.
func CommandWithin(text string) string {
	words := strings.Fields(text)
	for i, word := range words {
		if word != "clmgr" {
			continue
		}
		end := min(i+4, len(words))
		if end > i+2 && strings.TrimRight(words[i+2], punctuation) == "cluster" {
			end = i + 3
		}
		for end < len(words) && strings.Contains(words[end], "=") {
			end++
		}
		command := strings.TrimRight(strings.Join(words[i:end], " "), punctuation)
		if _, ok := AdvisedRequest(command); ok {
			return command
		}
	}
	return ""
}

const punctuation = ".,;:)"
