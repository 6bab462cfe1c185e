package drift

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

var interpreter = regexp.MustCompile(`(^|/)((ba|da|m?k)?sh|perl|python|ruby|node|java)[0-9.]*$`)

// LaunchedBy returns the program of a command line, or the script that it gives to an interpreter. It is "" unless that is
// named by its path.
func LaunchedBy(words []string) string {
	if len(words) > 1 && interpreter.MatchString(words[0]) {
		if words = words[1:]; len(words) > 1 && slices.Contains([]string{"-jar", "-w", "-u", "-e", "-x"}, words[0]) {
			words = words[1:]
		}
	}
	if len(words) == 0 || !filepath.IsAbs(words[0]) || strings.ContainsAny(words[0], " :") || shellscript.Fleeting(words[0]) {
		return ""
	}
	return filepath.Clean(words[0])
}

// OwnProgram returns the program that a command line runs, unless that is the system's or not named by its path.
func OwnProgram(words []string) string {
	for i, word := range words {
		if i == 0 && (!filepath.IsAbs(word) || shellscript.OfSystem(word)) && !interpreter.MatchString(word) {
			break
		}
		if filepath.IsAbs(word) && !shellscript.OfSystem(word) && !shellscript.Fleeting(word) {
			return word
		}
	}
	return ""
}
