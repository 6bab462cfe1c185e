// Package standin passes the calls of Pacemaker's commands by a promotable agent to a daemon of release 2439e28b. That
// daemon links clmgr under their names, and goes on running for a while when an upgrade has already replaced clmgr. Later
// daemons run no action of these agents.
//
// A call that cannot be answered kills the action. It never returns an error: pgsql retries a failed write for a day,
// and after a failed read of a score it lets the primary write alone.
package standin

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// socketVariable names the action's socket in its environment.
const socketVariable = "HOLDFAST_STANDIN"

// Sleep is the only stand-in that is not one of Pacemaker's commands. pgsql polls once a second, which would double the
// time of a switchover.
const Sleep = "sleep"

// Pacemaker lists Pacemaker's commands. Those that no supported agent calls are linked too, and kill the action, so
// that an installed Pacemaker is never reached.
var Pacemaker = []string{"attrd_updater", "crm_attribute", "crm_master", "crm_mon", "crm_node", "crm_resource", "pacemakerd",
	"cibadmin", "crm", "crm_failcount", "crm_shadow", "crm_simulate", "crm_standby", "crm_ticket", "crmadmin", "pcs", "stonith_admin"}

// A Reply is the output and exit status of a call.
type Reply struct {
	Output string `json:"output,omitempty"`
	Exit   int    `json:"exit,omitempty"`
}

// Called reports whether a program that was started under this name is a stand-in.
func Called(program string) bool {
	name := filepath.Base(program)
	return name == Sleep || slices.Contains(Pacemaker, name)
}

// Main runs a stand-in, and returns its exit status.
func Main(argv []string, stdout, stderr io.Writer) int {
	name := filepath.Base(argv[0])
	socket := os.Getenv(socketVariable)
	if socket == "" {
		fmt.Fprintf(stderr, "%s: this is Holdfast's stand-in, which only answers the agents that Holdfast runs\n", name)
		return 1
	}
	reply, err := ask(socket, append([]string{name}, argv[1:]...))
	if err != nil {
		fmt.Fprintf(stderr, "%s: Holdfast's daemon does not answer, so the action is killed: %v\n", name, err)
		_ = syscall.Kill(0, syscall.SIGKILL) // each action has its own process group
		return 1
	}
	fmt.Fprint(stdout, reply.Output)
	return reply.Exit
}

func ask(socket string, argv []string) (Reply, error) {
	var reply Reply
	var conn net.Conn
	err := withShortPath(socket, func(path string) (err error) {
		conn, err = net.Dial("unix", path)
		return err
	})
	if err != nil {
		return reply, err
	}
	defer conn.Close()
	if err := json.NewEncoder(conn).Encode(argv); err != nil {
		return reply, err
	}
	err = json.NewDecoder(conn).Decode(&reply)
	return reply, err
}

// withShortPath calls f with a name for the socket that fits into a socket address, however deep its directory is.
func withShortPath(socket string, f func(path string) error) error {
	dir, err := os.Open(filepath.Dir(socket))
	if err != nil {
		return err
	}
	defer dir.Close()
	return f(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(socket)))
}
