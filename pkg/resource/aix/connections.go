package aix

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// socketsLimit caps the output read from netstat -an. 20,000 connections take 1.6 MB.
const socketsLimit = 4 << 20

// A Connection holds the two ends of an open TCP connection.
type Connection struct{ Local, Remote netip.AddrPort }

// Connections lists this node's open TCP connections. AIX documents no way to kill a connection that a process still
// has open; rmsock refuses to.
func (s *System) Connections(ctx context.Context) ([]Connection, error) {
	o := s.run(ctx, step{r: executor.Resource{Kind: "network", Name: "connections"}, op: "look", timeout: s.o.QueryTimeout, look: true, output: socketsLimit,
		command: "netstat", args: []string{"-an"}})
	if o.Err != nil {
		return nil, fmt.Errorf("list the TCP connections: %w", failed(o))
	}
	return parseSockets(o.Output)
}

// waiting lists the states in which the peer may be waiting for this node.
var waiting = []string{"ESTABLISHED", "CLOSE_WAIT", "FIN_WAIT_1"}

// parseSockets parses netstat -an: protocol, two queues, and both ends with the port after the last dot. Addresses that
// netstat has truncated cannot be parsed, and are skipped.
func parseSockets(text string) (out []Connection, err error) {
	if !strings.Contains(text, "Proto Recv-Q Send-Q") {
		return nil, errors.New("netstat shows no connections")
	}
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 6 || !strings.HasPrefix(f[0], "tcp") || !slices.Contains(waiting, f[5]) {
			continue
		}
		local, ok1 := socketEnd(f[3])
		remote, ok2 := socketEnd(f[4])
		if ok1 && ok2 {
			out = append(out, Connection{local, remote})
		}
	}
	return out, nil
}

func socketEnd(text string) (netip.AddrPort, bool) {
	host, number, _ := strings.CutLast(text, ".")
	addr, err := netip.ParseAddr(host)
	port, err2 := strconv.ParseUint(number, 10, 16)
	return netip.AddrPortFrom(addr.Unmap(), uint16(port)), err == nil && err2 == nil
}
