//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/test/machines"
)

// A service is a resource group of the same name, with an address and an application.
type service struct {
	name string
	host int  // the last octet of its address. Changes also use the next two
	disk bool // it has a file system, on the shared disk of its name or on a copy of it
}

var (
	web      = service{"web", 100, false} // a systemd unit
	db       = service{"db", 110, true}   // an OCF agent
	shop     = service{"shop", 120, true} // scripts and a process monitor
	services = []service{web, db, shop}
)

func (v service) port() int    { return 8000 + v.host }
func (v service) copy() string { return v.name + "-copy" }

// brokenFile returns the file that keeps the application from starting on a machine. No check can detect that without
// starting it.
func (v service) brokenFile() string { return "/etc/" + v.name + ".broken" }

// serve runs the application. For each connection it writes to its file system and then answers with its name.
func (v service) serve() error {
	byHand := os.Remove("/run/"+v.name+".by-hand") == nil
	if _, err := os.Stat(v.brokenFile()); err == nil {
		return errors.New("a patch has broken this program")
	}
	var data *os.File
	if v.disk {
		found, _ := filepath.Glob("/srv/*/" + v.name + ".data")
		if len(found) == 0 {
			return errors.New("its file system is not mounted")
		}
		var err error
		if data, err = os.OpenFile(found[0], os.O_WRONLY|os.O_SYNC, 0); err != nil {
			return err
		}
	}
	l, err := net.Listen("tcp4", fmt.Sprintf(":%d", v.port()))
	if err != nil {
		return err
	}
	if err := register(machines.SharedDir, v.name, byHand); err != nil {
		return err
	}
	if err := v.announce(); err != nil {
		return err
	}
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		if data != nil {
			if _, err := data.WriteAt([]byte(time.Now().String()), 0); err != nil {
				return err
			}
		}
		fmt.Fprint(c, v.name)
		c.Close()
	}
}

// announce tells the start script or systemd that the application is ready.
func (v service) announce() error {
	if v != web {
		return os.WriteFile("/run/"+v.name+".pid", fmt.Appendln(nil, os.Getpid()), 0o644)
	}
	c, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = fmt.Fprint(c, "READY=1")
	return err
}

// A process is a running application. It holds a lock on a file in the shared directory, and the file's name describes
// it.
type process struct {
	service, node string
	pid           int
	byHand        bool
	file          string
}

const (
	processDir  = "processes"
	overlapFile = "overlaps"
)

// register announces this process, and then looks for a second one. If two overlap, at least one sees the other.
func register(shared, service string, byHand bool) error {
	node, err := os.Hostname()
	if err != nil {
		return err
	}
	name := fmt.Sprintf("%s %s %d %t %d", service, node, os.Getpid(), byHand, time.Now().UnixNano())
	fd, err := syscall.Open(filepath.Join(shared, name), syscall.O_CREAT|syscall.O_WRONLY, 0o644) // stays open until the process exits
	if err != nil {
		return err
	}
	if err := syscall.Flock(fd, syscall.LOCK_EX); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(shared, name), filepath.Join(shared, processDir, name)); err != nil {
		return err
	}
	for _, p := range processes(shared) {
		if p.service == service && p.node != node && !p.byHand && !byHand {
			text := fmt.Appendf(nil, "%s was started on %s while it ran on %s", service, node, p.node)
			return os.WriteFile(filepath.Join(shared, overlapFile), text, 0o644)
		}
	}
	return nil
}

// processes lists the applications that run on any machine, and removes the files of those that have exited.
func processes(shared string) []process {
	var all []process
	files, _ := filepath.Glob(filepath.Join(shared, processDir, "*"))
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			continue
		}
		if syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil {
			_ = os.Remove(file) // another reader may have been faster
		} else {
			words := strings.Fields(filepath.Base(file))
			pid, _ := strconv.Atoi(words[2])
			all = append(all, process{words[0], words[1], pid, words[3] == "true", file})
		}
		f.Close()
	}
	return all
}
