package backupjob

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
)

// aixImage returns the origin for an AIX volume group, on this node or on the order's host. An empty name means the
// system.
func (o *task) aixImage(group string) (origin, error) {
	image := &archive.AIXImage{VolumeGroup: group}
	if len(o.Exclude) > 0 {
		return origin{}, finalError{fmt.Errorf("%s cannot use EXCLUDE: list the patterns in /etc/exclude.%s on each machine instead",
			image.Program(), cmp.Or(group, "rootvg"))}
	}
	if o.Host != "" {
		image.Shell = o.over
	} else if group == "" {
		if err := checkStateLeftOut(o.State); err != nil {
			return origin{}, finalError{err}
		}
	}
	return origin{aix: image, format: image.Program(), opaque: true, root: "/"}, nil
}

// rootExcludes is the file with the patterns that mksysb excludes. Tests override it.
var rootExcludes = "/etc/exclude.rootvg"

// checkStateLeftOut refuses a mksysb that would contain the node's keys, because anyone who reads it could act as a
// member.
func checkStateLeftOut(state string) error {
	state, err := filepath.EvalSymlinks(state)
	if err != nil {
		return err
	}
	pattern := "^." + state + "/"
	text, _ := os.ReadFile(rootExcludes) // an unreadable file excludes nothing
	if slices.Contains(strings.Split(string(text), "\n"), pattern) {
		return nil
	}
	return fmt.Errorf("the mksysb would contain the cluster's keys. On each node, run: echo %s >>%s",
		archive.Quote(pattern), rootExcludes)
}

// takeAIX stores an image from mksysb or savevg. Both get a file to write, because writing to a pipe is not documented.
// The file is in the store if this machine has it mounted and the image is not encrypted, and otherwise in the job's
// scratch directory.
func (o *task) takeAIX(ctx context.Context, s stores.Store, image *archive.AIXImage, options archive.Options) (catalog.Image, error) {
	if local, ok := s.(*archive.Store); ok && local.Mounted() && o.Host == "" && len(o.Encrypt) == 0 {
		return local.TakeFile(ctx, o.About, image.Write, options)
	}
	if o.Scratch == "" {
		return catalog.Image{}, finalError{fmt.Errorf("%s cannot write into this store directly. Name a directory on %s with room "+
			"for the image: clmgr modify backup %s SCRATCH=/scratch", image.Program(), cmp.Or(o.Host, o.About.Node), o.About.Job)}
	}
	staged, err := image.Stage(ctx, fmt.Sprintf("%s/holdfast-%s-%s", o.Scratch, o.About.Job, o.About.Of))
	if err != nil {
		return catalog.Image{}, err
	}
	defer staged.Remove(ctx)
	options.Compression = catalog.Plain // NIM reads the file as it is
	return s.Take(ctx, o.About, staged, options)
}
