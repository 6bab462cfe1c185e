package rescue

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/rebuild"
)

// extractBootFiles copies "kernel", "initrd" and "menu" from a rescue ISO into a directory. It returns false if the ISO
// has no files for a network boot, as on Power.
func extractBootFiles(ctx context.Context, xorriso, iso, dir string) (bool, error) {
	run := func(out io.Writer, args ...string) error {
		args = append([]string{"-no_rc", "-osirrox", "on", "-indev", iso}, args...) // -no_rc works only in the first place
		if _, err := (archive.Command{Path: xorriso, Args: args, Dir: "/"}).Stream(ctx, out); err != nil {
			return fmt.Errorf("take the kernel out of the rescue ISO: %w", err)
		}
		return nil
	}
	var listing strings.Builder
	if err := run(&listing, "-find", "/"); err != nil {
		return false, err
	}
	files, ok := rules.FindBootFiles(listing.String())
	if !ok {
		return false, nil
	}
	menu := filepath.Join(dir, "menu")
	args := []string{"-extract", files.Kernel, filepath.Join(dir, "kernel"), "-extract", files.Initrd, filepath.Join(dir, "initrd")}
	if files.Menu != "" {
		args = append(args, "-extract", files.Menu, menu)
	} else if err := os.WriteFile(menu, nil, 0o600); err != nil {
		return false, err
	}
	return true, run(io.Discard, args...)
}
