// Package lastword lets a deadman leave the reason of a reset on the disk, for the next boot, when its daemon cannot.
//
// The deadman never waits for a disk. It sends one byte to its scribe, a second process, through a pipe that does not
// block, shortly before the lease ends. It does not look for an answer, so a slow, stopped or dead scribe can cost the
// reason, but cannot delay the reset. No lease depends on the file.
//
// The deadman reads no node file. So the daemon says where the file is, in another one beside the deadman's socket.
package lastword

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// A Signal is what a deadman sends.
type Signal byte

// The signals.
const (
	Calm        Signal = 'c' // the danger has passed
	DaemonHung  Signal = 'h'
	DaemonEnded Signal = 'g'
)

var reasons = map[Signal]string{
	DaemonHung:  "its lease ran out, because its daemon hung, as under heavy load",
	DaemonEnded: "its lease ran out, because its daemon had ended and did not start again",
}

// A Word says that a boot was about to be reset. It is stored as three lines.
type Word struct {
	BootID string
	At     time.Time
	Why    string
}

func direction(socket string) string { return socket + ".word" }

// Direct tells the scribe of a deadman's socket where to write, and what this boot is called.
func Direct(socket, path, bootID string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(socket), 0o700), os.WriteFile(direction(socket), []byte(bootID+"\n"+path), 0o600))
}

// Read reads a word.
func Read(path string) (Word, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Word{}, err
	}
	if lines := strings.Split(string(text), "\n"); len(lines) == 4 {
		if at, err := strconv.ParseInt(lines[1], 10, 64); err == nil {
			return Word{BootID: lines[0], At: time.UnixMilli(at), Why: lines[2]}, nil
		}
	}
	return Word{}, fmt.Errorf("%s is incomplete", path)
}

// Scribe follows a deadman's signals until they end.
func Scribe(signals io.Reader, socket string) error {
	for b := make([]byte, 1); ; {
		if _, err := signals.Read(b); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := write(socket, reasons[Signal(b[0])]); err != nil && !errors.Is(err, fs.ErrNotExist) {
			fmt.Fprintln(os.Stderr, "cldeadman: cannot write down the reason of a reset:", err)
		}
	}
}

// write stores the reason, or an empty file without one.
func write(socket, why string) error {
	where, err := os.ReadFile(direction(socket))
	if err != nil {
		return err
	}
	bootID, path, _ := strings.Cut(string(where), "\n")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if why != "" {
		_, err = fmt.Fprintf(f, "%s\n%d\n%s\n", bootID, time.Now().UnixMilli(), why)
	}
	return errors.Join(err, f.Sync(), f.Close())
}
