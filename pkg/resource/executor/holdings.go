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

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A definition refers to things by name: a link in /dev/disk, a UUID, a path that contains a symbolic link. While a
// node holds a resource, its name may start to resolve to something else, or to nothing. An executor that resolved the
// name again would miss the resource and report it as stopped, and the next node would get a disk that this one still
// writes to. So an executor records the underlying object when it acquires or first sees it, and relies on that record
// until the object is gone.

// Holdings are the records of one executor. They survive a restart of the daemon but are void after a reboot, so they
// are not flushed to disk. The key is the name in the definition. They are safe for concurrent use.
type Holdings[T any] struct {
	run  *Runner
	kind Kind
	log  *slog.Logger

	mu      sync.Mutex
	unsaved map[string]*T // failed writes; a nil value is a failed removal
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

// Lock lets one caller at a time compare a record with the system and update it, because a watcher may probe during a
// release.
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

// Load reads a record of this boot. An incomplete file was left by a power cut, so it belongs to an earlier boot.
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

// Save replaces a record. A record that cannot be written stays in memory, because a full disk must not prevent a
// service from starting.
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
			return durable.Replace(path, data)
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

// ExportedAs returns an export's directory as the system lists it: the recorded one while that is exported, and
// otherwise the one that the name resolves to now.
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

// A Tracker is an Executor that identifies its resources by the underlying object. Strayed describes the names of a
// locally held resource that no longer resolve to it. It returns nothing if they all still do, or if the resource is
// not here. It is cheap, and changes nothing.
type Tracker interface {
	Strayed(ctx context.Context, r Resource) []string
}

// A Retained is an Executor whose resources can be kept in use from another mount namespace. Retainers lists those that
// would make a release fail. It changes nothing.
type Retained interface {
	Retainers(ctx context.Context, r Resource) []Retainer
}

// A Retainer is a process that stands for a mount namespace.
type Retainer struct {
	PID     int
	Started uint64 // in Ticks
	Program string
	Mount   string // the mount point on this node
	// Incidental means that it was given the mount only as a part of a larger tree.
	Incidental bool
}

// Tenure is a resource's status on this node according to the log. It matters when an executor has no record of its
// own.
type Tenure int

const (
	// Acquired means that this daemon has acquired the resource or is acquiring it, or that the caller does not know.
	Acquired Tenure = iota
	// Inherited means that an earlier daemon acquired it in this boot. That daemon may have kept no records.
	Inherited
	// Foreign means that this node does not hold its group.
	Foreign
)

type tenureKey struct{}

// WithTenure passes the resource's tenure to calls under the context.
func WithTenure(ctx context.Context, t Tenure) context.Context {
	return context.WithValue(ctx, tenureKey{}, t)
}

// TenureOf returns the value set by WithTenure, or Acquired.
func TenureOf(ctx context.Context) Tenure {
	t, _ := ctx.Value(tenureKey{}).(Tenure)
	return t
}
