package session

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// BesideWitness explains a daemon without a cluster that runs beside a witness, where the usual advice to create or
// join a cluster would mislead. It returns nil if there is no witness, or if the user has asked the witness itself.
func (s *Session) BesideWitness() error {
	if s.Env.Witnesses == nil {
		return nil
	}
	sockets := s.Env.Witnesses()
	if len(sockets) == 0 || slices.Contains(sockets, filepath.Clean(cmp.Or(s.Socket, s.Env.Getenv(api.SocketEnv)))) {
		return nil
	}
	var names []string
	for _, socket := range sockets {
		names = append(names, filepath.Base(filepath.Dir(socket)))
	}
	return exit.Fail(exit.Dependency, "this machine runs the witness of %s, but its ordinary daemon answered, which belongs to no cluster. "+
		"To ask the witness, add --socket %s. A witness does not need the ordinary daemon; to stop it: systemctl disable --now holdfast holdfast-deadman",
		strings.Join(names, " and "), strings.Join(sockets, " or --socket "))
}

// noCluster is the answer when the daemon has no cluster.
func noCluster(s *Session) error { return cmp.Or(s.BesideWitness(), ErrNoCluster()) }
