package fileattr

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const programLimit = 5 * time.Second

// aixPrograms are the directories of aclget, aclput and getea. They have been tried only as stand-ins that follow IBM's manuals.
type aixPrograms []string

var (
	basePermissions     = regexp.MustCompile(`(?im)^\s*base permissions`)
	extendedPermissions = regexp.MustCompile(`(?im)^\s*(permit|deny|specify)\s`)
)

func (dirs aixPrograms) run(input, program, path string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), programLimit)
	defer cancel()
	at := slices.IndexFunc(dirs, func(dir string) bool { _, err := os.Stat(filepath.Join(dir, program)); return err == nil })
	var complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(dirs[max(at, 0)], program), path)
	cmd.Stdin, cmd.Stderr, cmd.Env, cmd.WaitDelay = strings.NewReader(input), &complaint, []string{"LC_ALL=C"}, time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(complaint.Bytes()))
	}
	return string(out), nil
}

func (dirs aixPrograms) read(f *os.File, a *Attributes) error {
	list, err := dirs.run("", "aclget", f.Name())
	if err != nil {
		return fmt.Errorf("read its access list: %w", err)
	}
	if !basePermissions.MatchString(list) || extendedPermissions.MatchString(list) { // the first is one of NFS4
		a.AIXList = list
	}
	// It fails on a file system that has no named attributes.
	if named, _ := dirs.run("", "getea", f.Name()); strings.TrimSpace(named) != "" {
		a.Obstacle = "it has extended attributes, as getea shows, and Holdfast cannot copy those on AIX"
	}
	return nil
}

// apply sets the mode first, because chmod disables extended permissions. Until the list is there, only the owner has rights.
func (dirs aixPrograms) apply(f *os.File, a *Attributes) error {
	if a.AIXList == "" {
		return a.setMode(f)
	}
	if err := (&Attributes{Mode: a.Mode &^ 0o077}).setMode(f); err != nil {
		return err
	}
	if _, err := dirs.run(a.AIXList, "aclput", f.Name()); err != nil {
		return fmt.Errorf("set its access list: %w", err)
	}
	return nil
}
