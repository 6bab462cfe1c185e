package executor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// An AppRecord records an executor's last action on an application. The zero value means that the application is
// stopped, or was never started in this boot.
type AppRecord struct {
	State     AppState `json:"state"`
	Processes bool     `json:"processes,omitempty"` // the start left processes behind; used only for scripts
	Began     uint64   `json:"began,omitempty"`     // Ticks before the start, which cannot own older processes; 0 if unknown
	Ended     uint64   `json:"ended,omitempty"`     // Ticks by which the start has handed over whatever it hands to a supervisor
	Programs  []string `json:"programs,omitempty"`  // fingerprints of the processes that the start left running
	Heirs     []Heir   `json:"heirs,omitempty"`     // the processes that it has presumably left without markers
	Instance  string   `json:"instance,omitempty"`  // for an agent's application: a key that identical instances share
	Boot      string   `json:"boot"`                // set by Save
}

// AppState is how far an application got. It is empty if the application is stopped.
type AppState string

// The states of an AppRecord.
const (
	AppStarting AppState = "starting"
	AppStarted  AppState = "started"
	AppFailed   AppState = "failed"
)

// AppRecords stores the state of applications for one boot. Together with the processes, a record shows whether an
// application belongs to this node. It is replaced atomically but not flushed to disk, because it is void after a
// machine crash. Two callers must not use the same application at once.
type AppRecords struct {
	run         *Runner
	dir, prefix string
}

// NewAppRecords keeps records in a directory below the runner's, in files whose names begin with the prefix.
func NewAppRecords(run *Runner, dir, prefix string) AppRecords { return AppRecords{run, dir, prefix} }

func (x AppRecords) path(r Resource) string {
	name := strings.NewReplacer("/", "%2F", "%", "%25").Replace(r.Group + "@" + r.Name)
	return filepath.Join(x.run.Dir(), x.dir, x.prefix+name+".json")
}

// Load reads the application's record. A power cut can leave an incomplete file, if the file was renamed but its
// content never reached the disk. That cannot happen within one boot, so such a file is ignored.
func (x AppRecords) Load(r Resource) (AppRecord, error) {
	var rec AppRecord
	f, err := os.Open(x.path(r))
	if errors.Is(err, os.ErrNotExist) {
		return rec, nil
	}
	if err != nil {
		return rec, fmt.Errorf("read the state of application %s: %w", r.Name, err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 64<<10))
	if err != nil {
		return rec, fmt.Errorf("read the state of application %s: %w", r.Name, err)
	}
	if json.Unmarshal(text, &rec) != nil {
		return AppRecord{}, nil
	}
	if rec.Boot != x.run.BootID() {
		return AppRecord{}, nil
	}
	return rec, nil
}

// Others yields the records of the other applications, with scopes of the same kind as r.
func (x AppRecords) Others(r Resource) iter.Seq2[Scope, AppRecord] {
	return func(yield func(Scope, AppRecord) bool) {
		files, _ := filepath.Glob(filepath.Join(x.run.Dir(), x.dir, x.prefix+"*.json"))
		for _, f := range files {
			text, err := os.ReadFile(f)
			var rec AppRecord
			if f == x.path(r) || err != nil || json.Unmarshal(text, &rec) != nil || rec.Boot != x.run.BootID() {
				continue
			}
			s, name := ScopeOf(r), strings.TrimSuffix(strings.TrimPrefix(filepath.Base(f), x.prefix), ".json")
			s.Group, s.Name, _ = strings.Cut(strings.NewReplacer("%2F", "/", "%25", "%").Replace(name), "@")
			if !yield(s, rec) {
				return
			}
		}
	}
}

// Same returns the name of another application whose record has that instance, or "".
func (x AppRecords) Same(r Resource, instance string) string {
	for s, rec := range x.Others(r) {
		if rec.Instance == instance {
			return fmt.Sprintf("application %s of group %s", s.Name, s.Group)
		}
	}
	return ""
}

// Save replaces the application's record.
func (x AppRecords) Save(r Resource, rec AppRecord) error {
	path := x.path(r)
	if rec.State == "" {
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("record that application %s was stopped: %w", r.Name, err)
		}
		return nil
	}
	rec.Boot = x.run.BootID()
	data, err := json.Marshal(rec)
	if err == nil { // works on a full disk too, so that a group can leave it
		err = durable.Retry(path, func() error {
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				return err
			}
			return durable.Replace(path, data)
		})
	}
	if err != nil {
		return fmt.Errorf("record that application %s is %s: %w", r.Name, rec.State, err)
	}
	return nil
}
