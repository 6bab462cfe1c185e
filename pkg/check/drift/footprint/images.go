package footprint

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant/engines"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// The store of a container engine is away for all looks. Its images are compared in place of its files.

const maxStoreList = 16 << 20

// isStore also knows one that is yet to be made, so that no copy makes it.
func (l *Look) isStore(e *entry) bool {
	return !l.inStores && (e.is(unix.S_IFDIR) || !e.exists) && e.place != onStorage && engines.IsStore(e.real, func(name string) bool {
		var st unix.Stat_t
		path := filepath.Join(e.real, name)
		return e.exists && l.places[path] != away && unix.Lstat(l.m.Root+path, &st) == nil
	})
}

// forEngines lets their assistant read the stores, but still nothing on a group's storage or a file server.
func (l *Look) forEngines() engines.Node {
	inside := *l
	inside.inStores, inside.seen = true, map[string]*entry{}
	return engines.Node{Root: l.m.Root,
		List: func(dir string) []string { return inside.names(inside.at(dir)) },
		Read: func(path string) ([]byte, error) {
			e := inside.at(path)
			if e.place == away {
				return nil, errors.New("it is not on a local disk")
			} else if !e.exists {
				return nil, fs.ErrNotExist
			}
			f, err := inside.open(e)
			if err != nil {
				return nil, err
			}
			defer f.Close()
			return io.ReadAll(io.LimitReader(f, maxStoreList))
		}}
}

// images adds those of an application's containers, as a new start on this node would get them.
func (d *describer) images(ctx context.Context, a *drift.Application) {
	paths := slices.Concat(a.Programs, a.Running.Programs, a.Read, a.Running.Arguments, strings.Fields(a.CommandLine))
	if a.Started.IsZero() {
		d.walkScripts(a.Scripts, func(_, _ string, s *shellscript.Script) {
			paths = append(paths, slices.DeleteFunc(engines.Names(), func(name string) bool { return !s.Uses(name) })...)
		})
	}
	for _, engine := range engines.Used(paths) {
		// Of what a start has read, only a file for compose or kube counts. The engine's own settings list well-known images.
		read := slices.DeleteFunc(slices.Clone(a.Read), func(path string) bool { return !slices.Contains([]string{".yaml", ".yml", ".env"}, filepath.Ext(path)) })
		node := d.forEngines()
		containers, err := node.Containers(ctx, engine, paths, d.startText(a, read)+"\n"+strings.Join(a.Running.Arguments, " "))
		if err != nil {
			d.unchecked(fmt.Sprintf("the images of %s: %v", a.Name, err))
		} else if len(containers) == 0 {
			d.unchecked(fmt.Sprintf("the images of %s, because its start names no container that %s has on a local disk", a.Name, engine))
		}
		for _, c := range containers {
			image, err := node.Find(ctx, c.Store, c.Image)
			if errors.Is(err, engines.ErrNoImage) { // it has lost its name here
				image, err = node.Find(ctx, c.Store, c.ImageID)
			}
			x := drift.Image{Engine: c.Engine, Place: c.Place, Name: c.Image, ID: image.ID, Digest: d.digest(image.Content)}
			if err != nil {
				d.unchecked(fmt.Sprintf("the image %s on the holder: %v", c.Image, err))
			} else if !slices.Contains(d.out.Images, x) {
				d.out.Images = append(d.out.Images, x)
			}
		}
	}
}

func (c *comparison) compareImage(ctx context.Context, want drift.Image) drift.Difference {
	here, err := c.forEngines().Find(ctx, engines.Store{Engine: want.Engine, Place: want.Place}, want.Name)
	d := drift.Difference{Subject: "the image " + want.Name, Weight: drift.Likely, Aspect: "image"}
	remedy := fmt.Sprintf("pull it, or copy it with %[1]s save and %[1]s load", want.Engine)
	switch digest := c.digest(here.Content); {
	case errors.Is(err, engines.ErrNoImage):
		d.Fault, d.Aspect = "is missing: "+remedy, "no image"
	case err != nil:
		c.unchecked = append(c.unchecked, d.Subject+": "+err.Error())
	case digest != want.Digest:
		d.Fault = fmt.Sprintf("is %.12s, but %.12s on %s, which runs it. On the node whose version you do not want, %s", here.ID, want.ID, c.holder, remedy)
		d.ID = min(digest, want.Digest) + max(digest, want.Digest)
	}
	return d
}
