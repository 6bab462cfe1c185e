package record

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

func (f *files) timeline() string { return filepath.Join(f.dir, "timeline.json") }

// inherit takes over the timeline that earlier releases kept. The caller holds mu.
func (r *Recorder) inherit() {
	var old struct {
		Cluster   string                `json:"cluster"`
		Groups    map[string][]api.Span `json:"groups"`
		Takeovers []api.Takeover        `json:"takeovers"`
	}
	if _, err := durable.Load(r.files.timeline(), 1, &old); err != nil || old.Cluster != r.needs.ClusterUUID {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.Log().Warn("the timeline of the last release cannot be read, so it is taken from the other nodes", "error", err)
		}
		return
	}
	for group, spans := range old.Groups {
		for _, s := range spans {
			r.record.Merge(group, []availability.Point{{At: availability.MomentOf(s.From), State: s.State, Trust: availability.Led,
				Nodes: strings.Join(s.Nodes, ","), Why: s.Why}}, availability.MomentOf(s.To))
		}
	}
	r.inherited = withOthers(r.inherited, old.Takeovers)
}

// withOthers adds the takeovers that a list lacks.
func withOthers(list, others []api.Takeover) []api.Takeover {
	own := list
next:
	for _, t := range others {
		for i := range own {
			if own[i].Node == t.Node && own[i].At.Sub(t.At).Abs() < slack {
				continue next
			}
		}
		list = append(list, t)
	}
	return availability.Newest(list)
}
