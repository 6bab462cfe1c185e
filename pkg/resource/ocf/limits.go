package ocf

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// pacemakerTool finds the first call of a Pacemaker program that is not in a comment.
var pacemakerTool = regexp.MustCompile(`(?m)^[^#\n]*?\b(crm_attribute|crm_resource|crm_node|crm_mon|attrd_updater|cibadmin)\b`)

// onlyForPacemaker are agents of the provider heartbeat whose work is to read or write Pacemaker's configuration.
var onlyForPacemaker = strings.Fields(`ClusterMon NodeUtilization SysInfo azure-events azure-events-az ethmonitor lxd-info
	machine-info openstack-cinder-volume openstack-floating-ip openstack-info openstack-virtual-ip ovsmonitor pingd
	rabbitmq-cluster storage-mon`)

// Limits lists the features of an agent that do not work under Holdfast; script is the agent's text. An error means
// that the agent cannot be used at all.
func Limits(name cluster.AgentName, m *Meta, script []byte) (notes []string, err error) {
	switch name.String() {
	case cluster.AgentPgsql:
		return []string{"it runs as one plain instance, or with standbys if PROMOTABLE is true; rep_mode needs that"}, nil
	case cluster.AgentPgsqlms:
		return []string{"it needs PROMOTABLE=true"}, nil
	}
	if err := refusePromotable(name, m, nil); err != nil {
		return nil, err
	}
	if m.Has("promote") {
		note := "it runs as one plain instance, because Holdfast does not promote instances"
		if refused := unpromoted[name.Type]; len(refused) > 0 {
			note += "; do not set " + strings.Join(refused, " or ")
		}
		return []string{note}, nil
	}
	if name.Provider == "heartbeat" && slices.Contains(onlyForPacemaker, name.Type) {
		return nil, fmt.Errorf("%s keeps its results or its settings in Pacemaker, which does not run here", name)
	}
	if !strings.Contains(string(script), "crm_") && !strings.Contains(string(script), "attrd_") && !strings.Contains(string(script), "cibadmin") {
		return nil, nil // much quicker than the expression
	}
	if tool := pacemakerTool.FindSubmatch(script); tool != nil {
		return []string{fmt.Sprintf("it calls Pacemaker's %s; features that depend on that do not work under Holdfast", tool[1])}, nil
	}
	return nil, nil
}
