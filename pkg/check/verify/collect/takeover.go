package collect

import (
	"context"
	"fmt"
	"os"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// The functions in this file are the parts of a verification that are cheap enough to repeat every few seconds.

// NoAutoMounts lists the mount points in the system's table that are not mounted at boot.
func NoAutoMounts(ctx context.Context) []string {
	l := &looker{facts: &verify.Facts{}}
	_ = lookBootTable(ctx, l) // a table that cannot be read lists nothing, and a verification reports it
	var points []string
	for _, m := range l.facts.Boot {
		if !m.Auto {
			points = append(points, m.Point)
		}
	}
	return points
}

// CheckInterpreter says why the system could not execute a program, judging by its first line. It does not report a
// program that is missing or unreadable.
func CheckInterpreter(path string) error {
	file, err := safepath.OpenRegular(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	head := make([]byte, 256)
	n, _ := file.Read(head)
	var f verify.File
	readHead(head[:n], &f)
	switch {
	case f.NoHead:
		return fmt.Errorf("%s is not a program and does not begin with #!", path) //nolint:revive,staticcheck // #! is a name
	case f.CRLF:
		return fmt.Errorf("the first line of %s ends with a carriage return", path)
	case f.Script == "":
		return nil
	}
	if _, err := os.Stat(f.Script); err != nil {
		return fmt.Errorf("%s needs %s, which is not installed", path, f.Script)
	}
	return nil
}
