package outpost

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// ErrNoLink means that this machine is not a peer, or that this user cannot read its key.
var ErrNoLink = errors.New("this machine has not joined an outpost, or you are not root")

const linkFile = "link.json"

// A Link holds the settings that a peer needs to reach its outpost.
type Link struct {
	Address string `json:"address"`
	Pin     string `json:"pin"`
	Peer    string `json:"peer"`
	Key     []byte `json:"key"`
}

// Join makes this machine a peer, with a new key. An earlier link is replaced only if that succeeds.
func (d Dir) Join(ctx context.Context, text string) (*Link, error) {
	t, err := parseToken(text)
	if err == nil {
		err = d.prepare() // before the token is spent
	}
	if err != nil {
		return nil, err
	}
	l := &Link{Address: t.address, Pin: t.pin, Peer: t.peer, Key: newKey()}
	if _, err := l.send(ctx, request{Secret: t.secret, Operation: "hello"}, nil); err != nil {
		return nil, err
	}
	return l, durable.Save(d.path(linkFile), fileFormat, l)
}

// Link returns the link that Join created.
func (d Dir) Link() (*Link, error) {
	var l Link
	_, err := durable.Load(d.path(linkFile), fileFormat, &l)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return nil, ErrNoLink
	case err != nil:
		return nil, fmt.Errorf("%w. Join again with clmgr join nim_outpost", err)
	}
	return &l, nil
}

// Leave deletes this machine's key.
func (d Dir) Leave() error {
	err := os.Remove(d.path(linkFile))
	if errors.Is(err, fs.ErrNotExist) {
		return ErrNoLink
	}
	return err
}

var errOtherKey = errors.New("it does not have the outpost's key")

func (l *Link) dial(ctx context.Context) (net.Conn, error) {
	config, _, err := key(l.Key).config()
	if err != nil {
		return nil, fmt.Errorf("%w. Join again with clmgr join nim_outpost", err)
	}
	config.InsecureSkipVerify = true // there is no CA: the pin is checked instead
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if pinOf(s) != l.Pin {
			return errOtherKey
		}
		return nil
	}
	d := tls.Dialer{NetDialer: &net.Dialer{Timeout: talkLimit}, Config: config}
	c, err := d.DialContext(ctx, "tcp", l.Address)
	switch {
	case errors.Is(err, errOtherKey):
		return nil, fmt.Errorf("nothing was sent to %s, because %w. If the NIM master was installed anew, "+
			"join again with a new token", l.Address, err)
	case err != nil:
		return nil, fmt.Errorf("the outpost at %s does not answer: %w. On the NIM master, run "+
			"clmgr start nim_outpost, and open its port in the firewall", l.Address, err)
	}
	return c, nil
}

// send sends a request once and never retries, because the first attempt may have been carried out.
func (l *Link) send(ctx context.Context, q request, tell func(string)) ([]byte, error) {
	c, err := l.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	q.Peer = l.Peer
	err = json.NewEncoder(c).Encode(q)
	for d := json.NewDecoder(io.LimitReader(c, maxAnswers)); err == nil; {
		var a answer
		switch err = d.Decode(&a); {
		case err != nil:
		case a.Failure != nil:
			return nil, a.Failure
		case a.Progress == "":
			return a.Result, nil
		case tell != nil:
			tell(a.Progress)
		}
	}
	return nil, fmt.Errorf("no result has come from the outpost at %s: %w. It may still be working; "+
		"clmgr query nim_client and clmgr query nim_resource show how far it is", l.Address, cmp.Or(ctx.Err(), err))
}
