package shellscript

import (
	"os"
	"slices"
	"testing"
)

// An edit of a monitor's profile must be noticed, but not that of a file in which the application keeps its state.
func TestSourcedListsProfilesButNoState(t *testing.T) {
	got := Sourced("/ha/monitor", []byte("#!/bin/ksh\n# . /etc/old.env\n. /home/db/.profile\n. $(dirname $0)/common\n. /run/db.state\n"))
	if want := []string{"/home/db/.profile", "/ha/common"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A syntax error in a script that the monitor calls had a healthy application restarted. Its pid file is no such script.
func TestSourcedListsCalledScripts(t *testing.T) {
	dir, typo := t.TempDir(), "#!/bin/sh\nif true; then\n"
	for name, text := range map[string]string{"status": typo, "pid": "17\n"} {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	got := Sourced(dir+"/monitor", []byte("#!/bin/sh\n/usr/bin/ldd\n$(dirname $0)/status $(cat $(dirname $0)/pid)\n"))
	if !slices.Equal(got, []string{dir + "/status"}) {
		t.Errorf("got %q", got)
	}
	if !HasSyntaxError([]byte(typo)) || HasSyntaxError([]byte(typo+":\nfi\n")) {
		t.Error("the syntax is misjudged")
	}
}
