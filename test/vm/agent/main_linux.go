// Command vmagent runs commands in a test machine, on behalf of its host, over a virtio-serial port: that works with every cable pulled.
//
//	vmagent serve PORT                   in the machine
//	vmagent call SOCKET SECONDS COMMAND  on the host: prints the command's output, and exits with its status; 125: no answer
//	vmagent stamp DISK SLOT [ADDRESS]    in the machine: signs of life on a shared disk, with or only while it has the address
//	vmagent watch FILE[,FILE] REPORT     on the host: who gave signs, from when to when
//	vmagent append FILE REPORT [lock]    in the machine: writes lines to a file, and says how that went
//
// Requests and replies are JSON objects, one per line.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"
)

type request struct {
	ID      string `json:"id"`
	Command string `json:"command"`
	Seconds int    `json:"seconds"`
}

type reply struct {
	ID     string `json:"id"`
	Status int    `json:"status"`
	Output []byte `json:"output"`
}

func main() {
	switch {
	case len(os.Args) == 3 && os.Args[1] == "serve":
		for {
			if err := serve(os.Args[2]); err != nil {
				fmt.Fprintln(os.Stderr, "vmagent:", err)
			}
			time.Sleep(50 * time.Millisecond) // the port does not exist yet
		}
	case len(os.Args) == 5 && os.Args[1] == "call":
		status, err := call(os.Args[2], os.Args[3], os.Args[4])
		if err != nil {
			fmt.Fprintln(os.Stderr, "vmagent: no answer from the machine:", err)
		}
		os.Exit(status)
	case len(os.Args) == 4 && os.Args[1] == "watch":
		end(watch(os.Args[2], os.Args[3]))
	case len(os.Args) >= 4 && os.Args[1] == "stamp":
		end(stamp(os.Args[2], os.Args[3], strings.Join(os.Args[4:], "")))
	case len(os.Args) >= 4 && os.Args[1] == "append":
		end(appendLines(os.Args[2], os.Args[3], len(os.Args) > 4))
	}
	fmt.Fprintln(os.Stderr, "usage: vmagent serve PORT | call SOCKET SECONDS COMMAND | stamp DISK SLOT [ADDRESS] | watch FILE[,FILE] REPORT |\n  append FILE REPORT [lock]")
	os.Exit(2)
}

func end(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "vmagent:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// serve answers on the port. It never closes the port, because closing it when one host hangs up would discard data
// that the next has already sent.
func serve(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	var mu sync.Mutex
	var pending []byte
	chunk := make([]byte, 64<<10)
	for {
		n, err := f.Read(chunk)
		if n == 0 && err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			time.Sleep(50 * time.Millisecond) // nothing is connected on the host
			continue
		}
		pending = append(pending, chunk[:n]...)
		for {
			line, rest, whole := bytes.Cut(pending, []byte{'\n'})
			if !whole {
				break
			}
			pending = bytes.Clone(rest)
			var q request
			if json.Unmarshal(line, &q) != nil {
				continue // a partial line left by an earlier host
			}
			go func() {
				b, _ := json.Marshal(run(q))
				mu.Lock()
				defer mu.Unlock()
				_, _ = f.Write(append(b, '\n'))
			}()
		}
	}
}

func run(q request) reply {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(q.Seconds)*time.Second)
	defer cancel()
	c := exec.CommandContext(ctx, "/bin/bash", "-c", q.Command) //nolint:gosec // that is what it is for
	c.WaitDelay = time.Second
	c.Env = append(os.Environ(), "PATH=/prog:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root")
	out, err := c.CombinedOutput()
	r := reply{ID: q.ID, Output: out}
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		r.Status = 124
	case errors.As(err, &exit):
		r.Status = exit.ExitCode()
	case err != nil && !errors.Is(err, exec.ErrWaitDelay):
		r.Status, r.Output = 127, append(out, err.Error()...)
	}
	return r
}

func call(socket, seconds, command string) (int, error) {
	limit, err := strconv.Atoi(seconds)
	if err != nil {
		return 2, err
	}
	conn, err := net.DialTimeout("unix", socket, time.Second)
	if err != nil {
		return 125, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Duration(limit+5) * time.Second))
	q := request{ID: fmt.Sprintf("%d-%d", os.Getpid(), time.Now().UnixNano()), Command: command, Seconds: limit}
	b, err := json.Marshal(q)
	if err != nil {
		return 125, err
	}
	if _, err := conn.Write(append(append([]byte{'\n'}, b...), '\n')); err != nil { // terminates any line that an earlier host has started
		return 125, err
	}
	in := bufio.NewReader(conn)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return 125, err
		}
		var r reply
		if json.Unmarshal(line, &r) == nil && r.ID == q.ID {
			_, _ = os.Stdout.Write(r.Output)
			return r.Status, nil
		}
	}
}
