package groups

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestStartsOutlastTheDaemonButNotTheBoot(t *testing.T) {
	path, log := filepath.Join(t.TempDir(), "started.json"), slog.New(slog.DiscardHandler)
	first := OpenStarts(path, "boot 1", log)
	first.isPartial(false)
	first.add("db")
	first.add("web")
	first.drop("web")
	first.store()

	next := OpenStarts(path, "boot 1", log)
	if partial, _ := next.isPartial(true); partial || !slices.Equal(next.names(), []string{"db"}) {
		t.Errorf("the next daemon finds %v, partial: %v", next.names(), partial)
	}
	if names := OpenStarts(path, "boot 2", log).names(); len(names) > 0 {
		t.Errorf("the next boot finds %v", names)
	}
}

// An old record would make the next daemon deny what its predecessor has started since.
func TestStartsThatCannotBeStoredLeaveNoRecord(t *testing.T) {
	path, log := filepath.Join(t.TempDir(), "started.json"), slog.New(slog.DiscardHandler)
	first := OpenStarts(path, "boot", log)
	first.isPartial(false)
	first.store()
	if err := os.Mkdir(path+".new", 0o700); err != nil {
		t.Fatal(err)
	}
	first.add("db")
	first.store()
	if !slices.Equal(first.names(), []string{"db"}) {
		t.Errorf("this daemon knows %v", first.names())
	}
	if partial, _ := OpenStarts(path, "boot", log).isPartial(true); !partial {
		t.Error("the next daemon relies on the record")
	}
}

func TestStartsFollowTheirResourcesIntoAnotherDefinition(t *testing.T) {
	path, log := filepath.Join(t.TempDir(), "started.json"), slog.New(slog.DiscardHandler)
	first := OpenStarts(path, "boot", log)
	first.add("shop", "address 1", "application db", "device new")
	first.follow(map[string][]string{"shop": {"address 1", "address 2", "application db", "device new"}, "mail": {"address 3"}})
	first.store()

	next := OpenStarts(path, "boot", log)
	restored := map[string][]string{"db": {"application db"}, "web": {"address 2"}, "mail": {"address 3"}}
	next.follow(restored)
	want := map[string][]string{"db": {"application db"}, "web": {"address 2"}, "shop": {"address 1", "device new"}}
	if !maps.EqualFunc(next.groups, want, slices.Equal) {
		t.Errorf("the record is %v", next.groups)
	}
	next.drop("db")
	if next.follow(restored) {
		t.Errorf("a stopped group is back: %v", next.groups)
	}
}
