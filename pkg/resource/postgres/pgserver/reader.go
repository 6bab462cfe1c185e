package pgserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// The budget of one reader.
const (
	mostFiles   = 1000
	mostEntries = 10 * mostFiles // of directories
	mostBytes   = 4 << 20
	readLimit   = 2 * time.Second
)

// mostOverdue bounds the threads that wait for one user's files.
const mostOverdue = 16

// ErrNoAnswer means that a file could not be read in time.
var ErrNoAnswer = fmt.Errorf("there is no answer within %s", readLimit)

var errOverBudget = fmt.Errorf("the cluster reads at most %d files or %d MiB of one configuration", mostFiles, mostBytes>>20)

// A reader reads files whose names the database's user has chosen, and so with that user's rights and within a budget.
type reader struct {
	rights                func() rights
	files, entries, bytes int // left
	deadline              time.Time
}

// newReader asks for the rights only when it needs them. Its time begins then.
func newReader(of func() rights) *reader {
	return &reader{rights: sync.OnceValue(of), files: mostFiles, entries: mostEntries, bytes: mostBytes}
}

// read returns the text of a regular file.
func (r *reader) read(path string) (string, error) {
	most := int64(r.bytes)
	text, err := useFile(r, path, safepath.OpenRegular, func(f *os.File) (string, error) {
		info, err := f.Stat()
		if err != nil {
			return "", err
		}
		if info.Size() > most {
			return "", fmt.Errorf("read %s: %w", path, errOverBudget)
		}
		// The files in /proc have no size. Some of them never end, and some would show this process.
		text, err := io.ReadAll(io.LimitReader(f, info.Size()))
		return string(text), err
	})
	r.bytes -= len(text)
	return text, err
}

// list returns the entries of a directory, in no order.
func (r *reader) list(path string) ([]os.DirEntry, error) {
	most := r.entries
	entries, err := useFile(r, path, openDirectory, func(f *os.File) ([]os.DirEntry, error) {
		entries, err := f.ReadDir(most + 1)
		if len(entries) > most {
			return nil, fmt.Errorf("read %s: %w", path, errOverBudget)
		} else if errors.Is(err, io.EOF) {
			return nil, nil
		}
		return entries, err
	})
	r.entries -= len(entries)
	return entries, err
}

func openDirectory(path string) (*os.File, error) {
	end, _ := safepath.Resolve(path) // the user's rights decide, not who has made the links
	return safepath.Open(end, os.O_RDONLY|unix.O_DIRECTORY)
}

// useFile opens a file as the user and passes it to use, unless that takes too long.
func useFile[T any](r *reader, path string, open func(string) (*os.File, error), use func(*os.File) (T, error)) (none T, _ error) {
	u := r.rights()
	if r.deadline.IsZero() {
		r.deadline = time.Now().Add(readLimit)
	}
	if r.files--; r.files < 0 {
		return none, fmt.Errorf("read %s: %w", path, errOverBudget)
	}
	ctx, cancel := context.WithDeadlineCause(context.Background(), r.deadline, fmt.Errorf("read %s: %w", path, ErrNoAnswer))
	defer cancel()
	leave, ok := underWay.enter(&request{u.user, path, r.deadline})
	if !ok {
		return none, fmt.Errorf("read %s: %w", path, ErrNoAnswer)
	}
	return AwaitGuarded(ctx, func() (value T, _ error) {
		defer leave()
		try := func(check func(*os.File) error) error {
			f, err := open(path)
			if err != nil {
				return err
			}
			defer f.Close()
			if err = check(f); err == nil {
				value, err = use(f)
			}
			return err
		}
		anyFile := func(*os.File) error { return nil }
		var err error
		if os.Geteuid() != 0 { // this process has no rights that it must not lend
			err = try(anyFile)
		} else if err = asThreadOf(u, func() error { return try(anyFile) }); errors.Is(err, errNoThreadUser) {
			err = try(u.allow)
		}
		return value, err
	})
}

// A request is a call for a file, which cannot be taken back.
type request struct {
	user int
	path string
	due  time.Time
}

// requests are those that have not returned.
type requests struct {
	mu  sync.Mutex
	all map[*request]bool
}

var underWay = requests{all: map[*request]bool{}}

// enter refuses a file that is overdue already. So a dead server costs one thread and one wait, however often it is asked.
func (q *requests) enter(r *request) (leave func(), ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	overdue, now := 0, time.Now()
	for other := range q.all {
		if other.user == r.user && !now.Before(other.due) {
			if overdue++; other.path == r.path || overdue >= mostOverdue {
				return nil, false
			}
		}
	}
	q.all[r] = true
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.all, r)
	}, true
}
