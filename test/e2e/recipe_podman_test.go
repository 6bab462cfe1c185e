//go:build linux

package e2e

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// shopImages builds two versions of a small server, which flushes each row to /data before it answers.
const shopImages = `set -e
mkdir -p image/bin image/www/cgi-bin && cp /bin/busybox image/bin
for name in sh httpd sync ls; do ln -s busybox image/bin/$name; done
cat >image/www/cgi-bin/rows <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
[ -n "$QUERY_STRING" ] || exec ls /data
: >"/data/$QUERY_STRING" && sync "/data/$QUERY_STRING" /data && echo "$QUERY_STRING"
END
printf '#!/bin/sh\ntrap "exit 0" TERM\nhttpd -f -p 8080 -h /www &\nwait\n' >image/bin/shop
chmod 755 image/bin/shop image/www/cgi-bin/rows
for version in shop shop-2; do
  echo $version >image/www/version
  tar -C image -c . | podman import -q -c CMD=/bin/shop - localhost/shop
  podman save -q -o ` + sharedDir + `/$version.tar localhost/shop
done
podman rmi -a`

const podmanRows = "http://" + recipeAddress + ":8080/cgi-bin/rows"

var podmanRecipe = recipe{
	page: "podman.md", program: "/usr/bin/podman", unit: "shop", port: 8080, image: true,
	// The machine's root is an overlay, on which podman's own cannot lie.
	fresh: "mkdir -p /var/lib/containers /var/lib/private/containers && " +
		"echo '/var/lib/private/containers /var/lib/containers none bind' >>/etc/fstab && mount /var/lib/containers",
	seed:    "mkdir /srv/shop.old && touch /srv/shop.old/0 && " + shopImages,
	client:  `sh -c "while read n && ` + curlClient + podmanRows + `?\$n; do :; done"`,
	request: "%d", rows: curlClient + podmanRows,
}

var unitOnPage = regexp.MustCompile("(?s)Write `(/etc/systemd/\\S+)`.*?```ini\n(.*?)```")

// The cluster and podman have their default settings.
func TestRecipePodman(t *testing.T) {
	t.Parallel()
	long(t)
	for _, program := range []string{"crun", "busybox"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("not installed: ", program)
		}
	}
	s := bootForRecipe(t, podmanRecipe)
	node1, node2 := s.nodes[0], s.nodes[1]
	unit := unitOnPage.FindStringSubmatch(s.text)
	if unit == nil {
		t.Fatalf("%s has no unit", s.page)
	}
	together(s.nodes, func(m *machine) { m.write(unit[1], unit[2]) })
	s.text = strings.ReplaceAll(s.text, "load -i ", "load -i "+sharedDir+"/")
	s.follow(newVersion, "default")
	s.settled("the service was added", node1)

	s.imageIsNamed("podman image prune -a -f", "the image localhost/shop:latest is missing")
	s.imageIsNamed("podman load -i "+sharedDir+"/shop-2.tar", "on node1, which runs it")

	s.typeSection("Test the failover")
	s.settled("a move", node2)
	s.typeSection("Change the image")
	s.settled("a change of the image", node1)
	if got := node1.shell(curlClient + "http://" + recipeAddress + ":8080/version"); strings.TrimSpace(got) != "shop-2" {
		t.Errorf("the version %q runs after the change", got)
	}

	s.killServer(node1)
	s.settled("kill -9 of conmon", node1)

	node1.off()
	s.takenOver(node2, node1)
	s.rejoin(node1)
	s.settled("a crash and a boot", node2)

	check(t, node2.down("reboot"))
	node1.await("it has taken over", func() string { return s.onlineOn(node1) })
	s.awaitWrites()
	s.rejoin(node2)
	s.settled("a reboot of the holder", node1)

	node2.shell("clmgr move resource_group shop NODE=node2")
	s.settled("a move to the node that was rebooted", node2)
	s.verifyRows()
	for _, m := range s.nodes {
		if m.wasReset() > 0 {
			t.Errorf("%s was reset by its watchdog", m.name)
		}
	}
}

// imageIsNamed damages the image on the standby, node2, and loads it again. No command may name a file of the store, or change one.
func (s *recipeCluster) imageIsNamed(damage, want string) {
	s.t.Helper()
	const store, listStore = "/containers/", "find /var/lib/containers -type f -printf '%p %s\n' | sort"
	node1, node2 := s.nodes[0], s.nodes[1]
	node2.shell(damage)
	var said string
	node1.await("clmgr check names the image", func() string {
		var status int
		said, status = node1.checkStatus()
		return lacks(status == 1 && strings.Contains(said, want), said)
	})
	before := node2.shell(listStore)
	synced, _ := node1.try("clmgr", "--yes", "sync", "node", "node2") // it fails, because something is left
	copied, _ := node1.try("clmgr", "--yes", "sync", "differences", s.group, "SOURCE=node1")
	said += synced + copied + node1.must("sh", "-c", "clmgr -v compare resource_group "+s.group+" || true")
	s.t.Log(said)
	if after := node2.shell(listStore); !strings.Contains(synced, "the image localhost/shop:latest") || strings.Contains(said, store) || after != before {
		s.t.Errorf("the store is treated as files, or sync node does not name the image. Its files were:\n%s\nand are:\n%s", before, after)
	}
	node2.shell("podman load -i " + sharedDir + "/shop.tar")
	s.settled("the image was loaded again", node1)
}
