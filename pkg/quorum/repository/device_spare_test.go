package repository

import (
	"bytes"
	"crypto/rand"
	"os"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// These tests need a real AIX disk. selftest.sh -d runs them.

func spareDisk(t *testing.T) host.Disk {
	t.Helper()
	name := os.Getenv("HOLDFAST_SPARE_DISK")
	if name == "" || !host.OnAIX() {
		t.Skip("needs AIX and a spare disk")
	}
	disk, err := host.FindDisk(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return disk
}

func TestSpareDiskIsEmpty(t *testing.T) {
	disk := spareDisk(t)
	if found, err := Signature("/dev/" + disk.Name); err != nil {
		t.Fatal(err)
	} else if found != "" {
		t.Fatalf("it holds %s", found)
	}
}

// The first and last blocks of a volume are written, read through another descriptor, and restored.
func TestSpareDiskSupportsRawIO(t *testing.T) {
	path := host.ByPVID + spareDisk(t).PVID
	writer, size, err := OpenDevice(path, true, false)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	reader, _, err := OpenDevice(path, false, false)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	t.Logf("%d bytes", size)
	for _, block := range []int64{0, size/BlockSize - 1} {
		was, written, read := alignedBlocks(1), alignedBlocks(1), alignedBlocks(1)
		rand.Read(written)
		if err := readBlocks(reader, was, block); err != nil {
			t.Fatal(err)
		}
		for _, want := range [][]byte{written, was} {
			if err := writeBlocks(writer, want, block); err != nil {
				t.Fatal(err)
			}
			if err := readBlocks(reader, read, block); err != nil || !bytes.Equal(read, want) {
				t.Errorf("block %d is not read as it was written: %v", block, err)
			}
		}
	}
}
