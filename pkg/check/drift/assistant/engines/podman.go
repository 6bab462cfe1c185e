package engines

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// podman has no daemon. It keeps lists in DRIVER-images and DRIVER-containers, and replaces each by a rename.

const podman = "podman"

var (
	inStore   = regexp.MustCompile(`^(/.*)/(overlay|vfs|btrfs|zfs)-(images|containers|layers)/`)
	graphRoot = regexp.MustCompile(`(?m)^\s*graphroot\s*=\s*"(/[^"]*)"`)
)

// A record is an entry of either list.
type record struct {
	ID, Image, Metadata string
	Names               []string
	Digest              string
	Digests             map[string]string `json:"big-data-digests"` // among them those of its manifests
}

// records returns none if podman has not made the list yet.
func (n Node) records(path string) (list []record, err error) {
	text, err := n.Read(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(text) == 0 {
		return nil, nil
	} else if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return nil, fmt.Errorf("podman's list %s cannot be read: %w", path, err)
	}
	return list, nil
}

// places returns the directories of images in a store, one for each driver.
func (n Node) places(root string) (dirs []string) {
	for _, name := range n.List(root) {
		if strings.HasSuffix(name, "-images") {
			dirs = append(dirs, filepath.Join(root, name))
		}
	}
	return dirs
}

// podmanContainers lists those of root's store, and of any other that the paths lead into.
func (n Node) podmanContainers(paths []string) (list []Container, err error) {
	roots := []string{"/var/lib/containers/storage"}
	settings, _ := n.Read("/etc/containers/storage.conf") // without it, the store is the usual one
	if m := graphRoot.FindSubmatch(settings); m != nil {
		roots[0] = filepath.Clean(string(m[1]))
	}
	for _, path := range paths {
		if m := inStore.FindStringSubmatch(path); m != nil && !slices.Contains(roots, m[1]) {
			roots = append(roots, m[1])
		}
	}
	for _, root := range roots {
		for _, place := range n.places(root) {
			for _, name := range []string{"containers.json", "volatile-containers.json"} {
				records, failed := n.records(strings.TrimSuffix(place, "images") + "containers/" + name)
				err = errors.Join(err, failed)
				for _, r := range records {
					var made struct {
						Name  string `json:"name"`
						Image string `json:"image-name"`
					}
					if json.Unmarshal([]byte(r.Metadata), &made) == nil { // those of a build have none
						list = append(list, Container{Store{podman, place}, r.ID, made.Name, made.Image, r.Image})
					}
				}
			}
		}
	}
	return list, err
}

// podmanImage returns an image's ID and configuration.
func (n Node) podmanImage(_ context.Context, place, name string) (id string, text []byte, err error) {
	if here := n.places(filepath.Dir(place)); len(here) > 0 && !slices.Contains(here, place) { // this node has another driver
		place = here[0]
	}
	records, err := n.records(place + "/images.json")
	if err != nil {
		return "", nil, err
	}
	_, digest, pinned := strings.Cut(name, "@")
	for _, r := range records {
		if r.ID == name || slices.Contains(r.Names, name) || pinned && (r.Digest == digest || slices.Contains(slices.Collect(maps.Values(r.Digests)), digest)) {
			text, err = n.Read(filepath.Join(place, r.ID, "="+base64.StdEncoding.EncodeToString([]byte("sha256:"+r.ID))))
			return r.ID, text, err
		}
	}
	return "", nil, ErrNoImage
}
