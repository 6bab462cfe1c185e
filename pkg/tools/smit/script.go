package smit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// scriptName is the record of what was run, below the home directory: a script that runs it again.
const scriptName = ".holdfast/clsmit.script"

// quote writes words so that a shell reads each as it is.
func quote(words []string) string {
	var out []string
	for _, w := range words {
		out = append(out, shellwords.QuoteIfNeeded(w))
	}
	return strings.Join(out, " ")
}

// record appends a command to the script in the home directory. A command whose secrets were removed is written as a
// comment, because rerunning it would do something else.
func record(home string, words []string, secret bool, now time.Time) error {
	if home == "" {
		return fmt.Errorf("HOME is not set")
	}
	path := filepath.Join(home, scriptName)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	line := quote(words)
	if secret {
		line = "# with secrets in place of ***: " + line
	}
	_, err = fmt.Fprintf(f, "# %s\n%s\n", now.Format("2006-01-02 15:04:05 -0700"), strings.ReplaceAll(line, "\n", " "))
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}
