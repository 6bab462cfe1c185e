//go:build linux

package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/test/machines"
)

// A cluster is a site of two nodes with a repository disk. Between rounds, one node holds all groups.
type cluster struct {
	site
	options
	holder, standby *machines.Machine
}

var tokenWord = regexp.MustCompile(`TOKEN=\S+`)

// build makes the cluster on new machines, as the documentation does.
func (c *cluster) build() error {
	if err := c.open(2); err != nil {
		return err
	}
	c.holder, c.standby = c.room.Machines[0], c.room.Machines[1]
	return inTurn(
		func() error { return c.room.Install(c.bin, c.units) },
		c.install,
		func() error { return c.typeRecipes(false) },
		c.form,
		func() error { return c.typeRecipes(true) },
		c.gather,
		c.settle,
	)
}

func inTurn(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) form() error {
	const enable = "systemctl enable --now holdfast-deadman holdfast"
	out, err := c.ask(c.holder, enable,
		"clmgr add cluster shop NODES=node1,node2 REPOSITORIES="+machines.DiskPath(repositoryDisk),
		"clmgr modify cluster PROFILE="+c.profile)
	if err != nil {
		return err
	}
	if err := c.do(c.standby, enable, "clmgr join cluster "+tokenWord.FindString(out)); err != nil {
		return err
	}
	return c.do(c.holder, "clmgr -f format repository", "clmgr online cluster")
}

func (c *cluster) check(m *machines.Machine) verdict {
	out, _ := m.Run(c.ctx, "clmgr", "-o", "json", "check") // it has its own timeout, and fails whenever it warns
	return parseVerdict(out)
}

func (c *cluster) groups() string { return strings.Join(names(c.services), ",") }

func (c *cluster) move(groups string, to *machines.Machine) error {
	return c.do(to, "clmgr move resource_group "+groups+" TIMEOUT=90 NODE="+to.Name)
}

// gather brings all groups to the holder.
func (c *cluster) gather() error {
	for _, v := range c.services {
		if c.do(c.holder, "mountpoint -q "+v.mountPoint) != nil {
			return c.move(c.groups(), c.holder)
		}
	}
	return nil
}

func (c *cluster) swap() { c.holder, c.standby = c.standby, c.holder }

// intact returns an error if a node is off. A watchdog resets it if the host is too busy.
func (c *cluster) intact() error {
	if c.holder.Init() == 0 || c.standby.Init() == 0 {
		return errors.New("a node was reset")
	}
	return nil
}

// trouble returns nil if both nodes say that all is well, and the client is served.
func (c *cluster) trouble() error {
	for _, m := range c.room.Machines {
		if v := c.check(m); !v.well() {
			return fmt.Errorf("%s says: %s", m.Name, v.Text)
		}
	}
	for _, v := range c.services {
		if err := c.request(v); err != nil {
			return err
		}
	}
	return nil
}

// settle waits until all is well. After a minute it clears the failures that the cluster remembers.
func (c *cluster) settle() error {
	var err error
	well := func() bool { err = c.trouble(); return err == nil || c.intact() != nil || !pause(c.ctx, time.Second) }
	if !within(c.ctx, time.Minute, well) && c.ctx.Err() == nil {
		say("%s is not well after a minute, so its groups are cleared: %v", c.name, err)
		c.clear()
		within(c.ctx, time.Minute, well)
	}
	return errors.Join(err, c.ctx.Err())
}

func (c *cluster) clear() {
	_ = c.do(c.holder, "clmgr clear resource_group "+c.groups()+" TIMEOUT=30") // the next wait shows the effect
}

// crash pulls the holder's plug, and reports whether the other node then serves all of these services.
func (c *cluster) crash(services []*service) bool {
	// Once one service has arrived, the others have begun to start too, and need not get the whole time.
	const takeover, straggler = 75 * time.Second, 20 * time.Second
	c.holder.Off()
	c.swap()
	serves := func(v *service) bool { return c.request(v) == nil }
	fails := func(v *service) bool { return !serves(v) }
	return within(c.ctx, takeover, func() bool { return slices.ContainsFunc(c.services, serves) }) &&
		within(c.ctx, straggler, func() bool { return !slices.ContainsFunc(services, fails) })
}

// rejoin boots the node that has crashed, and leaves the groups on the survivor.
func (c *cluster) rejoin() error {
	c.clear() // first, or the group that failed would start on the other node, and have to be moved back
	if err := c.boot(c.standby); err != nil {
		return err
	}
	c.clear()
	var err error
	within(c.ctx, time.Minute, func() bool { err = c.gather(); return err == nil })
	for _, v := range c.services {
		if c.request(v) != nil { // it may have started with spoilt settings, and then it still has them
			_ = c.do(c.holder, "clmgr restart resource_group "+v.name+" TIMEOUT=30") // the next wait shows the effect
		}
	}
	return err
}
