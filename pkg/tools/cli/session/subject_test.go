package session

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestSubjectIsNotReadFromWords(t *testing.T) {
	if (Subject{Names: []string{"snapshot"}}).covers("db") {
		t.Error("an object named snapshot stands for the whole definition")
	}
	g := &api.Group{Name: "db", Instances: []api.Instance{{State: api.GroupAcquiring}}}
	if busyWithOtherWork(g, Subject{Names: []string{"web", "db"}}) || !busyWithOtherWork(g, Subject{Whole: true}) {
		t.Error("only a group that the command does not name is busy with other work")
	}
}
