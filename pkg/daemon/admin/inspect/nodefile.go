package inspect

import (
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// NodeFileConcerns lists the settings in a node's file that appear to forbid something but do not.
func NodeFileConcerns(n *config.Node, name string) []concern.Concern {
	if !n.EmptyPrograms() {
		return nil
	}
	return concern.Only(problem.ProgramsUnlimited.About(name))
}

// RefusedNodeFile returns the concern of a daemon that runs with its previous settings, or nothing if why is nil.
func RefusedNodeFile(why error, name string) []concern.Concern {
	if why == nil {
		return nil
	}
	return concern.Only(problem.NodeFileRefused.About(name).Because(strings.Join(strings.Fields(why.Error()), " ")))
}
