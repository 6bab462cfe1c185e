package shellscript

import "regexp"

var (
	scriptName = regexp.MustCompile(`\.(sh|ksh|bash|pl|py|jar)$`)
	ofSystem   = regexp.MustCompile(`^(/usr)?/(s?bin|lib[^/]*|share)/`)
	fleeting   = regexp.MustCompile(`^/(run|tmp|dev|proc|sys|var/(run|tmp|log|spool))/`)
)

// HasScriptName reports whether a file is named like one that an interpreter runs.
func HasScriptName(path string) bool { return scriptName.MatchString(path) }

// OfSystem reports whether a path lies where the system keeps its own programs and scripts.
func OfSystem(path string) bool { return ofSystem.MatchString(path) }

// Fleeting reports whether a path lies where nobody installs a program.
func Fleeting(path string) bool { return fleeting.MatchString(path) }
