package executor

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/durable"
)

// A definition names things: a link in /dev/disk, a UUID, a path with a symbolic link in it. While a node holds a
// resource, its name may come to lead to something else, or to nothing. An executor that resolved the name again would
// not find the resource, and call it stopped; the next node would then get a disk that this one still writes to. So an
// executor records the thing itself when it acquires or first sees it, and goes by that record until the thing is gone.

// Holdings are the records of one executor. They survive a restart of the daemon and are void after a boot, which is why
// they are not flushed to disk. The key is the name in the definition. Any goroutine may use them.
type Holdings[T any] struct {
	run  *Runner
	kind Kind
	log  *slog.Logger

	mu      sync.Mutex
	unsaved map[string]*T // what could not be written; nil: it could not be removed
	locks   map[string]*sync.Mutex
}

type holdingFile[T any] struct {
	Boot  string `json:"boot"`
	Name  string `json:"name"`
	Thing T      `json:"thing"`
}

// NewHoldings keeps records below the runner's directory. Without a runner they are kept in memory.
func NewHoldings[T any](run *Runner, kind Kind, log *slog.Logger) *Holdings[T] {
	return &Holdings[T]{run: run, kind: kind, log: log, unsaved: map[string]*T{}, locks: map[string]*sync.Mutex{}}
}

func (h *Holdings[T]) path(key string) string {
	return filepath.Join(h.run.Dir(), "held", fmt.Sprintf("%s-%.12x.json", h.kind, sha256.Sum256([]byte(key))))
}

// Lock lets one caller at a time compare a record with the system and update it: a watcher looks while a release runs.
func (h *Holdings[T]) Lock(key string) (unlock func()) {
	h.mu.Lock()
	l := h.locks[key]
	if l == nil {
		l = new(sync.Mutex)
		h.locks[key] = l
	}
	h.mu.Unlock()
	l.Lock()
	return l.Unlock
}

// Load reads a record of this boot. A file without a whole record was left by a power cut, so it is of an earlier boot.
func (h *Holdings[T]) Load(key string) (thing T, found bool, err error) {
	h.mu.Lock()
	kept, unsaved := h.unsaved[key]
	h.mu.Unlock()
	if kept != nil {
		return *kept, true, nil
	}
	if unsaved || h.run == nil {
		return thing, false, nil
	}
	text, err := readFileBounded(h.path(key))
	if errors.Is(err, os.ErrNotExist) {
		return thing, false, nil
	}
	if err != nil {
		return thing, false, fmt.Errorf("read what this node has acquired as %s: %w", key, err)
	}
	var f holdingFile[T]
	if json.Unmarshal(text, &f) != nil || f.Boot != h.run.BootID() {
		return thing, false, nil
	}
	return f.Thing, true, nil
}

// Save replaces a record. One that cannot be written stays in memory: a full disk must not keep a service from starting.
func (h *Holdings[T]) Save(key string, thing T) {
	h.change(key, &thing, func(path string) error {
		data, err := json.Marshal(holdingFile[T]{Boot: h.run.BootID(), Name: key, Thing: thing})
		if err != nil {
			return err
		}
		return durable.Retry(path, func() error {
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				return err
			}
			if err := os.WriteFile(path+".new", data, 0o600); err != nil {
				return err
			}
			return os.Rename(path+".new", path)
		})
	})
}

// Forget removes a record.
func (h *Holdings[T]) Forget(key string) {
	h.change(key, nil, func(path string) error {
		if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	})
}

func (h *Holdings[T]) change(key string, thing *T, write func(path string) error) {
	h.mu.Lock()
	h.unsaved[key] = thing
	h.mu.Unlock()
	if h.run == nil {
		return
	}
	if err := write(h.path(key)); err != nil {
		h.log.Warn("cannot record what this node has acquired; the next daemon will have to find it by its name",
			"name", key, "error", err)
		return
	}
	h.mu.Lock()
	delete(h.unsaved, key)
	h.mu.Unlock()
}

// ExportedAs is the directory of an export as the system lists it: the recorded one as long as that is exported, and
// otherwise the one to which the name leads now.
func ExportedAs(h *Holdings[string], name string, exported func(string) bool, resolve func(string) string) (string, error) {
	defer h.Lock(name)()
	held, found, err := h.Load(name)
	if err != nil || found && exported(held) {
		return held, err
	}
	dir := name
	if !exported(dir) {
		dir = resolve(name)
	}
	if exported(dir) {
		h.Save(name, dir)
	} else if found {
		h.Forget(name)
	}
	return dir, nil
}

// A Tracker is an Executor that knows what it holds by the thing itself. Strayed says how the names of a resource that
// this node holds have ceased to lead to it; none: they still do, or it is not here. It is cheap, and changes nothing.
type Tracker interface {
	Strayed(ctx context.Context, r Resource) []string
}

// Tenure is what the log says about a resource on this node. It matters where an executor has no record of its own.
type Tenure int

const (
	// Acquired: this daemon has acquired it or is doing so, or the caller does not know.
	Acquired Tenure = iota
	// Inherited: an earlier daemon acquired it in this boot. That one may have kept no records.
	Inherited
	// Foreign: this node does not hold its group.
	Foreign
)

type tenureKey struct{}

// WithTenure tells the calls under the context what the log says about their resource.
func WithTenure(ctx context.Context, t Tenure) context.Context {
	return context.WithValue(ctx, tenureKey{}, t)
}

// TenureOf is what WithTenure has set, or Acquired.
func TenureOf(ctx context.Context) Tenure {
	t, _ := ctx.Value(tenureKey{}).(Tenure)
	return t
}
