package pacemaker

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// drbdDevice matches a device of DRBD. By the name of its resource, it has that name and perhaps a volume.
var drbdDevice = regexp.MustCompile(`^/dev/drbd(?:_?\d+|/by-res/([^/]+)(?:/(\d+))?)$`)

// deviceKey returns the same text for both ways to write the first volume, or "" for a device that is not DRBD's.
func deviceKey(device string) (key, resource string) {
	if !strings.HasPrefix(device, "/dev/drbd") {
		return "", ""
	}
	switch m := drbdDevice.FindStringSubmatch(device); {
	case m == nil:
		return "", ""
	case m[1] != "":
		return "/dev/drbd/by-res/" + m[1] + "/" + cmp.Or(m[2], "0"), m[1]
	}
	return device, ""
}

func drbdResource(m *member) string { return cmp.Or(m.Params.Text("drbd_resource", "1"), m.ID) }

// splitMirrors finds the mirror behind each DRBD device that the unit uses. A DRBD resource with several volumes gets
// a member for each, because a mirrored disk is one volume.
func (t *translation) splitMirrors(u *unit) {
	mirrors := slices.DeleteFunc(slices.Clone(u.members), func(m *member) bool { return !isMirror(m) })
	if len(mirrors) == 0 || !t.cib.Spend(len(u.members)*len(u.members)) {
		return
	}
	u.devices = map[string]*member{}
	taken := map[*member]bool{}
	for _, user := range slices.Clone(u.members) {
		for _, name := range user.Params.Names() {
			key, resource := deviceKey(user.Params[name].Text)
			if key == "" || u.devices[key] != nil {
				continue
			}
			m := mirrorOf(user, resource, mirrors)
			switch {
			case m == nil:
				continue
			case taken[m]:
				volume := &member{Resource: m.Resource, kind: mirror, block: m.block, after: slices.Clone(m.after)}
				u.members = slices.Insert(u.members, slices.Index(u.members, m), volume)
				t.log.remark(m.Element, m.block, "each of its volumes becomes a mirrored disk of its own")
				m = volume
			}
			taken[m], u.devices[key], m.device = true, m, user.Params[name].Text
		}
	}
}

// mirrorOf returns the mirror that a member's device belongs to, or nil if the CIB does not tell.
func mirrorOf(user *member, resource string, mirrors []*member) *member {
	if resource != "" {
		if i := slices.IndexFunc(mirrors, func(m *member) bool { return drbdResource(m) == resource }); i >= 0 {
			return mirrors[i]
		}
		return nil
	}
	if len(mirrors) == 1 {
		return mirrors[0]
	}
	var found *member
	for _, w := range user.after {
		if isMirror(w.on) && found != nil && found != w.on {
			return nil
		} else if isMirror(w.on) {
			found = w.on
		}
	}
	return found
}

// divide cuts a unit's members into parts with one replicated resource each, because a group can have only one. The
// parts start in turn. A mirror moves up to its first user, so that the two are in one part.
func (t *translation) divide(u *unit) {
	isReplicated := func(m *member) bool { return m.kind.replicated() }
	if first := slices.IndexFunc(u.members, isReplicated); first < 0 || !slices.ContainsFunc(u.members[first+1:], isReplicated) {
		return
	}
	var line []*member
	placed := map[*member]bool{}
	for _, m := range u.members {
		for _, name := range m.Params.Names() {
			if key, _ := deviceKey(m.Params[name].Text); u.devices[key] != nil && !placed[u.devices[key]] {
				line, placed[u.devices[key]] = append(line, u.devices[key]), true
			}
		}
		if m.device == "" {
			line = append(line, m)
		}
	}
	part := -1
	for _, m := range line {
		if isReplicated(m) {
			part++
		}
		m.part = max(0, part)
	}
	u.members = line
	for _, m := range line {
		if key, _ := deviceKey(m.Params.Text("device")); m.kind == fileSystem && u.devices[key] != nil && u.devices[key].part != m.part {
			t.keepAgent(m, "its mirrored disk is in another group")
		}
		for _, w := range m.after {
			if w.on.part > m.part {
				t.log.remark(w.order, m.block, "each mirrored disk is promoted just before what uses it, not all of them first")
			}
		}
	}
}

func (w *writer) mirroredDisk(m *member) importer.Object {
	into := importer.Object{Class: "mirrored_disk", Name: w.b.NewName("mirrored_disk", drbdResource(m))}
	of := cmp.Or(m.device, "resource "+drbdResource(m))
	w.def.MirroredDisks = append(w.def.MirroredDisks, cluster.MirroredDisk{Name: into.Name,
		Port: cluster.DefaultMirrorPort + len(w.def.MirroredDisks),
		Disk: w.b.FillIn(into, fmt.Sprintf("/dev/vg0/%s", into.Name), "the backing disk of DRBD's %s; drbdadm dump shows it", of)})
	w.log.changed(m.Element, into, "Holdfast writes DRBD's configuration itself, and the device is %s/%s", cluster.MirrorDeviceDir, into.Name)
	w.builtIn(m, into, "drbd_resource", "1")
	return into
}

// device returns the path under which a member finds a device of DRBD. Any other text is returned as it is.
func (w *writer) device(m *member, text string, in importer.Object) string {
	u := m.block.unit
	key, _ := deviceKey(text)
	switch {
	case key == "" || u.devices == nil:
		return text
	case u.devices[key] != nil:
		return cluster.MirrorDeviceDir + "/" + u.devices[key].name
	}
	return w.b.FillIn(in, text, "the mirrored disk that was %s, as %s/NAME", text, cluster.MirrorDeviceDir)
}

// chooseMirrorNetworks marks the network of each mirrored disk, if there is a choice.
func (w *writer) chooseMirrorNetworks() {
	if len(w.def.Networks) == 1 {
		return
	}
	for i := range w.def.MirroredDisks {
		m := &w.def.MirroredDisks[i]
		m.Network = w.b.FillIn(importer.Object{Class: "mirrored_disk", Name: m.Name}, w.def.Networks[0].Name,
			"the network that carries its writes; drbdadm dump shows the addresses")
	}
}
