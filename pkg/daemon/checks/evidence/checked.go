package evidence

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A condition's command usually names the service that it checks: killall -0 haproxy, systemctl is-active nginx,
// check_haproxy.sh. That service is compared like the process of a condition. The command's verdict is not affected.

const maxWords = 32

var (
	wholeWords = regexp.MustCompile(`[A-Za-z][\w-]+`)
	wordParts  = regexp.MustCompile(`[A-Za-z][A-Za-z0-9]+`)
	// runsChecks matches programs that a check uses, and that may also run an unrelated server.
	runsChecks = regexp.MustCompile(`^((python|perl|ruby|php|node|java)\d*|nc|ncat|socat|ssh|busybox|systemd)$`)
)

// standing returns the application that processes of these names make up on every node.
func (e *Evidence) standing(names []string) drift.Application {
	return drift.Application{Name: strings.Join(names, ","), Everywhere: true, Standing: names, Processes: func() []int {
		pids, _ := e.needs.Census.PIDs(names, time.Now().Add(-time.Second)) // the condition itself reports an error
		return pids
	}}
}

// namedByCommands returns the programs that the commands of a group's conditions name, that listen at its service
// addresses, and that are not among the known applications yet.
func (s *sight) namedByCommands(d *cluster.Definition, g *cluster.ResourceGroup, known []drift.Application) (found []drift.Application) {
	words := checkedWords(d, g)
	if len(words) == 0 || s.needs.Census == nil || s.needs.Processes == nil {
		return nil
	}
	var taken []int
	for i := range known {
		if known[i].Processes != nil {
			taken = append(taken, known[i].Processes()...)
		}
	}
	addresses := serviceAddresses(d, g, s.Name())
	all, _ := s.listeners() // the look at the ports reports an error
	for _, word := range words {
		a := s.standing([]string{word})
		pids := a.Processes()
		if len(pids) == 0 || slices.ContainsFunc(pids, func(pid int) bool { return slices.Contains(taken, pid) }) {
			continue
		}
		sockets := see(s, drift.Inspect, pids).Sockets
		if slices.ContainsFunc(all, func(l listener) bool { return sockets[l.Inode] != nil && slices.ContainsFunc(addresses, l.Serves) }) {
			a.Inferred = true
			found, taken = append(found, a), append(taken, pids...)
		}
	}
	return found
}

// checkedWords lists the words in the commands of a group's conditions that could be the name of a service.
func checkedWords(d *cluster.Definition, g *cluster.ResourceGroup) (words []string) {
	for _, name := range g.Conditions {
		c := d.Condition(name)
		if c == nil || c.Script == "" {
			continue
		}
		for _, text := range append([]string{filepath.Base(c.Script)}, c.Args...) {
			for _, word := range slices.Concat(wholeWords.FindAllString(text, maxWords), wordParts.FindAllString(text, maxWords)) {
				if len(words) < maxWords && !runsChecks.MatchString(word) && !slices.Contains(words, word) {
					words = append(words, word)
				}
			}
		}
	}
	return words
}
