package executor

import (
	"os"
	"strings"
	"sync/atomic"
)

// localeFiles name the system's locale: on most Linux systems, on Debian, and on AIX.
var localeFiles = []string{"/etc/locale.conf", "/etc/default/locale", "/etc/environment"}

// lastLocale saves monitors, of which hundreds run each second, from reading the files.
var lastLocale atomic.Pointer[[]string]

// locale returns the locale variables for a command. The site's own programs get the site's locale. Programs whose
// output Holdfast parses get C: the system's tools, fence agents, and agents that describe themselves.
func (c Command) locale() []string {
	if c.Trusted || c.Scope.Kind == "fence" || c.Op == "meta-data" {
		return []string{"LC_ALL=C"}
	}
	if last := lastLocale.Load(); last != nil && c.Unrecorded {
		return *last
	}
	env := siteLocale(os.Environ(), localeFiles)
	lastLocale.Store(&env)
	return env
}

// siteLocale takes the locale from the daemon's environment, or else from the first file that sets one.
func siteLocale(environment, files []string) []string {
	if env := localeVariables(environment); len(env) > 0 {
		return env
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		if env := localeVariables(strings.Split(string(text), "\n")); len(env) > 0 {
			return env
		}
	}
	return nil
}

// localeVariables picks the lines that set a locale. It leaves out LC_ALL, which would override the LANG of a script.
func localeVariables(lines []string) []string {
	var env []string
	for _, line := range lines {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		value, _, _ = strings.Cut(value, " ") // a comment may follow
		value = strings.Trim(value, `"'`)
		if value != "" && name != "LC_ALL" && (name == "LANG" || name == "LANGUAGE" || strings.HasPrefix(name, "LC_")) {
			env = append(env, name+"="+value)
		}
	}
	return env
}
