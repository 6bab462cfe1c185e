//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

// The sites of a lab with setup.rooms.
const (
	roomA, roomB = "a", "b"
	thirdPlace   = "c"

	roundTrip = 20 * time.Millisecond
	serviceB  = "10.77.11.100" // the group's address in room b, with setup.subnets
)

// sites puts the first half of the nodes into room a, the second into room b, and the witness into a third place.
func (w *world) sites() []lab.Site {
	if !w.setup.rooms {
		return nil
	}
	half := w.setup.nodes / 2
	return []lab.Site{{Name: roomA, Nodes: w.nodes[:half]}, {Name: roomB, Nodes: w.serving()[half:]}, {Name: thirdPlace, Nodes: w.nodes[w.setup.nodes:]}}
}

func (w *world) siteOf(node string) string {
	for _, s := range w.sites() {
		if slices.Contains(s.Nodes, node) {
			return s.Name
		}
	}
	return ""
}

func otherRoom(room string) string { return map[string]string{roomA: roomB, roomB: roomA}[room] }

// checkReports waits until clmgr check -v has this exit status and all these words.
func (w *world) checkReports(node string, code int, words ...string) {
	w.t.Helper()
	w.await(fmt.Sprintf("check says %d, %q", code, words), func() string {
		r := w.run(node, "clmgr", "check", "-v")
		text := strings.Join(strings.Fields(r.Stdout), " ")
		return lacks(r.Code == code && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) }), r.Stdout)
	})
}

// survivesEachSite waits until no answer is "no". That about a shared disk stays unknown.
func (w *world) survivesEachSite() {
	w.t.Helper()
	w.await("the loss of each site would be survived", func() string {
		st := w.view()
		if st == nil {
			return "no node knows a leader"
		}
		for _, s := range st.Sites {
			if s.Loss == nil || s.Loss.Survived == api.No {
				return fmt.Sprintf("site %s: %+v", s.Name, s.Loss)
			}
		}
		return lacks(st.Cluster.Quorum.Voters == len(w.nodes), st.Cluster.Quorum.Sentence)
	})
}

// A room loses its power together with its power switch. The other room serves after the time that the status has
// promised, and has every confirmed row.
func TestRoomLosesPower(t *testing.T) {
	t.Parallel()
	long(t)
	const shortLease = "timings: {watchdog_timeout: 7s}"
	for _, c := range []struct {
		nodes    int
		settings string
	}{{2, ""}, {4, ""}, {2, shortLease}, {4, shortLease}} {
		t.Run(fmt.Sprint(c.nodes, " nodes ", c.settings), func(t *testing.T) {
			t.Parallel()
			r := beginSiteFaults(t, 1, setup{nodes: c.nodes, fence: true, profile: "default", settings: c.settings})
			for range 2 {
				r.primary = r.online(group)
				room := r.siteOf(r.primary)
				loss := r.view().Site(room).Loss
				if loss.Survived != api.Yes || loss.Seconds == 0 {
					t.Fatalf("before the loss of %s the status says %+v", room, loss)
				}
				began := time.Now()
				check(t, r.CrashSite(r.ctx(), room))
				if to := r.elsewhere(r.primary); to != loss.Groups[0].To[0] {
					t.Errorf("the group runs on %s, but the status had named %s", to, loss.Groups[0].To[0])
				}
				r.writes()
				t.Logf("room %s: the status promised the proof after %.0f s; writes paused for %.1f s", room, loss.Seconds,
					pgclient.LongestGap(r.record.Confirmed("outside"), began).Seconds())
				r.checkReports(r.online(group), 1, "site "+room+" is down")
				r.recoverSites()
				r.judgeRows()
			}
			t.Logf("%d rows were confirmed, and none is missing", len(r.record.Confirmed("")))
		})
	}
}

// A group fails over inside its room first. With notify it leaves the room only at the command that check names, and
// takes along the group that shares its site.
func TestGroupLeavesItsRoomAtOneCommand(t *testing.T) {
	t.Parallel()
	long(t)
	w := begin(t, setup{nodes: 4, witness: true, rooms: true, noAutoBoot: true, profile: "default", nodeOrder: []string{"node1", "node3", "node2", "node4"}})
	w.onlineOn(group, "node1")
	w.clmgr("node1", "add", "resource_group", "side", "NODES=node4,node2", "ADDRESS=10.77.1.101")
	w.onlineOn("side", "node4")
	w.expect("the plan", w.run("node1", "clmgr", "--plan", "add", "dependency", "SAME=SITE", "GROUPS="+group+",side"), 0, group+" stops on node node1")
	w.clmgr("node1", "move", "resource_group", "side", "SITE=a")
	w.clmgr("node1", "add", "dependency", "SAME=SITE", "GROUPS="+group+",side")
	w.onlineOn("side", "node2")
	w.clmgr("node1", "modify", "cluster", "SITE_POLICY_FAILURE_ACTION=notify")
	w.whole()
	check(t, w.Crash(w.ctx(), "node1"))
	w.onlineOn(group, "node2")

	check(t, w.CrashSite(w.ctx(), roomA))
	command := "clmgr online resource_group " + group + ",side SITE=b"
	w.checkReports("node3", 2, "site a is down", command)
	w.expect("check", w.run("node3", "clmgr", "check"), 2, command)
	if on := servedOn(w.seen()); len(on) > 0 {
		t.Fatalf("the group has started on %v by itself", on)
	}
	w.must("node3", strings.Fields(command)...)
	w.onlineOn(group, "node3")
	w.onlineOn("side", "node4")

	check(t, w.Boot(w.ctx(), roomA))
	w.whole()
	w.clmgr("node3", "move", "resource_group", "side", "SITE=a")
	w.onlineOn(group, "node1")
	w.clmgr("node3", "offline", "site", "b")
	w.nodesAre(api.NodeOffline, "node3", "node4")
	w.clmgr("node1", "online", "site", "b")
	w.survivesEachSite()
}

func TestGroupWithoutAddressInItsRoomIsNamed(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{nodes: 2, witness: true, rooms: true})
	w.place("node2")
	w.clmgr("node1", "modify", "service_ip", "app_svc", "SITE=a")
	const warning = group + " runs in site b, where its clients may not reach it"
	w.checkReports("node1", 1, warning, "it has no service IP")
	w.place("node1")
	w.await("the warning ends", func() string {
		if out := w.run("node1", "clmgr", "check", "-v").Stdout; strings.Contains(out, warning) {
			return out
		}
		return ""
	})
}

// Each of the three usual traps is named by check, verify and the simulation while all still runs, and its remedy works.
func TestTrapsOfTwoRoomsAreNamed(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsql", setup{nodes: 4, witness: true, rooms: true, fence: true, rg: "writes_reach: any"})
	named := func(verifyID, answer string, words ...string) {
		t.Helper()
		w.checkReports("node3", 1, words...)
		w.expect("verify", w.run("node3", "clmgr", "verify", "cluster"), 0, verifyID+" site a")
		if out := w.run("node3", "clmgr", "simulate", "--live", "crash a").Stdout; !strings.Contains(out, answer+": no") {
			t.Errorf("the simulation says: %s", out)
		}
	}
	w.await("the primary waits for its neighbour", func() string { // whichever standby was ready first may be awaited
		if c := w.seen().Group(group).Copies.Where(api.CopyCurrent); slices.Equal(c, []string{"node1", "node2"}) {
			return ""
		}
		w.clmgr("node1", "offline", "site", roomB)
		w.await("node2 is current", func() string {
			c := w.seen().Group(group).Copies.Where(api.CopyCurrent)
			return lacks(slices.Contains(c, "node2"), fmt.Sprint(c))
		})
		w.clmgr("node1", "online", "site", roomB)
		return "not yet"
	})
	named("V1810", "data", "all current copies of "+group+" are there", "WRITES_REACH=other_site")
	w.clmgr("node1", "modify", "resource_group", group, "WRITES_REACH=other_site")
	w.checkReports("node3", 0, "also of a whole site")

	w.clmgr("node1", "modify", "resource_group", group, "SITE_POLICY_FAILURE_ACTION=notify")
	w.checkReports("node3", 0, "No problems")
	w.clmgr("node1", "modify", "resource_group", group, "SITE_POLICY_FAILURE_ACTION=default")

	w.clmgr("node1", "modify", "node", "node5", "SITE=a")
	named("V1808", "majority", "the cluster would stop if site a were lost", "Move the witness node5")
	w.clmgr("node1", "modify", "node", "node5", "SITE=c")
	w.checkReports("node3", 0, "also of a whole site")

	w.clmgr("node1", "-f", "modify", "cluster", "DEADMAN_MODE=event")
	named("V1809", "proof", "the death of node1 could not be proven", "power_a would not answer")
}

// With a link cut, the rooms depend on another site. The forecast says so, and is true.
func TestForecastKnowsOfCutLinks(t *testing.T) {
	t.Parallel()
	long(t)
	w := begin(t, setup{nodes: 4, witness: true, rooms: true})
	for _, c := range [][3]string{{roomA, thirdPlace, roomB}, {roomA, roomB, thirdPlace}} {
		w.survivesEachSite()
		check(t, w.CutSite(w.ctx(), c[0], c[1]))
		w.await("the loss of "+c[2]+" is not survived", func() string {
			out := w.run("node1", "clmgr", "-a", "MAJORITY", "query", "site", c[2]).Stdout
			return lacks(strings.Contains(out, "no: too few votes would reach each other"), out)
		})
		w.expect("the simulation", w.run("node1", "clmgr", "simulate", "--live", "crash "+c[2]), 1, "majority: no")
		check(t, w.Heal(w.ctx(), ""))
	}
}

// With a subnet in each room, a client that asks BIND finds the database after a move, and after the loss of a room.
func TestClientFindsOtherSubnetByDNS(t *testing.T) {
	t.Parallel()
	long(t)
	needPrograms(t, "named", "nsupdate", "dig", "tsig-keygen")
	example, err := filepath.Abs("../../deploy/examples/events/nsupdate")
	check(t, err)
	w := beginStandbys(t, "pgsql", setup{nodes: 2, witness: true, rooms: true, subnets: true, profile: "default", files: []string{example}})
	w.serveDNS()
	for _, n := range w.serving() {
		w.must(n, "sh", "-ec", `install /shared/nsupdate /etc/holdfast/holdfast-nsupdate; install -m 600 /shared/dns/key /etc/holdfast/dns.key
			printf 'ZONE=lab.test\nKEY=/etc/holdfast/dns.key\nSERVER=10.77.1.254\nTTL=1\n' >/etc/holdfast/nsupdate.conf`)
	}
	w.clmgr("node1", "add", "event", "site_change", "POSTCOMMAND=/etc/holdfast/holdfast-nsupdate")
	w.sql("create table rows (n bigint primary key)")
	const ask = "dig +short +time=1 +tries=1 @10.77.1.254 app-rg.lab.test"
	c := w.write(strings.NewReplacer("BIN", w.bin, service, `"$(`+ask+`)"`).Replace(writer))
	foundAt := func(address, after string, since int) {
		t.Helper()
		w.await("DNS names "+address, func() string {
			got := strings.TrimSpace(w.must(lab.ClientNode, "sh", "-c", ask))
			return lacks(got == address, got)
		})
		c.await(t, 5)
		t.Logf("%s interrupted writes for %v", after, c.longestSince(since).Round(100*time.Millisecond))
	}

	before := c.await(t, 5)
	w.clmgr("node1", "move", "resource_group", group, "SITE=b")
	foundAt(serviceB, "the move", before)
	if has := w.must("node1", "ip", "-o", "address") + w.must("node2", "ip", "-o", "address"); strings.Contains(has, service+"/") {
		t.Errorf("the address of room a is still up:\n%s", has)
	}
	w.current(2)
	w.checkReports("node1", 0, "also of a whole site")

	w.clmgr("node1", "modify", "resource_group", group, "SERVICE_LABEL=db_b")
	w.checkReports("node1", 1, "would start on node1, where it has no service IP")
	w.clmgr("node1", "modify", "resource_group", group, "SERVICE_LABEL=db_a,db_b")

	before = c.await(t, 5)
	check(t, w.CrashSite(w.ctx(), roomB))
	foundAt(service, "the loss of a room", before)
	check(t, w.Boot(w.ctx(), roomB))
	w.current(2)
	acknowledged, _ := c.stop()
	there := strings.Fields(w.sql("select n from rows"))
	for _, a := range acknowledged {
		if !slices.Contains(there, fmt.Sprint(a.n)) {
			t.Errorf("row %d was confirmed and is missing", a.n)
		}
	}
}

// serveDNS starts BIND beside the client, with the zone lab.test. Its key for updates is /shared/dns/key.
func (w *world) serveDNS() {
	dir := w.SharedPath("dns")
	check(w.t, os.Mkdir(dir, 0o755))
	for name, text := range map[string]string{
		"key":  w.must(lab.ClientNode, "tsig-keygen", "holdfast"),
		"zone": "$TTL 1\n@ SOA ns root 1 60 60 60 1\n@ NS ns\nns A 10.77.1.254\napp-rg A " + service + "\n",
		"named.conf": fmt.Sprintf(`include "%[1]s/key";
options { directory "%[1]s"; pid-file none; session-keyfile none; recursion no; dnssec-validation no; notify no;
	listen-on { 10.77.1.254; }; listen-on-v6 { none; }; };
controls { };
zone "lab.test" { type primary; file "zone"; allow-update { key holdfast; }; };
`, dir),
	} {
		check(w.t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	w.write("exec named -g -n 1 -c " + dir + "/named.conf 2>" + dir + "/log")
}

// The commands for the completed loss of a site find its group in the other one.
func TestCompletedSiteEventsRunTheirCommands(t *testing.T) {
	t.Parallel()
	long(t)
	w := begin(t, setup{nodes: 2, witness: true, rooms: true})
	for _, n := range w.serving() {
		w.must(n, "sh", "-ec", `printf '#!/bin/sh\necho $1 $HOLDFAST_SITE $(%s -s | grep :ONLINE: | cut -d: -f9) >>/shared/told.$HOLDFAST_NODE\n' "$0" >/etc/holdfast/tell
			chmod 755 /etc/holdfast/tell`, program("clRGinfo"))
	}
	for _, event := range []string{"site_down_complete", "site_up_complete"} {
		w.clmgr("node1", "add", "event", event, "POSTCOMMAND=/etc/holdfast/tell")
	}
	told := func(node, want string) {
		t.Helper()
		w.await(node+" has run the commands", func() string {
			got, _ := os.ReadFile(w.SharedPath("told." + node))
			return lacks(regexp.MustCompile(want).Match(got), string(got))
		})
	}
	w.survivesEachSite()
	check(t, w.CrashSite(w.ctx(), roomA))
	told("node2", "^site_down_complete a b\n$")
	check(t, w.Boot(w.ctx(), roomA))
	told("node2", "^site_down_complete a b\nsite_up_complete a.*\n$")
	told("node1", "site_up_complete a.*\n$")
}
