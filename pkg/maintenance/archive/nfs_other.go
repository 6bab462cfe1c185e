//go:build !linux

package archive

import (
	"context"
	"errors"
	"io"
	"os"
)

func mountArgs(source, point string) []string { return []string{"-o", exportOptions, source, point} }

// holdExport leaves the mount where it is, so that mksysb and savevg can write there.
func holdExport(url, point string) (place, error) {
	return export{directory: directory(point), url: url, release: func() error { return removeMount(point) }}, nil
}

// removeMount uses -f so that umount does not wait for a server that is down (IBM, "umount or unmount Command").
func removeMount(point string) error {
	_, err := Command{Path: "umount", Args: []string{"-f", point}}.Stream(context.Background(), io.Discard)
	return errors.Join(err, os.Remove(point))
}
