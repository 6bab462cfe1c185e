package backup

import (
	"strings"
	"testing"

	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestEachFailedNodeHasItsEvent(t *testing.T) {
	d := &cluster.Definition{Backups: []cluster.Backup{{Name: "conf"}}}
	events := eventsOf(d, rules.Run{Job: "conf", Parts: []rules.Part{{Of: "n1", State: rules.Success},
		{Of: "n2", State: rules.Failed, Final: true, Reason: "down"}, {Of: "n3", Node: "n3", State: rules.Lost, Final: true}}})
	if len(events) != 2 || events[0].Node != "n2" || events[1].Node != "n3" || !strings.HasSuffix(events[0].Sentence, "good for n1; not done for n2: down") {
		t.Errorf("%+v", events)
	}
}
