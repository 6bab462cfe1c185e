package systemd

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// pathCondition matches a condition or assertion that a file exists. It leaves out those that are negated or are one
// of several alternatives, and files outside the directories of installed software, which a dependency may create.
var pathCondition = regexp.MustCompile(`^(?:Assert|Condition)(?:PathExists|PathIsDirectory|FileNotEmpty|FileIsExecutable)\s*=\s*(/(?:etc|usr|opt|s?bin)/.*)$`)

// conditionReset matches an empty setting, which drops the conditions or the assertions before it.
var conditionReset = regexp.MustCompile(`^(Assert|Condition)\w+\s*=$`)

// neededFiles lists the files without which systemd would not start a unit. Any instance of a template loads, so these
// files distinguish a real instance from a mistyped one. systemctl show does not print conditions, so the unit files
// are read.
func (x *Units) neededFiles(u unit) []string {
	byKind := map[bool][]string{} // the key is true for assertions
	for _, file := range append([]string{u.fragment}, u.dropIns...) {
		text, _ := os.ReadFile(filepath.Join(x.o.Root, file)) // an unreadable file contributes no conditions
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			assertion := strings.HasPrefix(line, "Assert")
			if conditionReset.MatchString(line) {
				byKind[assertion] = nil
			} else if m := pathCondition.FindStringSubmatch(line); m != nil {
				if path := u.expand(m[1]); !strings.Contains(path, "%") {
					byKind[assertion] = append(byKind[assertion], path)
				}
			}
		}
	}
	return append(byKind[true], byKind[false]...)
}

// expand replaces the specifiers for the instance of a template: %i as it is written, and %I unescaped.
func (u unit) expand(text string) string {
	_, instance, _ := strings.Cut(strings.TrimSuffix(u.name, filepath.Ext(u.name)), "@")
	plain, err := strconv.Unquote(`"` + strings.ReplaceAll(instance, "-", "/") + `"`)
	if err != nil {
		return text
	}
	return strings.NewReplacer("%i", instance, "%I", plain).Replace(text)
}
