// Package engines is the assistant for podman and docker. It knows where they keep their stores, which containers are an
// application's, and which image a name stands for.
//
// Unlike the other shipped assistants, it runs within the look, because each comparison asks it. It starts no program: even
// `podman images` writes into the store, and `docker` would start its daemon on a standby.
package engines

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ErrNoImage means that an engine is known not to have an image.
var ErrNoImage = errors.New("there is no such image")

// A Node is the machine whose engines are asked.
type Node struct {
	// Root is where its sockets are. It is empty except in tests.
	Root string
	// Read returns a regular file. The error is fs.ErrNotExist only if the file is known to be missing.
	Read func(path string) ([]byte, error)
	List func(dir string) []string
}

// A Store has an engine's images.
type Store struct {
	Engine string
	// Place is the directory of podman's images. Docker's daemon knows its own.
	Place string
}

// A Container is one that an engine has made. Image is the name with which it was made.
type Container struct {
	Store
	ID, Name, Image, ImageID string
}

// An Image is what a name stands for on one node.
type Image struct {
	ID string
	// Content is its layers and settings. Unlike the ID, it depends neither on the time of a build nor on the kind of store.
	Content []byte
}

var (
	usualStore = regexp.MustCompile(`(^/var/lib|^/run(/user/\d+)?|/\.local/share)/(containers|containerd|docker|libpod|crun|runc|cni)$`)
	// marks are the entries by which a store is known that somebody has moved.
	marks = [][]string{{"storage.lock", "userns.lock"}, {"buildkit", "containers", "plugins"}, {"io.containerd.content.v1.content"}}

	word = regexp.MustCompile(`\w[\w.:/@+-]*`)
)

// IsStore reports whether a directory belongs to an engine alone. Its files differ between nodes that have the same images,
// and a copy would damage it. has reports whether it has an entry.
func IsStore(dir string, has func(name string) bool) bool {
	return usualStore.MatchString(dir) || slices.ContainsFunc(marks, func(names []string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !has(name) })
	})
}

// Names returns the engines' commands.
func Names() []string { return []string{docker, podman} }

// Used returns the engines that an application uses, by the paths of its programs and of the files that it has opened.
func Used(paths []string) (engines []string) {
	for _, path := range paths {
		switch name := filepath.Base(path); {
		case !strings.HasSuffix(filepath.Dir(path), "bin") && path != name:
		case name == podman, name == "conmon":
			engines = append(engines, podman)
		case name == docker, name == "docker-compose":
			engines = append(engines, docker)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(engines)))
}

// Containers returns those of an engine's containers that are an application's: the text of its start names them, or their
// image. paths are as for Used.
func (n Node) Containers(ctx context.Context, engine string, paths []string, text string) (list []Container, err error) {
	if engine == docker {
		list, err = n.dockerContainers(ctx)
	} else {
		list, err = n.podmanContainers(paths)
	}
	named := map[string]bool{}
	for _, w := range word.FindAllString(text, -1) {
		named[w], named[short(w)] = true, true
	}
	return slices.DeleteFunc(list, func(c Container) bool {
		return c.Image == "" || word.FindString(c.Image) != c.Image || !named[c.ID] && !named[c.Name] && !named[short(c.Image)]
	}), err
}

// short returns an image's name without what may be left out.
func short(name string) string {
	for _, prefix := range []string{"localhost/", "docker.io/", "library/"} {
		name = strings.TrimPrefix(name, prefix)
	}
	return strings.TrimSuffix(name, ":latest")
}

// Find returns the image that a start would get for a name or an ID.
func (n Node) Find(ctx context.Context, s Store, name string) (Image, error) {
	find := n.podmanImage
	if s.Engine == docker {
		find = n.dockerImage
	}
	id, text, err := find(ctx, s.Place, name)
	if err != nil {
		return Image{}, err
	}
	var c configuration
	if err := json.Unmarshal(text, &c); err != nil {
		return Image{}, err
	}
	c.RootFS.Layers, c.RootFS.DiffIDs = append(c.RootFS.Layers, c.RootFS.DiffIDs...), nil
	content, err := json.Marshal(c)
	return Image{ID: strings.TrimPrefix(id, "sha256:"), Content: content}, err
}

// configuration is what decides how an image runs. It reads both the OCI's format and docker's answer.
type configuration struct {
	Config struct {
		User, WorkingDir, StopSignal string
		Env, Entrypoint, Cmd         []string            `json:",omitempty"`
		Volumes                      map[string]struct{} `json:",omitempty"`
	}
	RootFS struct {
		Layers  []string
		DiffIDs []string `json:"diff_ids,omitempty"`
	}
}
