//go:build linux

package e2e

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// program returns the path of one of the product's programs as the nodes see it, wherever the checkout is.
func program(name string) string { return "/holdfast/bin/" + name }

func flow(list []string) string {
	var out []string
	for _, s := range list {
		out = append(out, fmt.Sprintf("%q", s))
	}
	return "[" + strings.Join(out, ", ") + "]"
}

// definition returns the cluster file for a setup.
func (w *world) definition(image bool) string {
	s := w.setup
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format, args...) }
	plan := lab.Config{Subnet: "10.77", Sites: w.sites(), SiteSubnets: s.subnets}
	prefix := 24
	if s.cloud != nil && s.cloud.google {
		prefix = 32
	}
	p("name: e2e\nnodes:\n")
	for i, n := range w.nodes {
		var addrs []string
		for k := 1; k <= s.networks; k++ {
			addrs = append(addrs, fmt.Sprintf("net%d: %s/%d", k, plan.Address(i+1, k), prefix))
		}
		keys := w.interfaces()
		if i == s.nodes {
			keys = ", witness: true"
		}
		if s.rooms {
			keys += ", site: " + w.siteOf(n)
		}
		p("  - {name: %s, addresses: {%s}%s}\n", n, strings.Join(addrs, ", "), keys)
	}
	p("networks:\n")
	for k := 1; k <= s.networks; k++ {
		p("  - {name: net%d, prefix: %d%s}\n", k, prefix, more(map[bool]string{true: "distribution: " + s.prefer}[s.prefer != ""]))
	}
	if s.body == "" {
		w.usualGroup(p, image)
	} else {
		p("%s", s.body)
	}
	if s.rooms {
		p("sites: [{name: %s}, {name: %s}, {name: %s}]\n", roomA, roomB, thirdPlace)
	}
	if s.fence && s.rooms {
		p("fence_devices:\n")
		for _, room := range w.sites()[:2] {
			p("  - {name: power_%s, site: %[1]s, params: {site: %[1]s}, agent: %s, nodes: %s, timeout: 5s}\n", room.Name, program("fence_cllab"), flow(room.Nodes))
		}
	} else if s.fence {
		p("fence_devices:\n  - {name: power, agent: %s, nodes: %s, timeout: 5s}\n", program("fence_cllab"), flow(w.serving()))
	}
	if len(w.nodes) == 2 {
		p("repositories:\n  - {name: repo, device: %s}\n", cmp.Or(s.disk, volume))
	}
	p("settings: {profile: %s%s}\n%s", s.profile, more(s.settings), s.more)
	return b.String()
}

// serving lists the nodes without the witness.
func (w *world) serving() []string { return w.nodes[:w.setup.nodes] }

// interfaces returns the cluster file's lines for a node's interfaces, if it has several on a network.
func (w *world) interfaces() string {
	if w.setup.links < 2 {
		return ""
	}
	var nets []string
	for k := 1; k <= w.setup.networks; k++ {
		var names []string
		for l := range w.setup.links {
			names = append(names, lab.InterfaceName(k+l*w.setup.networks))
		}
		nets = append(nets, fmt.Sprintf("net%d: [%s]", k, strings.Join(names, ", ")))
	}
	return fmt.Sprintf(", interfaces: {%s}", strings.Join(nets, ", "))
}

// usualGroup writes the service IP, the file system and the application that most tests run.
func (w *world) usualGroup(p func(string, ...any), image bool) {
	s := w.setup
	p("service_ips:\n  - {name: app_svc, address: %s, network: net1}\n", service)
	ips := []string{"app_svc"}
	for i, a := range s.ips {
		ips = append(ips, fmt.Sprintf("app_svc%d", i+2))
		p("  - {name: %s, address: %q, network: net1%s}\n", ips[i+1], a, prefixFor(a))
	}
	if image {
		p("file_systems:\n  - {name: app_fs, device: /shared/app.img, mount_point: /app, type: ext4, options: loop}\n")
	} else {
		p("file_systems:\n  - {name: app_fs, device: /shared/app, mount_point: /app, type: bind}\n")
	}
	if s.start == nil {
		s.start = []string{program("cllab"), "app", "start", "--data", "/app/data", "--listen", target}
	}
	if s.stop == nil {
		s.stop = []string{program("cllab"), "app", "stop", "--data", "/app/data", "--listen", target}
	}
	p("application_controllers:\n  - {name: app, start_script: %q, start_args: %s, stop_script: %q, stop_args: %s, monitors: [app_mon]%s}\n",
		s.start[0], flow(s.start[1:]), s.stop[0], flow(s.stop[1:]), more(s.app))
	for _, u := range s.units {
		p("  - {name: %s_app, start_script: /bin/sh, start_args: [/shared/unit.sh, start, %s], stop_script: /bin/sh, stop_args: [/shared/unit.sh, stop, %s]}\n",
			u.name, u.name, u.name)
	}
	if s.monitor == "" {
		s.monitor = "failure_action: fallover, restart_count: 3, stabilization: 1s, restart_interval: 60s"
	}
	p("application_monitors:\n  - {name: app_mon, type: process, pid_file: /run/app.pid%s}\n", more(s.monitor))
	order := s.nodeOrder
	if order == nil {
		order = w.serving()
	}
	policies := "startup: OHN, fallover: FNPN, fallback: NFB"
	p("resource_groups:\n  - {name: %s, nodes: %s, %s, service_ips: %s, file_systems: [app_fs], applications: [app]%s}\n",
		group, flow(order), policies, flow(ips), more(s.rg))
	for _, u := range s.units {
		p("  - {name: %s, nodes: %s, %s, applications: [%s_app]}\n", u.name, flow(u.nodes), u.policies, u.name)
	}
}

func prefixFor(address string) string {
	if strings.Contains(address, ":") {
		return ", prefix: 64"
	}
	return ""
}

func more(keys string) string {
	if keys == "" {
		return ""
	}
	return ", " + keys
}
