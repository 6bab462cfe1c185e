package session

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"time"
)

// appendPatience is how long a command waits for a log line to be written.
const appendPatience = time.Second

// appendLine appends text to a log, and returns even if the disk stalls: then the operator needs clmgr most. A child
// does the writing, because a process cannot end while one of its threads waits for a disk.
func appendLine(path, text string) error {
	const flags = os.O_APPEND | os.O_WRONLY | NoFollow
	f, err := os.OpenFile(path, flags, 0) // O_CREATE would wait for a frozen file system even if the file is there
	if errors.Is(err, fs.ErrNotExist) {
		f, err = os.OpenFile(path, flags|os.O_CREATE, 0o600)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	cat := exec.Command("/bin/cat")
	cat.Stdin, cat.Stdout, cat.Dir = strings.NewReader(text), f, "/"
	if cat.Start() != nil {
		_, _ = f.WriteString(text)
		return nil
	}
	done := make(chan struct{})
	go func() { _ = cat.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(appendPatience):
	}
	return nil
}
