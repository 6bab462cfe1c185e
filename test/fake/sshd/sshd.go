// Package sshd is a small SSH server for backup tests. It serves this machine's files to one user over SFTP, and runs
// that user's commands.
package sshd

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// A Server listens on a port of 127.0.0.1.
type Server struct {
	Addr   string // host and port
	Config string // a file for ssh -F, with the user's key and the server as the only known host

	listener net.Listener
	config   *ssh.ServerConfig
	work     sync.WaitGroup
	mu       sync.Mutex
	conns    map[net.Conn]bool
}

// Start starts a server that admits any client that uses its Config. It writes keys into dir.
func Start(dir string) (*Server, error) {
	_, hostKey, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	_, userKey, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	host, err := ssh.NewSignerFromKey(hostKey)
	if err != nil {
		return nil, err
	}
	user, err := ssh.NewSignerFromKey(userKey)
	if err != nil {
		return nil, err
	}
	block, err := ssh.MarshalPrivateKey(userKey, "")
	if err != nil {
		return nil, err
	}
	s := &Server{conns: map[net.Conn]bool{}, config: &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if !bytes.Equal(key.Marshal(), user.PublicKey().Marshal()) {
			return nil, errors.New("unknown key")
		}
		return &ssh.Permissions{}, nil
	}}}
	s.config.AddHostKey(host)
	if s.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	s.Addr = s.listener.Addr().String()
	s.Config = filepath.Join(dir, "config")
	known, key := filepath.Join(dir, "known_hosts"), filepath.Join(dir, "key")
	err = errors.Join(
		os.WriteFile(known, append([]byte("store "), ssh.MarshalAuthorizedKey(host.PublicKey())...), 0o600),
		os.WriteFile(key, pem.EncodeToMemory(block), 0o600),
		os.WriteFile(s.Config, fmt.Appendf(nil, "HostKeyAlias store\nUserKnownHostsFile %s\nGlobalKnownHostsFile /dev/null\nIdentityFile %s\nIdentitiesOnly yes\nStrictHostKeyChecking yes\n", known, key), 0o600),
	)
	if err != nil {
		s.listener.Close()
		return nil, err
	}
	s.work.Go(s.accept)
	return s, nil
}

// Close stops the server and closes all connections.
func (s *Server) Close() {
	s.listener.Close()
	s.Cut()
	s.work.Wait()
}

// Cut drops all connections, as a network failure would.
func (s *Server) Cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.Close()
	}
}

func (s *Server) accept() {
	for {
		c, err := s.listener.Accept()
		if err != nil {
			return
		}
		s.mu.Lock()
		s.conns[c] = true
		s.mu.Unlock()
		s.work.Go(func() {
			s.serve(c)
			c.Close()
			s.mu.Lock()
			delete(s.conns, c)
			s.mu.Unlock()
		})
	}
}

func (s *Server) serve(c net.Conn) {
	_, channels, requests, err := ssh.NewServerConn(c, s.config)
	if err != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	for n := range channels {
		if n.ChannelType() != "session" {
			n.Reject(ssh.UnknownChannelType, "only sessions") //nolint:errcheck // the client is gone
			continue
		}
		channel, requests, err := n.Accept()
		if err != nil {
			return
		}
		command := ""
		for r := range requests {
			if r.Type == "exec" && len(r.Payload) > 4 {
				command = string(r.Payload[4:]) // skip the length prefix
				r.Reply(true, nil)              //nolint:errcheck // the client is gone
				go ssh.DiscardRequests(requests)
				break
			}
			ok := r.Type == "subsystem" && bytes.HasSuffix(r.Payload, []byte("sftp"))
			if r.WantReply {
				r.Reply(ok, nil) //nolint:errcheck // the client is gone
			}
			if ok {
				go ssh.DiscardRequests(requests)
				break
			}
		}
		if command != "" {
			execute(channel, command)
			continue
		}
		server, err := sftp.NewServer(channel)
		if err == nil {
			err = server.Serve()
		}
		status := []byte{0, 0, 0, 0}
		if err != nil && !errors.Is(err, io.EOF) {
			status[3] = 1
		}
		channel.SendRequest("exit-status", false, status) //nolint:errcheck // the client is gone
		channel.Close()
	}
}

// execute runs a command through the user's shell and then sends its exit status, as sshd does.
func execute(channel ssh.Channel, command string) {
	shell := exec.Command("/bin/sh", "-c", command)
	shell.Stdout, shell.Stderr = channel, channel.Stderr()
	status := 0
	if err := shell.Run(); err != nil {
		status = max(shell.ProcessState.ExitCode(), 1)
	}
	channel.SendRequest("exit-status", false, []byte{0, 0, 0, byte(status)}) //nolint:errcheck // the client is gone
	channel.Close()
}
