package cspoc

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// clmgr manage logs collect builds one archive of all nodes' diagnostics, for support. Each node removes its secrets
// before sending anything; this file assembles the parts and reports any that are missing.

const (
	// awayLimit is the timeout for an unreachable node, and collectLimit that for any other, from its first part to its
	// last.
	awayLimit    = 5 * time.Second
	collectLimit = 2 * time.Minute
	summaryName  = "SUMMARY.json"
)

// Collected is the result of a collection, for -o json and for the archive itself.
type Collected struct {
	File  string          `json:"file"`
	Made  time.Time       `json:"made"`
	By    string          `json:"clmgr"` // version
	Nodes []collectedNode `json:"nodes"`
}

type collectedNode struct {
	Node      string `json:"node"`
	Collected bool   `json:"collected"`
	Files     int    `json:"files,omitempty"`
	Masked    int    `json:"masked,omitempty"` // places where a secret was replaced
	Error     string `json:"error,omitempty"`  // why nothing was collected from it; its data is UNKNOWN
}

// Missing lists the nodes without logs in the archive.
func (c *Collected) Missing() []string {
	var out []string
	for _, n := range c.Nodes {
		if !n.Collected {
			out = append(out, n.Node)
		}
	}
	return out
}

// reasons returns one line for each missing node.
func (c *Collected) reasons() string {
	var out []string
	for _, n := range c.Nodes {
		if !n.Collected {
			out = append(out, n.Node+": "+n.Error)
		}
	}
	return strings.Join(out, "\n")
}

// CollectLogs implements clmgr manage logs collect.
func CollectLogs(ctx context.Context, s *session.Session, t *grammar.Target) (err error) {
	if len(t.Names) != 1 || !strings.EqualFold(t.Names[0], "collect") {
		return exit.Fail(exit.Incorrect, "usage: clmgr manage logs collect [DIRECTORY=path] [NODES=node,...]")
	}
	st, nodes, err := collectFrom(ctx, s)
	if err != nil {
		return err
	}
	dir, _ := s.Take("DIRECTORY")
	now := time.Now()
	name := console.OrUnknown(st.Cluster.Name)
	if len(nodes) == 1 && st.Cluster.State == api.ClusterNotConfigured {
		name = nodes[0]
	}
	base := "holdfast-" + name + "-" + now.UTC().Format("20060102T150405Z")
	out := Collected{File: filepath.Join(dir, base+".tar.gz"), Made: now.UTC(), By: console.OrUnknown(s.Env.Version)}
	f, err := os.OpenFile(out.File, os.O_WRONLY|os.O_CREATE|os.O_EXCL|session.NoFollow, 0o600)
	if err != nil {
		return exit.Fail(exit.NotFound, "manage logs collect: could not create the archive; nothing was collected: %w", err)
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil && !errors.Is(err, errIncomplete) {
			_ = os.Remove(out.File)
		}
	}()
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	p := s.Progress()
	for i, n := range nodes {
		p.Show(fmt.Sprintf("manage logs collect: collecting from node %s (%d of %d)", n, i+1, len(nodes)))
		limit := collectLimit
		if x := st.Node(n); x != nil && goal.Away(x) && n != st.Cluster.LocalNode {
			limit = awayLimit
		}
		one := collectedNode{Node: n}
		if err := collectNode(ctx, s, limit, n, filepath.Join(base, n), w, &one); err != nil {
			if ctx.Err() != nil || errors.Is(err, errArchive) || api.CodeOf(err) == api.CodeForbidden {
				p.End()
				return exit.Fail(exit.Failed, "manage logs collect: %w", err)
			}
			one.Error = console.FirstLine(err.Error())
		}
		out.Nodes = append(out.Nodes, one)
	}
	p.End()
	if len(out.Missing()) == len(nodes) {
		return exit.Fail(exit.Failed, "manage logs collect: no node sent its logs, so there is no archive:\n%s", out.reasons())
	}
	text, err := json.MarshalIndent(out, "", "  ")
	if err == nil {
		err = putFile(w, filepath.Join(base, summaryName), text, now)
	}
	if err = errors.Join(err, w.Close(), z.Close(), f.Sync()); err != nil {
		return exit.Fail(exit.Failed, "manage logs collect: could not write %s: %w", out.File, err)
	}
	return toldCollected(s, &out)
}

// errIncomplete means that some node is missing from the collection. The archive is kept.
var errIncomplete = errors.New("incomplete")

// errArchive means that the archive could not be written, so trying other nodes is pointless.
var errArchive = errors.New("could not write the archive")

func toldCollected(s *session.Session, out *Collected) error {
	missing := out.Missing()
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, out); err != nil {
			return err
		}
	} else {
		for _, n := range out.Nodes {
			if n.Collected {
				fmt.Fprintf(s.Out, "%s: %d files, %d secrets masked\n", console.Printable(n.Node), n.Files, n.Masked)
			}
		}
		fmt.Fprintf(s.Out, "%s was created. Check what it contains before you give it to others\n", console.Printable(out.File))
	}
	if len(missing) == 0 {
		return nil
	}
	return exit.Fail(exit.Failed, "%s does not contain the logs of %d of %d nodes:\n%s%w", out.File, len(missing), len(out.Nodes), out.reasons(), hiddenError{errIncomplete})
}

// hiddenError matches errors.Is but has no message.
type hiddenError struct{ error }

func (hiddenError) Error() string { return "" }

func (h hiddenError) Unwrap() error { return h.error }

// collectFrom returns the nodes to ask: the named ones, or all. A node without a cluster asks itself.
func collectFrom(ctx context.Context, s *session.Session) (*api.Status, []string, error) {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	st, err := s.Client.Status(ctx)
	if err != nil {
		if s.Client.OverNetwork() {
			return nil, nil, err
		}
		return nil, nil, exit.Fail(exit.StatusOf(err), "%w\nWithout the daemon, copy %s of each node yourself. Do not copy /var/lib/holdfast, "+
			"because it contains keys", err, s.Env.LogDir)
	}
	var nodes []string
	if v, ok := s.Take("NODES"); ok {
		if nodes = cluster.SplitList(v); len(nodes) == 0 {
			return nil, nil, exit.Fail(exit.Missing, "NODES= is empty; name at least one node")
		}
		for _, n := range nodes {
			if st.Node(n) == nil {
				return nil, nil, exit.Fail(exit.NotFound, "there is no node %q%s", n, cluster.DidYouMean(n, goal.NodeNames(&st)))
			}
		}
		return &st, nodes, nil
	}
	if nodes = goal.NodeNames(&st); len(nodes) == 0 {
		nodes = []string{st.Cluster.LocalNode}
	}
	return &st, nodes, nil
}

// collectNode takes a node's archive in its parts, and puts its files below prefix.
func collectNode(ctx context.Context, s *session.Session, limit time.Duration, node, prefix string, w *tar.Writer, one *collectedNode) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %s", limit))
	defer cancel()
	tmp, err := os.CreateTemp("", "clmgr-logs-*") // mode 0600
	if err != nil {
		return fmt.Errorf("%w: %w", errArchive, err)
	}
	_ = os.Remove(tmp.Name()) // it lives as long as it is open
	defer func() { _ = tmp.Close() }()
	id := client.NewID()
	for at, size := int64(0), int64(-1); size < 0 || at < size; {
		p, err := s.Client.CollectLogs(ctx, api.LogsRequest{ID: id, Node: node, Offset: at})
		switch {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return err
		case p.Offset != at || p.Size < 0 || p.Size > 2*api.MaxLogs || len(p.Data) == 0 && at < p.Size:
			return errors.New("the node sent an unexpected answer")
		}
		if _, err := tmp.Write(p.Data); err != nil {
			return fmt.Errorf("%w: %w", errArchive, err)
		}
		at, size = at+int64(len(p.Data)), p.Size
	}
	if _, err := tmp.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("%w: %w", errArchive, err)
	}
	return repack(tmp, prefix, w, one)
}

// repack copies the files of a node's archive. The node supplies their names, so none may lead out of the directory.
func repack(r io.Reader, prefix string, w *tar.Writer, one *collectedNode) error {
	z, err := gzip.NewReader(r)
	if err != nil {
		return fmt.Errorf("could not read its archive: %w", err)
	}
	in := tar.NewReader(z)
	left := int64(2 * api.MaxLogs)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("could not read its archive: %w", err)
		}
		if h.Typeflag != tar.TypeReg || !filepath.IsLocal(h.Name) || h.Size > left {
			return fmt.Errorf("its archive contains an unexpected file %q", h.Name)
		}
		left -= h.Size
		text, err := io.ReadAll(in) // a node may put little more than api.MaxLogsFile there
		if err != nil {
			return fmt.Errorf("could not read its archive: %w", err)
		}
		if err := putFile(w, filepath.Join(prefix, h.Name), text, h.ModTime); err != nil {
			return fmt.Errorf("%w: %w", errArchive, err)
		}
		one.Files++
		if h.Name == "INDEX.json" {
			var index api.LogsIndex
			if json.Unmarshal(text, &index) == nil {
				one.Masked, one.Collected = index.Masked, true
			}
		}
	}
	if !one.Collected {
		return errors.New("its archive is incomplete")
	}
	return nil
}

func putFile(w *tar.Writer, name string, text []byte, when time.Time) error {
	err := w.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Mode: 0o600, Size: int64(len(text)), ModTime: when, Format: tar.FormatPAX})
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}
