package preflight

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// An account has the ids of a user or of a file's owner, and the name of the user's primary group.
type account struct {
	UID   string `json:"uid"`
	GID   string `json:"gid"`
	Group string `json:"group,omitempty"`
}

// addUser notes the ids of an account that may own the data.
func (c *nodeCheck) addUser(ctx context.Context, name string) {
	u, err := users.System.ByName(ctx, users.User, name)
	if err != nil || u.ID == 0 {
		return
	}
	g, _ := users.System.ByID(ctx, users.Group, u.Group) // a group may have no name
	c.Users[name] = account{UID: strconv.Itoa(u.ID), GID: strconv.Itoa(u.Group), Group: g.Name}
}

// owner checks that an account has the same ids on all nodes, because the files on the shared disk belong to numbers.
func (c *comparison) owner(name string) {
	source := c.ownerNode(name)
	c.userID(name, source)
	c.groupID(name, source)
	for _, device := range c.devices() {
		c.strangeOwner(name, device)
	}
}

// strangeOwner reports a disk whose files belong to an id that the user has on no node. If another account has that id,
// the disk probably holds another service's data. Only a mount point that the user owns proves that it needs the top
// directory; otherwise this is a warning.
func (c *comparison) strangeOwner(name, device string) {
	filled := func(r report) bool { d := r.Disks[device]; return d.Root != nil && !d.Fresh }
	needs := c.first(func(r report) bool { d := r.Disks[device]; return filled(r) && d.Owner == name && d.OwnedByApplication })
	node := cmp.Or(needs, c.first(filled))
	if node == "" {
		return
	}
	id := c.reports[node].Disks[device].Root.UID
	if id == "0" || c.first(func(r report) bool { return r.Users[name].UID == id }) != "" {
		return
	}
	switch other := c.reports[node].Accounts[id]; {
	case other != "" && (needs != "" || c.reports[node].Users[other].UID == ""):
		c.add(api.PreflightStep{Node: node, Blocks: needs != "", Problem: fmt.Sprintf("the files on %s belong to %s (id %s), not to %s. "+
			"The disk may hold another service's data: check DEVICE before you change any owner", device, other, id, name)})
	case needs != "":
		c.block(node, "", "the files on %s belong to the id %s, which %s has on no node (%s). If this is the right DEVICE, give it that id on all nodes "+
			"(usermod -u), or mount the disk and change the owner of its files (chown)", device, id, name, c.ids(name, func(a account) string { return a.UID }))
	}
}

// ownerNode returns a node on which the user has the ids of the data, or "" if none is known to.
func (c *comparison) ownerNode(name string) string {
	for _, matches := range []func(root, a account) bool{
		func(root, a account) bool { return root.UID == a.UID && root.GID == a.GID },
		func(root, a account) bool { return root.UID == a.UID },
	} {
		for _, device := range c.devices() {
			if node := c.first(func(r report) bool {
				d := r.Disks[device]
				return d.Root != nil && !d.Fresh && matches(*d.Root, r.Users[name])
			}); node != "" {
				return node
			}
		}
	}
	if c.reports[c.origin].Users[name].UID != "" {
		return c.origin
	}
	return ""
}

func (c *comparison) userID(name, source string) {
	want := c.reports[source].Users[name].UID
	uid := func(a account) string { return a.UID }
	for _, node := range c.differing(name, want, uid) {
		r := c.reports[node]
		have := r.Users[name].UID
		problem := fmt.Sprintf("the user %s has different ids (%s), so it could not use its files after a move", name, c.ids(name, uid))
		switch other := r.Accounts[want]; {
		case source == "":
			c.block(node, "", "%s. It is unknown which id the real data has: look with ls -ln, and give %s that id on all nodes (usermod -u), "+
				"and its local files too (chown)", problem, name)
		case other != "":
			c.block(node, "getent passwd "+executor.ShellWord(name)+" "+want, "%s. The data has %s, but here %s has that id: give %s an id that is free "+
				"on all nodes (usermod -u), and its files too, also on the shared disk (chown)", problem, want, other, name)
		default:
			c.block(node, fmt.Sprintf("usermod -u %[1]s %[2]s && find /etc /run /var -xdev -user %[3]s -exec chown -h %[1]s {} +",
				want, executor.ShellWord(name), have), "%s. The data has %s", problem, want)
		}
	}
}

// groupID only advises, because the owner of a file can use it whatever its group.
func (c *comparison) groupID(name, source string) {
	want := c.reports[source].Users[name]
	gid := func(a account) string { return a.GID }
	for _, node := range c.differing(name, want.GID, gid) {
		r := c.reports[node]
		have := r.Users[name]
		step := api.PreflightStep{Node: node, Problem: fmt.Sprintf("the group of the user %s has different ids (%s), so its files belong to another group after a move",
			name, c.ids(name, gid))}
		if source != "" && r.Groups[want.GID] == "" && have.Group == want.Group && have.Group == name { // not a group that others share
			step.Command = fmt.Sprintf("groupmod -g %[1]s %[2]s && find /etc /run /var -xdev -group %[3]s -exec chgrp -h %[1]s {} +",
				want.GID, executor.ShellWord(have.Group), have.GID)
		} else {
			step.Problem += ". Give it one id that is free on all nodes (groupmod -g), and its files too (chgrp)"
		}
		c.add(step)
	}
}

// differing lists the nodes on which an id of the user is not want. If want is unknown, it lists all or none.
func (c *comparison) differing(name, want string, id func(account) string) []string {
	nodes := c.all(func(r report) bool { return id(r.Users[name]) != "" })
	if !slices.ContainsFunc(nodes, func(node string) bool { return id(c.reports[node].Users[name]) != id(c.reports[nodes[0]].Users[name]) }) {
		return nil
	}
	return slices.DeleteFunc(nodes, func(node string) bool { return id(c.reports[node].Users[name]) == want })
}

func (c *comparison) ids(name string, id func(account) string) string {
	var list []string
	for _, node := range c.all(func(r report) bool { return id(r.Users[name]) != "" }) {
		list = append(list, id(c.reports[node].Users[name])+" on "+node)
	}
	return strings.Join(list, ", ")
}
