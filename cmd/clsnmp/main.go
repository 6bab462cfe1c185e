// Command clsnmp lets this machine's SNMP agent answer queries about the cluster, using PowerHA's object identifiers.
//
// It is a small, separate process that runs as an unprivileged user. It reads the status from the local daemon on
// demand, and changes nothing.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/agentx"
	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/smux"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

const usage = `clsnmp [--agentx PATH] [--socket PATH]
clsnmp --smux ADDRESS:PORT --password-file FILE [--socket PATH]
clsnmp --version
  --agentx         the socket of snmpd for AgentX (default on Linux: /var/agentx/master)
  --smux           the address of snmpd for SMUX on this machine (default on AIX: 127.0.0.1:199)
  --password-file  a file with the password for SMUX, which other users cannot read
  --socket         the socket of the Holdfast daemon (default: $HOLDFAST_SOCKET, or the usual path)`

var version string // set by make

// options holds the command-line options.
type options struct {
	agentx, smux, passwordFile, socket string
}

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(args []string, stdout, stderr io.Writer) int {
	if buildinfo.Asked(args) {
		fmt.Fprintln(stdout, "clsnmp", buildinfo.Version(version))
		return 0
	}
	o, err := parse(args, runtime.GOOS)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(stdout, usage)
		return 0
	}
	if err != nil {
		fmt.Fprintf(stderr, "clsnmp: %v\n%s\n", err, usage)
		return 2
	}
	ctx, stop := interrupt.Context()
	defer stop()
	o.serve(ctx, func(format string, args ...any) { fmt.Fprintf(stderr, "clsnmp: "+format+"\n", args...) })
	return 0
}

// serve works until the context ends.
func (o options) serve(ctx context.Context, say func(format string, args ...any)) {
	c := client.New(o.socket)
	defer c.Close()
	s := &source{ask: c.Status, say: say}
	keep(ctx, o.connect(ctx, func() mib.Tree { return s.look(ctx) }), say)
}

func parse(args []string, system string) (options, error) {
	var o options
	f := flag.NewFlagSet("clsnmp", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&o.agentx, "agentx", "", "")
	f.StringVar(&o.smux, "smux", "", "")
	f.StringVar(&o.passwordFile, "password-file", "", "")
	f.StringVar(&o.socket, "socket", client.Socket(), "")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if o.agentx == "" && o.smux == "" {
		if system == "aix" {
			o.smux = "127.0.0.1:199"
		} else {
			o.agentx = "/var/agentx/master"
		}
	}
	switch {
	case f.NArg() > 0:
		return o, fmt.Errorf("unexpected word %q", f.Arg(0))
	case o.agentx != "" && o.smux != "":
		return o, errors.New("--agentx and --smux cannot be used together")
	case o.agentx != "" && o.passwordFile != "":
		return o, errors.New("--password-file needs --smux: AgentX has no password")
	case o.smux != "" && o.passwordFile == "":
		return o, errors.New("--smux needs --password-file")
	}
	if o.smux != "" { // the password would cross the network in clear text
		if a, err := netip.ParseAddrPort(o.smux); err != nil || !a.Addr().IsLoopback() {
			return o, fmt.Errorf("--smux %s: use an address of this machine itself, for example 127.0.0.1:199", o.smux)
		}
	}
	return o, nil
}

// connect returns a function that serves the tree until the connection to snmpd ends.
func (o options) connect(ctx context.Context, look func() mib.Tree) func(attached func()) error {
	return func(attached func()) error {
		network, address, hint := "unix", o.agentx, "Check that snmpd runs, that snmpd.conf has the line \"master agentx\", and that this user may open the socket and its directory"
		serve := func(c net.Conn) error { return agentx.Serve(c, look, attached) }
		if o.smux != "" {
			password, err := readPassword(o.passwordFile)
			if err != nil {
				return err
			}
			network, address, hint = "tcp", o.smux, "Check that snmpd runs and accepts SMUX"
			serve = func(c net.Conn) error { return smux.Serve(c, password, look, attached) }
		}
		var d net.Dialer
		conn, err := d.DialContext(ctx, network, address)
		if err != nil {
			return fmt.Errorf("cannot reach snmpd: %w. %s", err, hint)
		}
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		if err := serve(conn); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("the connection to snmpd at %s ended: %w", address, err)
		}
		return fmt.Errorf("snmpd closed the connection at %s", address)
	}
}

// readPassword reads the first line of a file that must be secret.
func readPassword(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if info.Mode().Perm()&0o007 != 0 {
		return "", fmt.Errorf("other users can read the password in %s: chmod o= %s", path, path)
	}
	text, err := io.ReadAll(io.LimitReader(f, 1024))
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	if line = strings.TrimSpace(line); line == "" || len(line) > 255 {
		return "", fmt.Errorf("the first line of %s must be the password, with 1 to 255 characters", path)
	}
	return line, nil
}
