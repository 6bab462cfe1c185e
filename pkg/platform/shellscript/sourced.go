package shellscript

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Sourced lists the files that a script with this text reads with a dot, and the scripts that it calls, except the
// system's. It leaves out those in places for passing state, such as /run.
func Sourced(script string, text []byte) (paths []string) {
	s := Read(text)
	for _, name := range slices.Concat(s.Sources, s.Runs, s.Optional) {
		path := At(script, name)
		if slices.Contains(paths, path) || !strings.HasPrefix(name, beside) && Fleeting(name) {
			continue
		}
		if slices.Contains(s.Sources, name) || !OfSystem(path) && isScriptFile(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// isScriptFile is false for data and pid files, whose changes must not excuse a failure, and for compiled programs.
func isScriptFile(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
		return false
	}
	if HasScriptName(path) || info.Mode()&0o111 == 0 {
		return HasScriptName(path)
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 2)) // what cannot be read is no script
	return string(head) == "#!"
}

// HasSyntaxError reports whether the shell that a script names is known to refuse it.
func HasSyntaxError(text []byte) bool {
	shell := ShellOf(text)
	if shell == "" {
		return false
	}
	fault, err := SyntaxFault(context.Background(), shell, text)
	return err == nil && fault != ""
}
