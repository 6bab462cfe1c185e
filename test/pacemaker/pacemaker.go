//go:build linux

package pacemaker

import (
	"context"
	_ "embed"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/test/machines"
)

//go:embed fence.sh
var fenceAgent string

// Unavailable returns the reason why this host cannot run Pacemaker, or nil if it can.
func Unavailable() error {
	for _, program := range []string{"corosync", "pacemakerd", "cibadmin", "crm"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("install corosync, pacemaker and crmsh: %w", err)
		}
	}
	return machines.Unavailable()
}

// A Cluster is Pacemaker on all machines of a room.
type Cluster struct{ room *machines.Room }

// Start enables and starts Pacemaker on the booted machines of a room, and loads a configuration in the language of crm.
// It does not wait for the resources. Until ctx ends, the stand-in stonith:fence_room switches machines off.
func Start(ctx context.Context, room *machines.Room, configuration string) (*Cluster, error) {
	c := &Cluster{room: room}
	files := map[string]string{"corosync.conf": c.corosyncConf(), "fence_room": fenceAgent, "cluster.crm": configuration}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(room.Shared, name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	go c.servePower(ctx)
	for _, m := range room.Machines {
		err := shell(ctx, m, "cd "+machines.SharedDir+` && install -m 644 corosync.conf /etc/corosync && install fence_room /usr/sbin &&
			find /var/lib/pacemaker /var/lib/corosync -type f -delete && systemctl enable --now corosync pacemaker`)
		if err != nil {
			return nil, err
		}
	}
	first := room.Machines[0]
	if err := c.Await(ctx, first, func(s Status) bool { return len(s.Online) == len(room.Machines) }); err != nil {
		return nil, err
	}
	return c, shell(ctx, first, "crm --force configure load update "+machines.SharedDir+"/cluster.crm")
}

func (c *Cluster) corosyncConf() string {
	twoNodes := 0
	if len(c.room.Machines) == 2 {
		twoNodes = 1
	}
	text := "totem {\n  version: 2\n  cluster_name: shop\n}\nlogging {\n  to_syslog: yes\n}\n" +
		fmt.Sprintf("quorum {\n  provider: corosync_votequorum\n  two_node: %d\n}\nnodelist {\n", twoNodes)
	for _, m := range c.room.Machines {
		text += fmt.Sprintf("  node {\n    name: %s\n    nodeid: %d\n    ring0_addr: %s\n  }\n", m.Name, m.Index, m.Address())
	}
	return text + "}\n"
}

// servePower carries out the requests of fence.sh.
func (c *Cluster) servePower(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		for _, m := range c.room.Machines {
			request := filepath.Join(c.room.Shared, m.Name+".off")
			if _, err := os.Stat(request); err == nil {
				m.Off()
				_ = os.Remove(request) // if this fails, the fencing times out
			}
		}
	}
}

func shell(ctx context.Context, m *machines.Machine, line string) error {
	if out, err := m.Run(ctx, "sh", "-c", line); err != nil {
		return fmt.Errorf("%s: %s: %w: %s", m.Name, line, err, out)
	}
	return nil
}

// A Status is what crm_mon shows on one machine.
type Status struct {
	Online []string
	// Roles has the role of each active resource by "resource@node": Started, Promoted or Unpromoted.
	Roles map[string]string
	// Attributes has the nodes' attributes by "name@node".
	Attributes map[string]string
	Text       string
}

// StatusOn asks Pacemaker on one machine.
func StatusOn(ctx context.Context, m *machines.Machine) (Status, error) {
	out, err := m.Run(ctx, "crm_mon", "--output-as=xml")
	s := Status{Roles: map[string]string{}, Attributes: map[string]string{}, Text: out}
	if err != nil {
		return s, fmt.Errorf("%s: crm_mon: %w", m.Name, err)
	}
	var resource, role, node string
	for d := xml.NewDecoder(strings.NewReader(out)); ; {
		token, err := d.Token()
		if err != nil {
			return s, nil
		}
		e, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		a := map[string]string{}
		for _, attribute := range e.Attr {
			a[attribute.Name.Local] = attribute.Value
		}
		if e.Name.Local == "node" {
			node = a["name"]
		}
		switch {
		case e.Name.Local == "resource":
			resource, role = a["id"], a["role"]
		case e.Name.Local == "attribute":
			s.Attributes[a["name"]+"@"+node] = a["value"]
		case a["online"] == "true":
			s.Online = append(s.Online, node)
		case a["cached"] != "": // a node inside a resource
			s.Roles[resource+"@"+node] = role
		}
	}
}

// Await waits until the status on a machine is as wanted, for at most five minutes. It gives up if a start has failed.
func (c *Cluster) Await(ctx context.Context, m *machines.Machine, wanted func(Status) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for last := ""; ; time.Sleep(500 * time.Millisecond) {
		s, err := StatusOn(ctx, m)
		switch {
		case err == nil && wanted(s):
			return nil
		case ctx.Err() != nil, strings.Contains(last, `fail-count="1000000"`):
			return errors.Join(ctx.Err(), fmt.Errorf("wait for Pacemaker on %s:\n%s\n%s", m.Name, last,
				m.Journal("-n", "60", "-u", "corosync", "-u", "pacemaker")))
		}
		last = s.Text
	}
}
