//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/test/machines"
)

const (
	// patience is the timeout for steps that are needed but not judged: a boot, a command, a repair.
	patience = 3 * time.Minute

	diskSize       = 512 << 20
	repositoryDisk = "repository"
	spareDisk      = "spare" // has an empty file system

	// outside is a directory of each machine that no service uses, and that the host sees as Dir/outside.
	outside = "/mnt/outside"
)

// A site is a room of machines with the three services installed, and a client. Sites share nothing.
type site struct {
	ctx      context.Context
	name     string
	services []*service
	room     *machines.Room
}

// open replaces the site's machines by new ones, which are off.
func (s *site) open(count int) (err error) {
	if err := s.close(); err != nil {
		return err
	}
	disks := map[string]int64{repositoryDisk: 64 << 20, spareDisk: diskSize}
	for _, v := range s.services {
		disks[v.name] = diskSize
	}
	s.room, err = machines.New(machines.Options{Machines: count, Subnet: subnet, Isolated: true, Disks: disks})
	return err
}

func (s *site) close() error {
	if s.room == nil {
		return nil
	}
	return s.room.Close()
}

func (s *site) boot(m *machines.Machine) error {
	err := m.Start()
	if err == nil && !within(s.ctx, patience, func() bool { err = m.Booted(s.ctx); return err == nil }) {
		return errors.Join(err, s.ctx.Err())
	}
	return err
}

// install boots the machines, and gives them the services as they are before the recipes.
func (s *site) install() error {
	const hosts = `printf '127.0.0.1 localhost\n` + subnet + `.1 node1\n` + subnet + `.2 node2\n' >/etc/hosts`
	for _, m := range s.room.Machines {
		if err := s.boot(m); err != nil {
			return err
		}
		script := []string{hosts}
		for _, v := range s.services {
			script = append(script, v.install)
			if m.Index == 1 {
				script = append(script, v.seed)
			}
		}
		if err := s.do(m, script...); err != nil {
			return err
		}
	}
	return s.do(s.room.Machines[0], "mkfs.ext4 -q "+machines.DiskPath(spareDisk))
}

// typeRecipes types either the recipes' commands for the cluster, or all the others.
func (s *site) typeRecipes(forCluster bool) error {
	for _, v := range s.services {
		for _, l := range v.lines {
			for _, m := range s.room.Machines {
				if !l.isFor(m.Name) || l.needsCluster() != forCluster {
					continue
				}
				if err := s.do(m, l.command); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// ask runs commands on a machine until one fails, and returns their output.
func (s *site) ask(m *machines.Machine, commands ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	script := strings.Join(commands, "\n")
	out, err := m.Run(ctx, "sh", "-ec", "umask 022; cd /\n"+script)
	if err != nil {
		err = fmt.Errorf("%s: %s# %s: %w: %s", s.name, m.Name, script, err, strings.TrimSpace(out))
	}
	return out, err
}

func (s *site) do(m *machines.Machine, commands ...string) error {
	_, err := s.ask(m, commands...)
	return err
}

// request returns nil if the client can write to the service and read from it.
func (s *site) request(v *service) error {
	ctx, cancel := context.WithTimeout(s.ctx, 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "-t", strconv.Itoa(s.room.Hub()), "-n", "sh", "-c", v.request)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/nonexistent"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // the shell and the client
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if answer := strings.TrimSpace(string(out)); err != nil || !strings.HasSuffix(answer, "served") {
		return fmt.Errorf("%s does not serve the client: %q", v.name, firstLine(answer))
	}
	return nil
}

func firstLine(text string) string {
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return first
}
