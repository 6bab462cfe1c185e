// Package hmc is a fake of the Hardware Management Console of Power servers, for tests that have no HMC. It is an ssh
// server that answers the commands that fence agents use to query partitions and switch them.
//
// Its output follows IBM's pages on lssyscfg and chsysstate, and the help text for a partition's state in the HMC's own
// panels. It has never been compared with a real console. As on a real one, typed commands are echoed, lines end with
// CR LF, partition states contain spaces, and a partition takes a moment to go down.
package hmc

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
)

// The states of a partition, as lssyscfg prints them.
const (
	Running          = "Running"
	Starting         = "Starting"
	ShuttingDown     = "Shutting Down"
	OpenFirmware     = "Open Firmware"
	NotActivated     = "Not Activated"
	Error            = "Error"         // it is running, but needs attention
	NotAvailable     = "Not Available" // the console has lost the managed system; the partition may be running
	MigratingRunning = "Migrating - Running"
)

// The states of a managed system.
const (
	Operating    = "Operating"
	PowerOff     = "Power Off"
	NoConnection = "No Connection" // also after a total power loss, which silences the service processor too
)

// A Console is the HMC of one managed system. Its fields may be set before Serve.
type Console struct {
	System         string // the managed system's name
	User, Password string // of its only user, who may also use the key from NewKey
	// Switch, if not nil, is called with a partition's name when it is switched. The console reports any error as its
	// own.
	Switch func(partition string, on bool) error
	// Delay is how long a partition takes to go down.
	Delay time.Duration

	mu         sync.Mutex
	partitions map[string]string
	server     string // the managed system's state; Operating if empty
	commands   []string
	conns      map[net.Conn]bool
	closed     bool
	work       sync.WaitGroup
	listener   net.Listener
	host       ssh.Signer
	key        []byte // the user's key
}

// Set sets a partition's state, creating the partition if necessary.
func (c *Console) Set(partition, state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.partitions == nil {
		c.partitions = map[string]string{}
	}
	c.partitions[partition] = state
}

// SetServer sets the managed system's state. Unless that is Operating, its partitions are not available.
func (c *Console) SetServer(state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.server = state
	for name := range c.partitions {
		if state != Operating {
			c.partitions[name] = NotAvailable
		}
	}
}

// State returns a partition's state, or "" if there is no such partition.
func (c *Console) State(partition string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.partitions[partition]
}

// Commands returns the commands that were typed, in order.
func (c *Console) Commands() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]string(nil), c.commands...)
}

// Listen starts serving on an address, such as 127.0.0.1:0, with a new host key.
func (c *Console) Listen(address string) error {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	if c.host, err = ssh.NewSignerFromKey(key); err != nil {
		return err
	}
	if c.listener, err = net.Listen("tcp", address); err != nil {
		return err
	}
	c.conns = map[net.Conn]bool{}
	c.work.Go(c.accept)
	return nil
}

// NewKey authorises a new key for the user, and writes it to a file for ssh. Call it before Listen.
func (c *Console) NewKey(path string) error {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		return err
	}
	block, err := ssh.MarshalPrivateKey(private, "")
	if err != nil {
		return err
	}
	c.key = key.Marshal()
	return os.WriteFile(path, pem.EncodeToMemory(block), 0o600)
}

// Port returns the port that the console listens on.
func (c *Console) Port() string {
	_, port, _ := net.SplitHostPort(c.listener.Addr().String())
	return port
}

// KnownHosts writes a file for ssh's UserKnownHostsFile, with the console's key under the given host name.
func (c *Console) KnownHosts(path, host string) error {
	line := fmt.Sprintf("[%s]:%s %s", host, c.Port(), ssh.MarshalAuthorizedKey(c.host.PublicKey()))
	return os.WriteFile(path, []byte(line), 0o600)
}

// Close closes all connections.
func (c *Console) Close() {
	c.listener.Close()
	c.mu.Lock()
	c.closed = true
	for conn := range c.conns {
		conn.Close()
	}
	c.mu.Unlock()
	c.work.Wait()
}

func (c *Console) accept() {
	for {
		conn, err := c.listener.Accept()
		if err != nil {
			return
		}
		c.mu.Lock()
		if c.closed {
			conn.Close()
		} else {
			c.conns[conn] = true
			c.work.Go(func() { c.serve(conn) })
		}
		c.mu.Unlock()
	}
}

var errRefused = errors.New("permission denied")

func (c *Console) serve(conn net.Conn) {
	defer func() {
		conn.Close()
		c.mu.Lock()
		delete(c.conns, conn)
		c.mu.Unlock()
	}()
	config := &ssh.ServerConfig{
		PasswordCallback: func(m ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
			if m.User() != c.User || c.Password == "" || string(password) != c.Password {
				return nil, errRefused
			}
			return nil, nil
		},
		PublicKeyCallback: func(m ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
			if m.User() != c.User || len(c.key) == 0 || !bytes.Equal(key.Marshal(), c.key) {
				return nil, errRefused
			}
			return nil, nil
		},
	}
	config.AddHostKey(c.host)
	s, channels, requests, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	defer s.Close()
	c.work.Go(func() { ssh.DiscardRequests(requests) })
	for n := range channels {
		if n.ChannelType() != "session" {
			_ = n.Reject(ssh.UnknownChannelType, "a session only")
			continue
		}
		ch, reqs, err := n.Accept()
		if err != nil {
			return
		}
		c.session(ch, reqs)
	}
}

// session serves one session: a command, or a shell on a terminal.
func (c *Console) session(ch ssh.Channel, requests <-chan *ssh.Request) {
	defer ch.Close()
	for r := range requests {
		switch r.Type {
		case "pty-req", "env":
			_ = r.Reply(r.Type == "pty-req", nil)
		case "exec":
			var p struct{ Command string }
			if err := ssh.Unmarshal(r.Payload, &p); err != nil {
				_ = r.Reply(false, nil)
				return
			}
			_ = r.Reply(true, nil)
			out, status := c.run(p.Command)
			_, _ = ch.Write([]byte(out))
			c.exit(ch, status)
			return
		case "shell":
			_ = r.Reply(true, nil)
			c.work.Go(func() { ssh.DiscardRequests(requests) })
			c.shell(ch)
			c.exit(ch, 0)
			return
		default:
			_ = r.Reply(false, nil)
		}
	}
}

func (c *Console) exit(ch ssh.Channel, status int) {
	_, _ = ch.SendRequest("exit-status", false, ssh.Marshal(struct{ Status uint32 }{uint32(status)}))
}

// shell reads lines from a terminal, and echoes what it reads.
func (c *Console) shell(ch ssh.Channel) {
	say := func(s string) bool {
		_, err := ch.Write([]byte(strings.ReplaceAll(s, "\n", "\r\n")))
		return err == nil
	}
	prompt := c.User + "@hmc1:~> "
	if !say("Last login: Mon Jun 26 13:31:27 2017 from 10.1.1.1\n" + prompt) {
		return
	}
	var line []byte
	one := make([]byte, 1)
	for {
		if n, err := ch.Read(one); err != nil || n == 0 {
			return
		}
		switch b := one[0]; b {
		case '\r', '\n':
			text := strings.TrimSpace(string(line))
			line = line[:0]
			if !say("\n") || text == "exit" || text == "quit" {
				return
			}
			out := ""
			if text != "" {
				out, _ = c.run(text)
			}
			if !say(out + prompt) {
				return
			}
		default:
			line = append(line, b)
			if !say(string(b)) || len(line) > 4096 {
				return
			}
		}
	}
}
