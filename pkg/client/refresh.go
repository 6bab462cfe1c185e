package client

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// An access file follows changes to the cluster's nodes, their addresses and the CA. Each answer over the network has a
// header that identifies what the cluster would write into the file now; if the file differs, the new content is
// fetched and written.
//
// The content is trusted because a node has authenticated itself. That is enough for the list of nodes, but not for the
// CA: a stolen node certificate must not be able to put another CA into the file. A CA is therefore added only if one
// already in the file has signed it (successors).

// refreshWait bounds the delay that a refresh adds to a call.
const refreshWait = 2 * time.Second

// successors extends the known CAs, transitively, with those that one of them has signed. Nodes present these
// cross-signed certificates with their own to show which CA has replaced another. A node's certificate is not a CA's
// and adds nothing.
func successors(known, shown []*x509.Certificate) []*x509.Certificate {
	for range shown {
		before := len(known)
		for _, c := range shown {
			if !c.IsCA || slices.ContainsFunc(known, c.Equal) {
				continue
			}
			if slices.ContainsFunc(known, func(k *x509.Certificate) bool { return c.CheckSignatureFrom(k) == nil }) {
				known = append(slices.Clip(known), c)
			}
		}
		if len(known) == before {
			break
		}
	}
	return known
}

func certificatesOf(text string) []*x509.Certificate {
	var out []*x509.Certificate
	for rest := []byte(text); ; {
		var b *pem.Block
		if b, rest = pem.Decode(rest); b == nil {
			return out
		}
		if c, err := x509.ParseCertificate(b.Bytes); err == nil && b.Type == "CERTIFICATE" {
			out = append(out, c)
		}
	}
}

// keeper keeps the access file up to date as calls pass through.
type keeper struct {
	next   http.RoundTripper
	dialer *dialer
	path   string
	tell   func(string) // may be nil
	asked  chan string  // capacity one: the version last requested, or the file's
}

// RoundTrip implements http.RoundTripper.
func (k *keeper) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := k.next.RoundTrip(r)
	if err != nil {
		return res, err
	}
	version := res.Header.Get(api.AccessHeader)
	select {
	case known := <-k.asked:
		if version != "" && version != known {
			if err := k.refresh(r.Context()); err != nil && k.tell != nil {
				k.tell(fmt.Sprintf("the cluster's nodes or its CA have changed, but the access file %s could not be updated: %v", k.path, err))
			}
			known = version // try only once, whatever the outcome
		}
		k.asked <- known
	default: // another call is refreshing it
	}
	return res, nil
}

// CloseIdleConnections lets Client.Close reach the connections.
func (k *keeper) CloseIdleConnections() { closeIdle(k.next) }

func closeIdle(t http.RoundTripper) { (&http.Client{Transport: t}).CloseIdleConnections() }

func (k *keeper) refresh(ctx context.Context) error {
	own, err := writable(k.path)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, refreshWait)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://holdfast"+api.PathAccess, nil)
	if err != nil {
		return err
	}
	res, err := k.next.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("read the new nodes and CA: %w", err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(res.Body, maxAccessFile))
	if err == nil && res.StatusCode != http.StatusOK {
		err = failure(res, text)
	}
	var news api.AccessNews
	if err == nil {
		err = json.Unmarshal(text, &news)
	}
	if err != nil {
		return fmt.Errorf("read the new nodes and CA: %w", err)
	}
	now, err := ReadAccess(own) // another call may have written it
	if err != nil {
		return err
	}
	if now.UUID != k.dialer.access.UUID {
		return errors.New("it now belongs to another cluster")
	}
	if now, err = now.with(&news, k.dialer.trusted()); err != nil {
		return err
	}
	return now.replace(own)
}

// news returns the file's cluster data.
func (a *Access) news() *api.AccessNews { return &api.AccessNews{CA: a.CA, Nodes: a.Nodes} }

// with returns the access updated with news.
func (a *Access) with(news *api.AccessNews, trusted []*x509.Certificate) (*Access, error) {
	b := *a
	b.CA = ""
	for _, c := range certificatesOf(news.CA) {
		// Compare keys, because a successor's cross-signed certificate differs from its own.
		if slices.ContainsFunc(trusted, func(t *x509.Certificate) bool {
			return string(t.RawSubjectPublicKeyInfo) == string(c.RawSubjectPublicKeyInfo)
		}) {
			b.CA += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
		}
	}
	b.Nodes = slices.Clone(news.Nodes)
	for i := range b.Nodes {
		n := &b.Nodes[i]
		if j := slices.IndexFunc(a.Nodes, func(o api.ClientNode) bool { return o.Name == n.Name }); j >= 0 {
			n.Certificate = max(n.Certificate, a.Nodes[j].Certificate)
		}
	}
	if _, err := b.parse(); err != nil {
		return nil, fmt.Errorf("the cluster sent data that cannot be used: %w", err)
	}
	return &b, nil
}

// writable resolves links and returns the file if the caller owns it and may write it. Another user's file, or a
// read-only one, is never replaced.
func writable(path string) (string, error) {
	own, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	fi, err := os.Stat(own)
	if err != nil {
		return "", err
	}
	if st, ok := fi.Sys().(*syscall.Stat_t); !ok || int(st.Uid) != os.Geteuid() || fi.Mode()&0o200 == 0 {
		return "", errors.New("you cannot write to it; run clmgr once as its owner, or make a new file (clmgr add client)")
	}
	return own, nil
}

// replace writes the file atomically, accessible only to its owner.
func (a *Access) replace(path string) error {
	text, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return err
	}
	if err := durable.Write(path, append(text, '\n'), 0o600); err != nil {
		return fmt.Errorf("cannot replace it: %w", err)
	}
	return nil
}
