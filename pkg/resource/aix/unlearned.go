package aix

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// unlearned returns those of a volume group's logical volumes that this node's ODM does not have in it. importvg -L has
// failed then, as it does when one of the names is taken. Without an answer it returns none.
func (s *System) unlearned(ctx context.Context, r executor.Resource, group string, list []lvInfo) []lvInfo {
	if len(list) == 0 {
		return nil
	}
	o := s.ask(ctx, r, "lsdev", "-p", group, "-F", "name")
	known := strings.Fields(o.Output)
	if o.Err != nil || len(known) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(list), func(lv lvInfo) bool { return slices.Contains(known, lv.name) })
}

func notLearned(group string, lv lvInfo) error {
	return fmt.Errorf("this node could not learn logical volume %[1]s%[2]s of volume group %[3]s. If another volume group here has that name, "+
		"rename that one (chlv -n NEWNAME %[1]s). Then run: importvg -L %[3]s hdiskN", lv.name, phrase.If(lv.point != "", " ("+lv.point+")"), group)
}

// checkNoFileSystems fails if a volume group without stanzas has a file system. The type of a logical volume does not
// tell, because mklv sets it. Only crfs makes a mount point its label, from which importvg makes the stanza.
func (s *System) checkNoFileSystems(ctx context.Context, r executor.Resource, list []lvInfo) error {
	for _, lv := range list {
		label := lv.point
		if !strings.HasPrefix(label, "/") && (lv.kind == "jfs2" || lv.kind == "jfs") { // lsvg may show only what this node knows
			o := s.ask(ctx, r, "getlvcb", "-AT", lv.name)
			if o.Err != nil {
				return fmt.Errorf("find out whether logical volume %s has a file system that /etc/filesystems lacks: %w", lv.name, failed(o))
			}
			label = parseLabel(o.Output)
		}
		if strings.HasPrefix(label, "/") {
			return fmt.Errorf("/etc/filesystems has no file system of volume group %[1]s, although logical volume %[2]s has %[3]s; run: importvg -L %[1]s hdiskN",
				r.All.VolumeGroup, lv.name, label)
		}
	}
	return nil
}
