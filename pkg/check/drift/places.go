package drift

import (
	"regexp"
	"strings"
)

var (
	// PathInText matches an absolute path in a program's message.
	PathInText = regexp.MustCompile(`/[\w@+.-]+(?:/[\w@+.-]*[\w@+-])+`)
	// PlaceInText matches a path with the number of a line. Its first group is the path.
	PlaceInText = regexp.MustCompile(`(` + PathInText.String() + `)["']?(?:(?:[:\[(]|[,:]? (?:at )?line:? )[0-9]+|: [0-9]+:)`)
)

// OnlyPlaces is what may be shown of a message about files whose rights are not known.
func OnlyPlaces(text string) string {
	return strings.Join(append(PlaceInText.FindAllString(text, -1), "the message is not shown, because it may quote a private file"), ": ")
}
