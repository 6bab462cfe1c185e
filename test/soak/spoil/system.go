//go:build linux

package main

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/test/machines"
)

// systemChanges returns the changes to accounts, disks, ports and the firewall.
func systemChanges(s survey) []change {
	var all []change
	for _, u := range s.usages {
		v := u.service
		add := func(damage, object string, s script) {
			all = append(all, change{damage: damage, object: object, services: []*service{v}, script: s})
		}
		for _, user := range u.users {
			accountChanges(user, add)
		}
		diskChanges(v.name, add)
		add("disk smaller", machines.DiskPath(v.name), script{})
		all[len(all)-1].shrink = v.name
		portChanges(v, add)
	}
	diskChanges(repositoryDisk, func(damage, object string, do script) {
		all = append(all, change{damage: damage, object: object, services: s.services, script: do, needsCrash: true})
	})
	return all
}

type adder func(damage, object string, s script)

func accountChanges(user string, add adder) {
	sed := func(file, expression string) script {
		return edit(file, fmt.Sprintf(`user=%s; group=$(id -gn $user); sed -Ei "%s" "$f"`, quote(user), expression))
	}
	add("user with another number", user, sed("/etc/passwd", `s/^($user:[^:]*):[0-9]+/\1:4711/`))
	add("user removed", user, sed("/etc/passwd", `/^$user:/d`))
	add("user in another group", user, sed("/etc/passwd", `s/^($user:[^:]*:[0-9]+):[0-9]+/\1:65534/`))
	add("group with another number", user, sed("/etc/group", `s/^($group:[^:]*):[0-9]+/\1:4711/`))
	add("group removed", user, sed("/etc/group", `/^$group:/d`))
	add("user left its other groups", user, sed("/etc/group", `s/([:,])$user(,|\$)/\1/`))
}

func diskChanges(disk string, add adder) {
	name := machines.DiskPath(disk)
	add("disk missing", name, remove(name))
	add("another disk", name, edit(name, `ln -sfn "$(readlink `+machines.DiskPath(spareDisk)+`)" "$f"`))
	add("disk read-only", name, script{"blockdev --setro " + name, "blockdev --setrw " + name})
}

func portChanges(v *service, add adder) {
	port, match := fmt.Sprintf("port %d", v.port), fmt.Sprintf("tcp dport %d ", v.port)
	add("port taken", port, listen(v.port, fmt.Sprintf("TCP4-LISTEN:%d", v.port)))
	add("port taken on loopback", port, listen(v.port, fmt.Sprintf("TCP4-LISTEN:%d,bind=127.0.0.1", v.port)))
	add("port taken for IPv6", port, listen(v.port, fmt.Sprintf("TCP6-LISTEN:%d,ipv6only=1", v.port)))
	add("firewall drops", port, filter("input", match+"drop"))
	add("firewall rejects", port, filter("input", match+"reject"))
	add("firewall resets", port, filter("input", match+"reject with tcp reset"))
	add("firewall drops answers", port, filter("output", fmt.Sprintf("tcp sport %d drop", v.port)))
	add("firewall drops the service address", v.address, filter("input", "ip daddr "+v.address+" drop"))
	add("firewall admits only the nodes", port,
		filter("input", fmt.Sprintf("ip saddr != { %[1]s.1, %[1]s.2, 127.0.0.1 } %[2]sdrop", subnet, match)))
}
