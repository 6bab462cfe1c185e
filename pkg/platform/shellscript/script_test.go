package shellscript

import (
	"slices"
	"strings"
	"testing"
)

func TestUserIsFoundInEveryUsualForm(t *testing.T) {
	for text, want := range map[string]string{
		"timeout 60 su - shop -c up":              "shop",
		"case $1 in start) su shop -c up ;; esac": "shop",
		"su - \\\n shop -c up":                    "shop",
		"su - ${U:-shop} -c up":                   "shop",
		"U=shop; nohup sudo -n -u $U up &":        "shop",
		`su -s /bin/sh -c "up now" shop`:          "shop",
		"cat <<E\nsu - shop\nE":                   "",
		"echo cannot su shop # su - other":        "",
		"su - $WHO -c up":                         "",
	} {
		if got := strings.Join(Read([]byte(text)).Users, " "); got != want {
			t.Errorf("%q: got the users %q, want %q", text, got, want)
		}
	}
}

// The parser knows neither compound variables nor discipline functions.
func TestTextBehindKornSyntaxIsRead(t *testing.T) {
	s := Read([]byte("#!/bin/ksh\n. /ha/one\nfor ((;;)) { print ${.sh.version}; }\nprint ${ date; } ${.sh.file}\n. /ha/two\n"))
	if !slices.Equal(s.Sources, []string{"/ha/one", "/ha/two"}) || !s.Partly {
		t.Errorf("got %+v", s)
	}
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{"su - a -c \"sh -c 'x >/y'\"", "A=/a; A=$A$A$A; $A", "((((((((((", "[ -x /a ] && /a", "su <<E\n. /a\nE", ". ", "env"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if s := Read(text); len(s.Runs) > maxNamed || len(s.RunsAs) > maxNamed {
			t.Errorf("it names %d programs", len(s.Runs))
		}
	})
}
