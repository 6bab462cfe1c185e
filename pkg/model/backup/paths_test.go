package backup

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestSplitNameIsDetected(t *testing.T) {
	for text, want := range map[string]bool{"My Music": true, `"My Music"`: false, "a,b": false, "/a /b": false, "core *.tmp": false} {
		if got := SplitName(text); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

func TestSplitPaths(t *testing.T) {
	for text, want := range map[string]string{
		"/a /b":                      "/a|/b",
		" /a , /b,,\n/c ":            "/a|/b|/c",
		"/run/data/My Music":         "/run/data/My Music",
		"/my files/a /other  files/": "/my files/a|/other  files/",
		"/var/cache *.tmp core":      "/var/cache|*.tmp|core",
		"core *.tmp":                 "core|*.tmp",
		"My Music,*.tmp":             "My Music|*.tmp",
		`"My Music" '/a,b'`:          "My Music|/a,b",
		`My\ Music /a\,b /c\[1]`:     `My Music|/a,b|/c\[1]`,
		"/home/o'neil /home/d'arcy":  "/home/o'neil|/home/d'arcy",
		"cache tmp":                  "cache|tmp",
		`"/a`:                        "refused",
		`"/a b"/c`:                   "refused",
	} {
		list, err := SplitPaths(text)
		if err != nil {
			list = []string{"refused"}
		}
		if got := strings.Join(list, "|"); got != want {
			t.Errorf("%s: %s (%v), want %s", text, got, err, want)
		}
	}
}

func TestJoinedPathsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		paths := rapid.SliceOf(rapid.StringOfN(rapid.SampledFrom([]rune(`/a ,*"'\`)), 1, 6, -1)).Draw(t, "paths")
		if back, err := SplitPaths(JoinPaths(paths)); err != nil || !slices.Equal(back, paths) {
			t.Fatalf("%s is read as %q, %v", JoinPaths(paths), back, err)
		}
	})
}

func TestMisleadingExcludesAreRefused(t *testing.T) {
	for pattern, refused := range map[string]bool{"tmp/": true, "data/priv": true, "*/cache": true, "./x": true, "/tmp/": false, "*.tmp": false} {
		if err := CheckExclude(pattern); (err != nil) != refused {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}

func TestRecipients(t *testing.T) {
	const key = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
	if err := CheckRecipient(key); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{"yes", strings.Replace(key, "3z", "z3", 1), key[:61], "AGE-SECRET-KEY-1QQQ"} {
		if err := CheckRecipient(bad); err == nil || strings.Contains(err.Error(), bad) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}
