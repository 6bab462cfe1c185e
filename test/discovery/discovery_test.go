package discovery

import (
	"bytes"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

const definition = `name: c1
nodes:
  - {name: node1, addresses: {net1: 10.1.1.1/24}}
  - {name: node2, addresses: {net1: 10.1.1.2/24}}
networks: [net1]
service_ips:
  - {name: svc1, address: 10.1.1.10, network: net1}
volume_groups: [{name: datavg}, {name: logvg}]
application_controllers:
  - {name: app1, start_script: /ha/start, stop_script: /ha/stop}
resource_groups:
  - {name: rg1, nodes: [node1, node2], fallback: NFB, service_ips: [svc1], volume_groups: [datavg, logvg], applications: [app1]}
  - {name: rg2, nodes: [node2, node1], startup: OAAN}
`

func status() api.Status {
	node := func(name, address string, id int) api.Node {
		return api.Node{Name: name, ID: id, State: api.NodeNormal, RawState: api.RawStable, Networks: []api.NodeNetwork{{Name: "net1", State: api.Up}},
			Addresses: []api.Address{{Label: name + "_net1", Address: address, Network: "net1", Kind: api.AddressBoot, State: api.Up}}}
	}
	zero := 0.0
	return api.Status{
		Cluster: api.Cluster{Name: "c1", UUID: "6f2c", ID: 1120652512, State: api.ClusterStable, Leader: "node1", LocalNode: "node1", AgeSeconds: &zero, StaleSeconds: 3,
			ProductVersion: "1.0", Quorum: api.Quorum{Have: true, Voters: 3, Needed: 2, Alive: 3},
			Repository: &api.Repository{Name: "repo1", Device: "/dev/hdisk10", UUID: "00f6f5d0d387b342", Host: "node1", Alive: true},
			Backups:    []api.Backup{{Name: "repo2", Device: "/dev/hdisk11", UUID: "00f6f5d0d387b343", State: api.BackupUsable}}},
		Nodes: []api.Node{node("node1", "10.1.1.1", 1), node("node2", "10.1.1.2", 2)},
		Groups: []api.Group{
			{Name: "rg1", ID: 1, Nodes: []string{"node1", "node2"}, Startup: "OHN", Fallover: "FNPN", Fallback: "NFB",
				Instances:    []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline}},
				Applications: []api.Application{{Name: "app1", Node: "node1", State: api.AppMonitored}}},
			{Name: "rg2", ID: 2, Nodes: []string{"node2", "node1"}, Startup: "OAAN", Fallover: "BO", Fallback: "NFB",
				Instances: []api.Instance{{Node: "node2", State: api.GroupOnline}, {Node: "node1", State: api.GroupOnline}}},
		},
	}
}

// tools runs our tools against a daemon that has a cluster. clstat is a separate program and is not included; test/e2e
// covers it.
func tools(t *testing.T) Run {
	t.Helper()
	backend := servertest.New(status())
	backend.SetYAML(definition)
	s, err := apiserver.New(apiserver.Config{Backend: backend, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := apiserver.ListenLocal(socket, apiserver.Access{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.ServeLocal(l) }()
	t.Cleanup(func() {
		s.Close()
		<-done
	})
	return func(command string, args ...string) (string, error) {
		if command == "clstat" {
			return "", fmt.Errorf("not there")
		}
		var out, errors bytes.Buffer
		env := session.Env{Name: command, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errors, LogDir: t.TempDir(), Getenv: func(k string) string {
			if k == api.SocketEnv {
				return socket
			}
			return ""
		}}
		if status := cli.Main(t.Context(), env, args); status != 0 {
			return "", fmt.Errorf("status %d: %s", status, errors.String())
		}
		return out.String(), nil
	}
}

// The test checks the fields that both programs show for a cluster.
func TestClusterIsFound(t *testing.T) {
	run := tools(t)
	for name, read := range map[string]func(Run) *Cluster{"openITCOCKPIT": ITCockpit, "ServiceNow": ServiceNow} {
		c := read(run)
		if c.Name != "c1" || c.ID != "1120652512" || !strings.Contains(c.State, "ST_STABLE") {
			t.Errorf("%s: the cluster: %+v", name, c)
		}
		if len(c.Nodes) != 2 || c.Nodes[0].Name != "node1" || c.Nodes[1].Name != "node2" || c.Nodes[1].State == "" {
			t.Errorf("%s: the nodes: %+v", name, c.Nodes)
		}
		g, all := c.Group("rg1"), c.Group("rg2")
		if len(c.Groups) != 2 || g == nil || all == nil {
			t.Fatalf("%s: the groups: %+v", name, c.Groups)
		}
		if g.Kind != "non-concurrent" || all.Kind != "concurrent" || g.Startup != "OHN" || g.Fallover != "FNPN" || g.Fallback != "NFB" {
			t.Errorf("%s: the policies: %+v, %+v", name, g, all)
		}
		if g.On["node1"] != "ONLINE" || g.On["node2"] != "OFFLINE" || !slices.Equal(all.Order, []string{"node2", "node1"}) {
			t.Errorf("%s: the states: %+v, %+v", name, g, all)
		}
		if len(c.Failed) > 0 && (name != "ServiceNow" || len(c.Failed) != 1) {
			t.Errorf("%s: %q", name, c.Failed)
		}
		switch name {
		case "openITCOCKPIT":
			if len(g.Applications) != 1 || g.Applications["app1"] != "ONLINE MONITORED" || len(all.Applications) != 0 {
				t.Errorf("%s: the applications: %v, %v", name, g.Applications, all.Applications)
			}
			want := []Disk{{"node1", "hdisk10", "UP", "REPDISK"}, {"node1", "hdisk11", "UP", "BACKUP_DISK"}, {"node2", "hdisk10", "UNKNOWN", "REPDISK"}, {"node2", "hdisk11", "UP", "BACKUP_DISK"}}
			if !slices.Equal(c.Disks, want) {
				t.Errorf("%s: the disks: %+v", name, c.Disks)
			}
		case "ServiceNow":
			if !slices.Equal(g.VolumeGroups, []string{"datavg", "logvg"}) || len(all.VolumeGroups) != 0 {
				t.Errorf("%s: the volume groups: %q, %q", name, g.VolumeGroups, all.VolumeGroups)
			}
			if c.Nodes[0].State != "UP" || !slices.Contains(c.Nodes[0].Addresses, "10.1.1.1") || !slices.Contains(c.Nodes[0].Addresses, "10.1.1.10") {
				t.Errorf("%s: the nodes: %+v", name, c.Nodes)
			}
		}
	}
}
