package footprint

import (
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

const usualStore = "/var/lib/containers/storage"

// podmanImage is a stand-in for podman load, with the files of podman 4.3. TestRecipePodman runs the real one.
func (n *node) podmanImage(store, name, id, layer, command string) {
	n.write(store+"/storage.lock", n.site.Own[0])
	n.write(store+"/userns.lock", "")
	n.write(store+"/overlay-images/images.json", fmt.Sprintf(`[{"id":%q,"digest":"sha256:d1","names":[%q],"names-history":["localhost/web:latest"]}]`, id, name))
	n.write(store+"/overlay-images/"+id+"/="+base64.StdEncoding.EncodeToString([]byte("sha256:"+id)),
		fmt.Sprintf(`{"created":%q,"config":{"Cmd":[%q]},"rootfs":{"type":"layers","diff_ids":[%q]}}`, id, command, layer))
}

// withPodman gives both nodes an image, and the holder a container of it and one that is not the group's.
func withPodman(t *testing.T, store string) (holder, standby *node, g drift.Group) {
	holder, standby = twoNodes(t)
	holder.podmanImage(store, "localhost/web:latest", "aaa", "one", "httpd")
	standby.podmanImage(store, "localhost/web:latest", "aaa", "one", "httpd")
	holder.write(store+"/overlay/f00/diff/etc/web.conf", "port 81\n")
	holder.write(store+"/overlay-containers/containers.json",
		`[{"id":"c1","image":"aaa","metadata":"{\"image-name\":\"localhost/web:latest\",\"name\":\"box\"}"},
		{"id":"c2","image":"fff","metadata":"{\"image-name\":\"localhost/other:latest\",\"name\":\"other\"}"}]`)
	g = shop()
	a := &g.Applications[0]
	a.Hints = []string{"localhost/web"}
	a.Read = append(a.Read, "/usr/bin/podman", store+"/storage.lock", store+"/overlay-images", store+"/overlay-images/images.json", store+"/overlay/f00/diff/etc/web.conf")
	return holder, standby, g
}

func wantOnly(t *testing.T, found []drift.Difference, want string) {
	t.Helper()
	if want == "" && len(found) > 0 ||
		want != "" && (len(found) != 1 || !strings.HasPrefix(found[0].String(), want) || found[0].Weight != drift.Likely || found[0].Mend != drift.ByHand || found[0].Copies) {
		t.Errorf("want only %q, got %+v", want, found)
	}
}

const missingImage = "the image localhost/web:latest is missing"

func TestImagesAreComparedInPlaceOfStore(t *testing.T) {
	for _, store := range []string{usualStore, "/home/shop/.local/share/containers/storage", "/srv/moved"} {
		load := func(name, id, layer, command string) func(*node) {
			return func(n *node) { n.podmanImage(store, name, id, layer, command) }
		}
		for name, c := range map[string]struct {
			change func(standby *node)
			want   string
		}{
			"the same":        {func(*node) {}, ""},
			"built again":     {load("localhost/web:latest", "bbb", "one", "httpd"), ""},
			"another driver":  {func(n *node) { n.sh("cd ." + store + "; mv overlay-images vfs-images") }, ""},
			"a broken list":   {func(n *node) { n.write(store+"/overlay-images/images.json", "[{") }, ""},
			"another layer":   {load("localhost/web:latest", "bbb", "two", "httpd"), "the image localhost/web:latest is bbb, but aaa on node1"},
			"another command": {load("localhost/web:latest", "bbb", "one", "sh"), "the image localhost/web:latest is bbb, but aaa on node1"},
			"another tag":     {load("localhost/web:old", "aaa", "one", "httpd"), missingImage},
			"pruned":          {func(n *node) { n.write(store+"/overlay-images/images.json", "[]") }, missingImage},
			"never used":      {func(n *node) { n.sh("rm -r ." + store) }, missingImage},
		} {
			t.Run(store+" "+name, func(t *testing.T) {
				holder, standby, g := withPodman(t, store)
				c.change(standby)
				wantOnly(t, standby.compare(holder, g), c.want)
			})
		}
	}
}

func TestImageIsFoundHoweverStartNamesIt(t *testing.T) {
	for name, change := range map[string]func(*node, *drift.Application){
		"a unit":               func(_ *node, a *drift.Application) { a.CommandLine = "podman run --rm web:latest" },
		"its container's name": func(_ *node, a *drift.Application) { a.CommandLine = "podman start -a box" },
		"conmon":               func(_ *node, a *drift.Application) { a.Running.Arguments = []string{"/usr/bin/conmon", "-c", "c1"} },
		"a variable": func(n *node, a *drift.Application) {
			n.write("/etc/default/shop", "IMAGE=localhost/web\n# IMAGE=localhost/other\n")
			a.Settings = []string{"/etc/default/shop"}
		},
		"a script whose start was not watched": func(n *node, a *drift.Application) {
			n.write("/opt/start", "#!/bin/sh\npodman run -d localhost/web\n")
			*a = drift.Application{Scripts: []string{"/opt/start"}}
		},
		"a name that the holder has lost": func(n *node, a *drift.Application) {
			n.podmanImage(usualStore, "localhost/web:old", "aaa", "one", "httpd")
			a.Hints = []string{"localhost/web"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			holder, _, g := withPodman(t, usualStore)
			g.Applications[0].Hints = nil
			change(holder, &g.Applications[0])
			d := holder.Begin(holder.site).Describe(t.Context(), g)
			if len(d.Images) != 1 || d.Images[0].Name != "localhost/web:latest" || strings.Contains(fmt.Sprint(d.Unchecked), "other") {
				t.Errorf("%+v, %q", d.Images, d.Unchecked)
			}
		})
	}
}

func TestStoreIsNeverDescribedOrShown(t *testing.T) {
	holder, standby, g := withPodman(t, usualStore)
	a := &g.Applications[0]
	files := []string{"/var/lib/docker/image/overlay2/repositories.json", "/var/lib/containerd/x.conf", "/run/containers/storage/c1/log", "/opt/docker/containers/c1/hostconfig.json"}
	for _, path := range files {
		holder.write(path, "{}")
	}
	holder.sh("mkdir opt/docker/buildkit opt/docker/plugins; ln -s /opt/docker etc/shop/store")
	files = append(files, "/etc/shop/store/containers/c1/hostconfig.json", usualStore+"/overlay-images/images.json")
	a.Read, a.Running.Written, a.Declared, g.Pending = append(a.Read, files...), files[2:3], []string{"/var/lib", "/opt"}, files
	l := holder.Begin(holder.site)
	for _, f := range l.Describe(t.Context(), g).Files {
		if strings.Contains(f.Path, "container") || strings.Contains(f.Path, "docker") {
			t.Errorf("%s is described", f.Path)
		}
	}
	for path, text := range l.texts(drift.ToRead{Paths: files, Private: true}) {
		if text.Content != "" {
			t.Errorf("%s is shown", path)
		}
	}
	// A holder of the last release still describes such files.
	standby.sh("rm -r var/lib/containers")
	old := &drift.Description{Files: []drift.File{{Path: usualStore + "/overlay-images/images.json", Role: drift.Config, Form: formText, Digest: "other"}}}
	found, _ := standby.Begin(standby.site).Compare(t.Context(), old, "node1")
	wantOnly(t, found, "")
}

func TestStoreOnGroupsDiskIsNotRead(t *testing.T) {
	holder, _, g := withPodman(t, "/data/store")
	if d := holder.Begin(holder.site).Describe(t.Context(), g); len(d.Images) > 0 || !strings.Contains(fmt.Sprint(d.Unchecked), "the images of") {
		t.Errorf("%+v, %q", d.Images, d.Unchecked)
	}
}

// dockerd is a stand-in for docker's daemon, below the node's own root. It counts the requests.
func (n *node) dockerd(answers map[string]string) *atomic.Int32 {
	n.write("/var/run/docker.pid", "1")
	var asked atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1); answers[r.URL.Path] == "" || r.Method != http.MethodGet {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, answers[r.URL.Path])
	}))
	server.Listener.Close()
	var err error
	if server.Listener, err = net.Listen("unix", n.Root+"/var/run/docker.sock"); err != nil {
		n.t.Fatal(err)
	}
	server.Start()
	n.t.Cleanup(server.Close)
	return &asked
}

func TestDocker(t *testing.T) {
	const image = `{"Id":"sha256:aaa","Config":{"Cmd":["httpd"],"Env":null,"Hostname":""},"RootFS":{"Layers":["one"]}}`
	for name, c := range map[string]struct{ image, want string }{
		"same":    {image, ""},
		"newer":   {`{"Id":"sha256:bbb","Config":{"Cmd":["httpd"]},"RootFS":{"Layers":["one"]}}`, ""},
		"other":   {strings.NewReplacer("aaa", "bbb", "one", "two").Replace(image), "the image web:1 is bbb, but aaa on node1"},
		"missing": {"", "the image web:1 is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			holder, standby := twoNodes(t)
			holder.dockerd(map[string]string{"/images/web:1/json": image, "/containers/c1/json": `{"Config":{"Image":"web:1"}}`,
				"/containers/json": `[{"Id":"c1","Names":["/box"],"Image":"sha256:999","ImageID":"sha256:999"}]`})
			asked := standby.dockerd(map[string]string{"/images/web:1/json": c.image})
			g := shop()
			g.Applications[0].CommandLine = "/usr/bin/docker run --rm web:1"
			wantOnly(t, standby.compare(holder, g), c.want)

			if err := os.Remove(standby.Root + "/var/run/docker.pid"); err != nil {
				t.Fatal(err)
			}
			found, unchecked := standby.Begin(standby.site).Compare(t.Context(), holder.Begin(holder.site).Describe(t.Context(), g), "node1")
			if asked.Load() != 1 || len(unchecked) != 1 || slices.ContainsFunc(found, func(d drift.Difference) bool { return !d.OfNode }) {
				t.Errorf("a daemon that does not run was asked, or its images count as checked: %d, %q, %+v", asked.Load(), unchecked, found)
			}
		})
	}
}
