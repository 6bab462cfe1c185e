package inspect

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Support archives: `clmgr manage logs collect`. Each node builds its own archive, so that secrets are removed before
// anything leaves it, and serves it in parts, so that the transfer does not block the links. The identity, the log's
// files and the repository volume are never read, except to learn which secrets must not appear in a log. Everything
// else goes through the scrubber.

const (
	// logsKept is how long an archive is kept waiting for the next request. logsLimit is the timeout for building it.
	logsKept  = 5 * time.Minute
	logsLimit = 45 * time.Second
	// maxLogsFiles caps the number of files taken from the log directory, newest first.
	maxLogsFiles = 200
	logsIndex    = "INDEX.json"
)

// logCollection holds this node's newest archive.
type logCollection struct {
	mu    sync.Mutex // held while an archive is built, one at a time
	id    string
	file  *os.File
	size  int64
	timer *time.Timer
}

// CollectLogs returns a part of any node's archive.
func (ins *Inspection) CollectLogs(ctx context.Context, r api.LogsRequest) (api.LogsPart, error) {
	if r.Node == "" || r.Node == ins.Name() {
		return ins.host.logsPart(ctx, ins, r)
	}
	if ins.View().Node(r.Node) == nil {
		return api.LogsPart{}, api.Errorf(api.CodeNotFound, "no node %q; there are: %s", r.Node, phrase.ListOr(ins.View().NodeNames(), "none"))
	}
	out, err := member.Ask[logsReply](ctx, ins.Member, r.Node, rpcLogs, r)
	if err != nil {
		return api.LogsPart{}, api.Errorf(api.CodeUnavailable, "node %s: %s", r.Node, member.PlainCause(err))
	}
	if out.Error != nil {
		return api.LogsPart{}, out.Error
	}
	return out.Part, nil
}

// CollectLogs returns a part of this node's archive when there is no cluster.
func (h *Host) CollectLogs(ctx context.Context, r api.LogsRequest) (api.LogsPart, error) {
	if r.Node != "" && r.Node != h.Node.Name {
		return api.LogsPart{}, api.Errorf(api.CodeNotConfigured, "this node does not belong to a cluster, so only its own logs can be collected")
	}
	return h.logsPart(ctx, nil, r)
}

type logsReply struct {
	Part  api.LogsPart `json:"part"`
	Error *api.Error   `json:"error,omitempty"`
}

// logsPart builds this node's archive, or returns its next part. m is nil if there is no cluster.
func (h *Host) logsPart(ctx context.Context, m *Inspection, r api.LogsRequest) (api.LogsPart, error) {
	d := &h.logs
	if !d.mu.TryLock() {
		return api.LogsPart{}, api.Errorf(api.CodeUnavailable, "another collection is running on this node; try again when it has ended")
	}
	defer d.mu.Unlock()
	if r.Offset == 0 {
		ctx, cancel := context.WithTimeout(ctx, logsLimit)
		defer cancel()
		if err := h.makeLogs(ctx, m, d, r.ID); err != nil {
			return api.LogsPart{}, err
		}
	}
	if d.file == nil || d.id != r.ID {
		return api.LogsPart{}, api.Errorf(api.CodeNotFound, "the archive was deleted; start the collection again")
	}
	if r.Offset > d.size {
		return api.LogsPart{}, api.Errorf(api.CodeInvalid, "the archive has %d bytes instead of %d", d.size, r.Offset)
	}
	out := api.LogsPart{Node: h.nameIn(m), Size: d.size, Offset: r.Offset, Data: make([]byte, min(api.LogsChunk, d.size-r.Offset))}
	if _, err := d.file.ReadAt(out.Data, r.Offset); err != nil && !errors.Is(err, io.EOF) {
		d.drop()
		return api.LogsPart{}, fmt.Errorf("read the archive of the logs: %w", err)
	}
	if r.Offset+int64(len(out.Data)) >= d.size {
		d.drop()
	}
	return out, nil
}

// nameIn returns this node's name, as used in the cluster if there is one.
func (h *Host) nameIn(m *Inspection) string {
	if m != nil {
		return m.Name()
	}
	return h.Node.Name
}

// drop discards the archive. The file is unlinked, so this frees its space.
func (d *logCollection) drop() {
	if d.timer != nil {
		d.timer.Stop()
	}
	if d.file != nil {
		_ = d.file.Close() // it was only being read
	}
	d.id, d.file, d.size = "", nil, 0
}

// makeLogs builds the archive in an unlinked file, which vanishes with the process.
func (h *Host) makeLogs(ctx context.Context, m *Inspection, d *logCollection, id string) error {
	d.drop()
	f, err := os.CreateTemp(h.Node.LogDir, ".logs-*") // mode 0600
	if err != nil {
		f, err = os.CreateTemp(h.Node.StateDir, ".logs-*")
	}
	if err == nil {
		err = os.Remove(f.Name())
	}
	if err != nil {
		return fmt.Errorf("make the archive of the logs: %w", err)
	}
	if err := h.bundle(ctx, m, f); err != nil {
		_ = f.Close()
		return fmt.Errorf("make the archive of the logs: %w", err)
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		_ = f.Close()
		return fmt.Errorf("make the archive of the logs: %w", err)
	}
	d.id, d.file, d.size = id, f, size
	d.timer = time.AfterFunc(logsKept, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.id == id {
			d.drop()
		}
	})
	return nil
}

// A bundle is an archive under construction.
type bundle struct {
	tar   *tar.Writer
	scrub *redact.Scrubber
	// These hide the lines of applications' private files.
	inLogs, inJSON *redact.Scrubber
	left           int64
	index          api.LogsIndex
	now            time.Time
}

// bundle writes the archive of this node.
func (h *Host) bundle(ctx context.Context, m *Inspection, w io.Writer) error {
	z := gzip.NewWriter(w)
	now := time.Now()
	b := &bundle{tar: tar.NewWriter(z), scrub: redact.NewScrubber(h.secrets(m)), left: api.MaxLogs, now: now,
		index: api.LogsIndex{Node: h.nameIn(m), Made: now.UTC().Format(time.RFC3339Nano), Version: h.Version, System: runtime.GOOS + "/" + runtime.GOARCH,
			Entries: []api.LogsEntry{}, LeftOut: []string{
				"the identity (keys and certificates), the log's own files and the repository volume are not read",
				"join tokens are left out of the state, secrets of fence and resource agents are shown as ***",
				"only the ends of long logs are included. Values that look like passwords, tokens and private keys are replaced by ***, but secrets that a " +
					"program printed in another form may still be there. Check the archive before you give it to others",
			}}}
	private, err := m.privateLines(ctx)
	if b.hideLines(private); err != nil {
		b.index.LeftOut = append(b.index.LeftOut, "lines that a program has printed from its private files may still be there, because "+err.Error())
	}
	if m != nil {
		b.state(ctx, m)
	}
	b.facts(h)
	b.file("node.yaml", cmp.Or(h.NodeFile, config.NodeFile))
	b.logs(ctx, h.Node.LogDir)
	b.index.Masked = b.scrub.Hits + b.inLogs.Hits + b.inJSON.Hits
	text, err := json.MarshalIndent(b.index, "", "  ")
	if err == nil {
		err = b.write(logsIndex, text)
	}
	return errors.Join(err, b.tar.Close(), z.Close())
}

// secrets returns the values that must not appear anywhere. A secret that cannot be read is unknown, so it could appear
// only by accident.
func (h *Host) secrets(m *Inspection) []string {
	var out []string
	files, _ := filepath.Glob(filepath.Join(h.IdentityDir, "*")) // fails only for a bad pattern
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		switch base := filepath.Base(path); {
		case base == "gossip.key":
			out = append(out, strings.TrimSpace(string(text)))
		case bytes.Contains(text, []byte("PRIVATE KEY")):
			out = append(out, keyLines(string(text))...)
		}
	}
	if m == nil {
		return out
	}
	view := m.View()
	for _, n := range view.GossipKeyNumbers() {
		if k, err := m.needs.Identity.GossipKeyNumber(n, view.GossipKeyCA(n)); err == nil {
			out = append(out, hex.EncodeToString(k), base64.StdEncoding.EncodeToString(k))
		}
	}
	var given []string
	if view.Definition != nil {
		given = append(given, secretsOf(view.Definition)...)
	}
	if s := view.Staged; s != nil {
		given = append(given, secretsOf(s.Definition)...)
	}
	for _, d := range view.Formers {
		given = append(given, secretsOf(d)...)
	}
	for _, s := range given {
		out = append(out, s)
		if q, err := json.Marshal(s); err == nil {
			out = append(out, string(q[1:len(q)-1])) // as it appears in a log
		}
	}
	return out
}

// secretsOf returns the arguments and parameters that logs lose. Paths stay, because a log is of little use without them.
func secretsOf(d *cluster.Definition) []string {
	return append(d.Secrets(), slices.DeleteFunc(redact.Distinct(d.PrivateValues()), filepath.IsAbs)...)
}

// keyLines returns the lines of the private keys in a PEM text.
func keyLines(text string) []string {
	var out []string
	inKey := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "-----"):
			inKey = strings.Contains(line, "BEGIN") && strings.Contains(line, "PRIVATE KEY")
		case inKey && line != "":
			out = append(out, line)
		}
	}
	return out
}

// state adds the daemon's view of the cluster, the log and the heartbeats.
func (b *bundle) state(ctx context.Context, m *Inspection) {
	view := *m.View()
	view.Tokens = nil
	hide := func(d *cluster.Definition) *cluster.Definition {
		if d == nil {
			return nil
		}
		return d.Public()
	}
	view.Definition = hide(view.Definition)
	if s := view.Staged; s != nil {
		c := *s
		c.Definition = hide(c.Definition)
		view.Staged = &c
	}
	if view.Formers != nil {
		formers := map[uint64]*cluster.Definition{}
		for version, d := range view.Formers {
			formers[version] = hide(d)
		}
		view.Formers = formers
	}
	text, err := view.Encode()
	b.add("state/state.json", text, err)
	if view.Definition != nil {
		text, err = config.EncodeCluster(view.Definition)
		b.add("state/definition.yaml", text, err)
	}
	b.json("state/status.json", m.needs.Daemon.Status())
	b.json("state/health.json", m.needs.Daemon.Health())
	events, err := m.needs.Daemon.Events(0, api.MaxEvents)
	if err != nil {
		b.add("state/events.json", nil, err)
	} else {
		b.json("state/events.json", events.Events)
	}
	log := m.needs.Log
	leader, term := log.Leader()
	contact := any(api.Unknown)
	if ago, ok := log.LastContact(); ok {
		contact = ago.Seconds()
	}
	b.json("state/raft.json", map[string]any{"stats": log.Stats(), "servers": log.Configuration(), "followers": log.Followers(), "leader": leader, "term": term,
		"leader_heard_seconds_ago": contact, "epoch": m.needs.Epoch})
	if g := m.needs.Rings.Gossip(); g != nil {
		b.json("state/gossip.json", map[string]any{"members": g.Status(), "counters": g.Counters()})
	} else {
		b.add("state/gossip.json", nil, errors.New("gossip does not run on this node"))
	}
	b.json("state/links.json", m.needs.Links.Refused())
	b.json("state/facts.json", m.inspect(ctx, inspectRequest{Quick: true}))
}

// page captures the output of an HTTP handler.
type page struct {
	bytes.Buffer
	header http.Header
	status int
}

func (p *page) Header() http.Header { return p.header }
func (p *page) WriteHeader(s int)   { p.status = s }

// facts adds information about the daemon's process and its host system.
func (b *bundle) facts(h *Host) {
	p := &page{header: http.Header{}, status: http.StatusOK}
	h.Metrics.ServeHTTP(p, &http.Request{Method: http.MethodGet, Header: http.Header{}})
	if p.status != http.StatusOK {
		b.add("metrics.txt", nil, fmt.Errorf("the request for the metrics failed with status %d", p.status))
	} else {
		b.add("metrics.txt", p.Bytes(), nil)
	}
	var stacks bytes.Buffer
	err := pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	b.add("stacks.txt", stacks.Bytes(), err)
	host, err := os.Hostname()
	if err != nil {
		host = api.Unknown
	}
	facts := map[string]any{"host": host, "go": runtime.Version(), "cpus": runtime.NumCPU(), "goroutines": runtime.NumGoroutine(), "pid": os.Getpid(),
		"clock": b.now.UTC().Format(time.RFC3339Nano)}
	if list, err := net.Interfaces(); err == nil {
		var out []map[string]any
		for _, i := range list {
			addrs := []string{}
			if as, err := i.Addrs(); err == nil {
				for _, x := range as {
					addrs = append(addrs, x.String())
				}
			}
			out = append(out, map[string]any{"name": i.Name, "flags": i.Flags.String(), "mtu": i.MTU, "mac": i.HardwareAddr.String(), "addresses": addrs})
		}
		facts["interfaces"] = out
	} else {
		facts["interfaces"] = api.Unknown
	}
	b.json("system/process.json", facts)
	for _, name := range slices.Sorted(maps.Keys(systemFiles)) {
		b.file("system/"+name, systemFiles[name])
	}
}

// systemFiles exist only on Linux. Elsewhere the index lists them as missing.
var systemFiles = map[string]string{"version": "/proc/version", "os-release": "/etc/os-release", "uptime": "/proc/uptime", "loadavg": "/proc/loadavg",
	"meminfo": "/proc/meminfo", "mounts": "/proc/self/mounts", "route": "/proc/net/route", "ipv6_route": "/proc/net/ipv6_route", "net_dev": "/proc/net/dev",
	"pressure_cpu": "/proc/pressure/cpu", "pressure_io": "/proc/pressure/io", "pressure_memory": "/proc/pressure/memory"}

// logs adds the files in the log directory, newest first.
func (b *bundle) logs(ctx context.Context, dir string) {
	type found struct {
		path string
		when time.Time
	}
	var list []found
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			b.add("logs/"+relative(dir, path), nil, err)
			return nil // skip unreadable entries
		}
		if e.Type().IsRegular() { // links point elsewhere
			if fi, err := e.Info(); err == nil {
				list = append(list, found{path, fi.ModTime()})
			}
		}
		return ctx.Err()
	})
	if err != nil {
		b.add("logs", nil, err)
	}
	slices.SortStableFunc(list, func(x, y found) int { return y.when.Compare(x.when) })
	for i, f := range list {
		name := "logs/" + relative(dir, f.path)
		switch {
		case ctx.Err() != nil:
			b.add(name, nil, errors.New("there was no time to collect it"))
		case i >= maxLogsFiles:
			b.add(name, nil, fmt.Errorf("it is older than %d others", maxLogsFiles))
		case b.left < 4<<10:
			b.add(name, nil, fmt.Errorf("the archive of a node has at most %d bytes, and newer files have used them up", int64(api.MaxLogs)))
		case strings.HasSuffix(name, ".gz") || strings.HasSuffix(name, ".xz") || strings.HasSuffix(name, ".zst"):
			b.add(name, nil, errors.New("it is compressed, so secrets in it could not be found"))
		default:
			b.file(name, f.path)
		}
	}
}

func relative(dir, path string) string {
	r, err := filepath.Rel(dir, path)
	if err != nil || r == "." {
		return filepath.Base(path)
	}
	return filepath.ToSlash(r)
}

// file adds the tail of a file.
func (b *bundle) file(name, path string) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		b.add(name, nil, err)
		return
	}
	defer func() { _ = f.Close() }()
	limit := min(int64(api.MaxLogsFile), max(b.left, 0))
	var size int64
	if fi, err := f.Stat(); err == nil && fi.Mode().IsRegular() {
		size = fi.Size()
	}
	cut := size > limit
	if cut {
		if _, err := f.Seek(size-limit, io.SeekStart); err != nil {
			b.add(name, nil, err)
			return
		}
	}
	text, err := io.ReadAll(io.LimitReader(f, limit))
	if err == nil && cut {
		if i := bytes.IndexByte(text, '\n'); i >= 0 {
			text = text[i+1:] // whole lines
		} else {
			text = nil
		}
	}
	b.add(name, text, err)
	if e := &b.index.Entries[len(b.index.Entries)-1]; cut && e.Error == "" {
		e.Of = size
	}
}

func (b *bundle) json(name string, v any) {
	text, err := json.MarshalIndent(v, "", "  ")
	b.add(name, text, err)
}

// add adds a scrubbed text to the archive, or records in the index why it is missing.
func (b *bundle) add(name string, text []byte, err error) {
	e := api.LogsEntry{Name: name}
	if err == nil {
		text = b.scrub.Clean(b.withoutPrivateLines(name, text))
		e.Bytes = int64(len(text))
		b.left -= e.Bytes
		err = b.write(name, text)
	}
	if err != nil {
		e.Bytes, e.Error = 0, err.Error()
	}
	b.index.Entries = append(b.index.Entries, e)
}

func (b *bundle) write(name string, text []byte) error {
	err := b.tar.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(text)), ModTime: b.now, Format: tar.FormatPAX})
	if err == nil {
		_, err = b.tar.Write(text)
	}
	return err
}
