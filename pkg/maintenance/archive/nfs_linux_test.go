package archive

import (
	"os"
	"strings"
	"testing"
)

// A bind mount stands in for NFS. make vm VM=backup uses a real server.
func TestExportIsMountedOnlyForThisProcess(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting needs root")
	}
	dir, share, source := t.TempDir(), t.TempDir(), t.TempDir()
	points, program := exportPoints, mountProgram
	t.Cleanup(func() { exportPoints, mountProgram = points, program })
	exportPoints, mountProgram = dir+"/points", dir+"/mount"
	must(t, os.WriteFile(mountProgram, []byte("#!/bin/sh\nexec mount --bind \"${5#server:}\" \"$6\"\n"), 0o755))
	write(t, source+"/a", "content")

	if _, err := Create(t.Context(), "nfs://server"+share+"/missing", "c"); err == nil || !strings.Contains(err.Error(), "server must export") {
		t.Error(err)
	}
	s, err := Create(t.Context(), "nfs://server"+share, "c")
	must(t, err)
	defer s.Close()
	if left, err := os.ReadDir(exportPoints); len(left) > 0 || err != nil {
		t.Errorf("mount points: %v, %v", left, err)
	}
	image, err := s.Take(t.Context(), system, Files{Root: source}, Options{})
	must(t, err)
	_, err = os.Stat(share + "/" + image.String() + "/image.tar")
	must(t, err)
}
