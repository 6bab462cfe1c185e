package outpost

import (
	"cmp"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A Peer is a machine that may use the outpost. Every peer may verify and query.
type Peer struct {
	Name   string `json:"-"`
	Joined bool   `json:"-"`

	Clients     []string `json:"clients"`     // names and host names of the machines that it may work on
	Directories []string `json:"directories"` // it may use files and resources below these
	Resources   bool     `json:"resources"`   // it may also add, modify and delete resources there

	Token   string    `json:"token"` // the digest of its secret
	Expires time.Time `json:"expires"`
}

func (d Dir) peerFile(name string) string { return d.path("peers", name+".json") }

// Invite adds a peer and returns its token. address is the address at which the peer reaches the outpost.
func (d Dir) Invite(p Peer, address string, now time.Time) (string, error) {
	host, port, _ := net.SplitHostPort(address)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 ||
		!plainName.MatchString(host) && net.ParseIP(host) == nil {
		return "", bad("ADDRESS=%s must be a host and a port, for example nim:%s", address, DefaultPort)
	}
	if err := p.check(); err != nil {
		return "", err
	}
	if _, err := os.Stat(d.peerFile(p.Name)); err == nil {
		return "", bad("%s is a peer already. For a new token, first run clmgr delete nim_peer %[1]s", p.Name)
	}
	k, err := d.ownKey()
	if err != nil {
		return "", err
	}
	t := token{address: address, peer: p.Name, secret: rand.Text()}
	if _, t.pin, err = k.config(); err != nil {
		return "", fmt.Errorf("%s: %w", d.path("key"), err)
	}
	p.Token, p.Expires = digest([]byte(t.secret)), now.Add(TokenLife)
	return t.text(), d.Save(p)
}

func (p *Peer) check() error {
	return cmp.Or(names(p.Name), names(p.Clients...), paths(p.Directories...))
}

// Save changes a peer's permissions, starting with its next request.
func (d Dir) Save(p Peer) error {
	if err := p.check(); err != nil {
		return err
	}
	return durable.Save(d.peerFile(p.Name), fileFormat, &p)
}

// Peer looks up a peer by name.
func (d Dir) Peer(name string) (Peer, error) {
	p := Peer{Name: name}
	if err := names(name); err != nil {
		return p, err
	}
	_, err := durable.Load(d.peerFile(name), fileFormat, &p)
	if errors.Is(err, fs.ErrNotExist) {
		return p, noPeer(name)
	}
	p.Joined = d.pin(p) != ""
	return p, cmp.Or(err, p.check())
}

func noPeer(name string) error {
	return &failure{kindNotFound, "the outpost has no peer called " + name + ". clmgr query nim_peer shows them"}
}

// pin returns the pin of a peer's key, or "" if the peer has not joined.
func (d Dir) pin(p Peer) string {
	pin, _ := os.ReadFile(d.path("joined", p.Token))
	return string(pin)
}

// Peers lists all peers.
func (d Dir) Peers() ([]Peer, error) {
	files, err := os.ReadDir(d.path("peers"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var out []Peer
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), ".json"); ok {
			p, err := d.Peer(name)
			if err != nil {
				return nil, err
			}
			out = append(out, p)
		}
	}
	return out, nil
}

// Remove revokes a peer's access, starting with its next request. Its token stays marked as used.
func (d Dir) Remove(name string) error {
	if err := names(name); err != nil {
		return err
	}
	err := os.Remove(d.peerFile(name))
	if errors.Is(err, fs.ErrNotExist) {
		return noPeer(name)
	}
	return cmp.Or(err, durable.SyncDir(d.path("peers")))
}

// admit finds the peer that has this key. A request with a valid token registers the key for the token's peer.
func (d Dir) admit(q *request, pin string, now time.Time) (Peer, error) {
	p, err := d.Peer(q.Peer)
	switch {
	case err != nil:
	case q.Secret == "":
		if d.pin(p) != pin {
			err = errors.New("it does not have the peer's key")
		}
	case subtle.ConstantTimeCompare([]byte(digest([]byte(q.Secret))), []byte(p.Token)) != 1:
		err = errors.New("its token is wrong")
	case now.After(p.Expires):
		err = errors.New("its token has expired")
	default:
		if err = writeOnce(d.path("joined", p.Token), []byte(pin)); errors.Is(err, fs.ErrExist) {
			err = errors.New("its token was used already")
		}
	}
	return p, err
}
