package executor

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestSiteLocale(t *testing.T) {
	dir := t.TempDir()
	empty, set := filepath.Join(dir, "empty"), filepath.Join(dir, "set")
	for path, text := range map[string]string{
		empty: "#LANG=fr_FR.UTF-8\n",
		set:   "PATH=/bin\nLANG=\"de_DE.UTF-8\" # ours\nLC_TIME=en_GB.UTF-8\nLC_ALL=C\n",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files := []string{filepath.Join(dir, "missing"), empty, set}
	for _, c := range []struct{ environment, want []string }{
		{[]string{"LANG=ja_JP.UTF-8", "LC_ALL=C", "NOTIFY_SOCKET=/run/x"}, []string{"LANG=ja_JP.UTF-8"}},
		{[]string{"LC_ALL=C"}, []string{"LANG=de_DE.UTF-8", "LC_TIME=en_GB.UTF-8"}},
	} {
		if got := siteLocale(c.environment, files); !slices.Equal(got, c.want) {
			t.Errorf("with %v: got %v, want %v", c.environment, got, c.want)
		}
	}
}

func TestParsedCommandsUseCLocale(t *testing.T) {
	t.Setenv("LANG", "de_DE.UTF-8")
	for _, c := range []Command{{Trusted: true}, {Scope: Scope{Kind: "fence"}}, {Op: "meta-data"}} {
		if got := c.locale(); !slices.Equal(got, []string{"LC_ALL=C"}) {
			t.Errorf("%+v gets %v", c, got)
		}
	}
	if got := (Command{Op: OpStart}).locale(); !slices.Contains(got, "LANG=de_DE.UTF-8") || slices.Contains(got, "LC_ALL=C") {
		t.Errorf("a start script gets %v", got)
	}
}
