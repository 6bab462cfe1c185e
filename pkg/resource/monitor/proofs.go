package monitor

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A monitor is usually changed by an edit of its script, which the definition does not show. So a failure counts only
// if the same content has passed before, here or on the node that ran the group. Otherwise a mistake in the script is
// likelier than a failure of the application, and no restart could mend that.

// unproven is the finding that a method has failed, but says nothing about the application.
const unproven Kind = "unproven"

const (
	keptVersions = 8 // so that going back to an earlier script needs no new proof
	noVersion    = "none"
	maxProfiles  = 16
	// A file up to this size is read at each run, which costs less than starting it. A larger one is read when it changes.
	smallScript = 64 << 10
	readLimit   = 10 * time.Second
)

// A Proof is what is known of a monitor's successes. It is stored and travels between daemons, so its JSON must stay
// compatible.
type Proof struct {
	// Versions are the digests of the scripts that have passed, the latest last.
	Versions []string `json:"versions"`
	// Profiles are the digests of the files that those scripts read with a dot or call. They may differ between nodes,
	// so they count only on a node where the monitor has passed.
	Profiles []string `json:"profiles,omitempty"`
	// Processes means that the healthy application had processes of its own.
	Processes bool `json:"processes,omitempty"`
	// Programs are the fingerprints of those processes.
	Programs []string `json:"programs,omitempty"`
	// Presumed are those of processes that were only presumed to be its own. No verdict of a monitor rests on them.
	Presumed []string `json:"presumed,omitempty"`
}

// A Subject is one monitor of one application.
type Subject struct{ App, Monitor string }

// Proofs knows which scripts have found their applications healthy. It is safe for concurrent use.
type Proofs struct {
	// Sourced lists the files that a script reads with a dot or calls. It may be nil, and is set before the first use.
	Sourced func(script string, text []byte) []string
	// Broken reports whether a script has a syntax error. It is asked once for each text, and is set like Sourced.
	Broken func(text []byte) bool

	dir string

	mu      sync.Mutex // never held while a file is used
	records map[Subject]*record
	doubts  map[Subject]string
}

// A record is the proof of one subject.
type record struct {
	mu    sync.Mutex
	path  string
	proof *Proof // nil until it is loaded

	reading chan struct{} // held while the script is read, and guards the rest
	files   map[string]scriptFile
	sourced func(script string, text []byte) []string
	broken  func(text []byte) bool
}

// NewProofs keeps its records in a directory, which it makes when it needs it.
func NewProofs(dir string) *Proofs {
	return &Proofs{dir: dir, records: map[Subject]*record{}, doubts: map[Subject]string{}}
}

func (p *Proofs) record(s Subject) *record {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.records[s] == nil {
		p.records[s] = &record{path: filepath.Join(p.dir, url.PathEscape(s.App+"@"+s.Monitor)+".json"), reading: make(chan struct{}, 1),
			sourced: p.Sourced, broken: p.Broken}
	}
	return p.records[s]
}

// Of returns a subject's proof, which has no versions if nothing is known. It may read a file.
func (p *Proofs) Of(s Subject) Proof {
	proof, _ := p.record(s).change(func(*Proof) {}) // nothing is written
	return proof
}

// Learn takes over the latest success on the node that runs the application. It may write a file.
func (p *Proofs) Learn(s Subject, theirs Proof) error {
	if len(theirs.Versions) == 0 {
		return nil
	}
	_, err := p.record(s).change(func(own *Proof) {
		own.Versions = withLatest(own.Versions, theirs.Versions[len(theirs.Versions)-1])
		if len(own.Profiles) > 0 && len(theirs.Profiles) > 0 {
			own.Profiles = withLatest(own.Profiles, theirs.Profiles[len(theirs.Profiles)-1])
		}
		own.Processes, own.Programs, own.Presumed = theirs.Processes, theirs.Programs, theirs.Presumed
	})
	return err
}

// Doubts returns the failures that are being ignored. It does not block.
func (p *Proofs) Doubts() map[Subject]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.doubts)
}

// setDoubt records why a subject is doubted, or with "" that it no longer is.
func (p *Proofs) setDoubt(s Subject, why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.doubts[s] = why; why == "" {
		delete(p.doubts, s)
	}
}

func (p *Proof) add(v version) {
	if p.Versions = withLatest(p.Versions, v.script); v.profiles != "" {
		p.Profiles = withLatest(p.Profiles, v.profiles)
	}
}

// withLatest returns a new list that ends with the digest.
func withLatest(list []string, digest string) []string {
	list = append(slices.DeleteFunc(slices.Clone(list), func(d string) bool { return d == digest }), digest)
	return list[max(0, len(list)-keptVersions):]
}

// change edits the proof, and stores it if it differs. The file is not flushed: a lost one is learned again.
func (r *record) change(edit func(*Proof)) (Proof, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.proof == nil {
		r.proof = &Proof{}
		if text, err := os.ReadFile(r.path); err == nil && json.Unmarshal(text, r.proof) != nil {
			r.proof = &Proof{}
		}
	}
	old := *r.proof
	now := old // an edit replaces a list, and does not change it
	if edit(&now); now.Processes == old.Processes && slices.Equal(now.Versions, old.Versions) &&
		slices.Equal(now.Programs, old.Programs) && slices.Equal(now.Presumed, old.Presumed) && slices.Equal(now.Profiles, old.Profiles) {
		return now, nil
	}
	r.proof = &now
	text, err := json.Marshal(now)
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(r.path), 0o700)); err != nil {
		return now, err
	}
	return now, durable.Replace(r.path, text)
}

// A version has the digests of a script, and of the files that it reads or calls. Either is empty if it is unknown.
type version struct {
	script, profiles string
	broken           string // one of those files that has a syntax error
}

// has reports whether the version has passed.
func (p *Proof) has(v version) bool {
	return slices.Contains(p.Versions, v.script) && (v.profiles == "" || slices.Contains(p.Profiles, v.profiles))
}

// version reads a script. A disk that hangs holds up only one goroutine.
func (r *record) version(ctx context.Context, path string) version {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	select {
	case r.reading <- struct{}{}:
	case <-ctx.Done():
		return version{}
	}
	read := make(chan version, 1)
	go func() {
		defer func() { <-r.reading }()
		read <- r.readAll(path)
	}()
	select {
	case v := <-read:
		return v
	case <-ctx.Done():
		return version{}
	}
}

func (r *record) readAll(script string) version {
	files, h := map[string]scriptFile{}, sha256.New()
	broken := ""
	for todo := []string{script}; len(todo) > 0 && len(files) <= maxProfiles; todo = todo[1:] {
		path := todo[0]
		if _, known := files[path]; known {
			continue
		}
		if files[path] = r.read(path); files[path].broken {
			broken = path
		}
		if todo = append(todo, files[path].sources...); path != script {
			fmt.Fprintln(h, path, files[path].digest)
		}
	}
	r.files = files
	if len(files) == 1 {
		return version{script: files[script].digest, broken: broken}
	}
	return version{files[script].digest, hex.EncodeToString(h.Sum(nil)[:12]), broken}
}

// A scriptFile is what was last read of a file. It is empty if the file cannot be read.
type scriptFile struct {
	large   os.FileInfo
	digest  string
	sources []string
	broken  bool
}

func (r *record) read(path string) scriptFile {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return scriptFile{}
	}
	last := r.files[path]
	if old := last.large; old != nil && os.SameFile(old, info) && old.Size() == info.Size() && old.ModTime().Equal(info.ModTime()) {
		return last
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return scriptFile{}
	}
	defer f.Close()
	h, small := sha256.New(), info.Size() <= smallScript
	var text bytes.Buffer
	to := io.Writer(h)
	if small {
		to = io.MultiWriter(h, &text)
	}
	if _, err := io.Copy(to, io.LimitReader(f, info.Size())); err != nil {
		return scriptFile{}
	}
	now := scriptFile{digest: hex.EncodeToString(h.Sum(nil)[:12])}
	switch {
	case !small:
		now.large = info
	case now.digest == last.digest:
		now.sources, now.broken = last.sources, last.broken
	case r.sourced != nil:
		now.sources, now.broken = r.sourced(path, text.Bytes()), r.broken != nil && r.broken(text.Bytes())
	}
	return now
}

// runProving runs a method and notes a success. doubt says why a failure does not count, or is empty.
func (c *Config) runProving(ctx context.Context, m *cluster.ApplicationMonitor, method Method) (out Outcome, doubt string) {
	if c.Proofs == nil {
		return c.Run(ctx, method), ""
	}
	s := Subject{c.App.Name, m.Name}
	r := c.Proofs.record(s)
	before := r.version(ctx, method.Path)
	out = c.Run(ctx, method)
	proof := c.Proofs.Of(s)
	if out.Err == nil && !out.Hung {
		// The script may have been replaced while it ran, so a new one is read again.
		if before.script != "" && (proof.has(before) || before == r.version(ctx, method.Path)) {
			c.keep(m, func(p *Proof) { p.add(before) })
		}
		return out, ""
	}
	isNew := func(passed []string, digest string) bool {
		return digest != "" && len(passed) > 0 && !slices.Contains(passed, digest)
	}
	after := r.version(ctx, method.Path)
	switch {
	case c.Memory != nil && c.Memory.isUntried(m.Name): // the watch deals with it, but the next daemon must know too
		if len(proof.Versions) == 0 {
			c.keep(m, func(p *Proof) { p.add(version{script: noVersion}) })
		}
		return out, ""
	case out.CannotRun:
		doubt = "its script cannot run"
	case isNew(proof.Versions, before.script) || isNew(proof.Versions, after.script):
		doubt = "its script has changed, and has not passed since"
	case isNew(proof.Profiles, before.profiles) || isNew(proof.Profiles, after.profiles):
		doubt = "a file that its script reads or calls has changed, and it has not passed since"
	case after.broken != "" && len(proof.Versions) > 0 && !proof.has(after): // what has passed does not need that file
		doubt = after.broken + " has a syntax error"
	}
	if doubt != "" && proof.Processes && c.Own != nil && len(c.Own(ctx)) == 0 {
		return out, "" // the application has ended, whatever is wrong with the script
	}
	return out, doubt
}

// keep edits a monitor's proof. If that cannot be stored, it still holds for this daemon.
func (c *Config) keep(m *cluster.ApplicationMonitor, edit func(*Proof)) {
	if c.Proofs == nil {
		return
	}
	if _, err := c.Proofs.record(Subject{c.App.Name, m.Name}).change(edit); err != nil && c.Logger != nil {
		c.Logger.Warn("cannot record which script of a monitor has passed", "monitor", m.Name, "cause", err.Error())
	}
}

// A doubt shows that the failure of a watched monitor is ignored.
type doubt struct {
	w   *Watcher
	m   *cluster.ApplicationMonitor
	why string
}

// set begins or, with "", ends the doubt. It keeps the first words, because each change would be written to the log.
func (d *doubt) set(ctx context.Context, why string) {
	switch {
	case why == "" && d.why == "":
		return
	case why == "":
		d.why = ""
	case d.why == "":
		d.why = why
		d.w.log.Warn("the failure of a monitor restarts nothing", "monitor", d.m.Name, "detail", why)
		d.w.notify(ctx, d.m, "application "+d.w.c.App.Name+" is not restarted: "+why)
	}
	d.w.c.Proofs.setDoubt(Subject{d.w.c.App.Name, d.m.Name}, d.why) // each time, because the watch before may have ended late
}
