package powervs

import (
	"fmt"
	"strings"
)

// A power is the power state implied by an instance's status.
type power string

const (
	on      power = "ON"
	off     power = "OFF"
	unknown power = "UNKNOWN"
)

// An instance is the part of the API's PVMInstance that matters here.
type instance struct {
	ID     string `json:"pvmInstanceID"`
	Name   string `json:"serverName"`
	Status string `json:"status"`
	Task   string `json:"taskState"`
	Health struct {
		Status string `json:"status"`
	} `json:"health"`
}

// power returns off only if the instance is certainly not running, because the cluster then starts its groups
// elsewhere.
//
// The status is only the last one that IBM recorded, so SHUTOFF alone is not enough. If there is a task, a start may be
// under way. IBM's Terraform provider also does not consider a shutdown complete unless the health is OK or WARNING. An
// instance in ERROR may well be running: a failed memory change leads to that state. The API does not define a complete
// list of states.
func (i instance) power() power {
	switch strings.ToUpper(i.Status) {
	case "ACTIVE", "REBOOT", "SOFT_REBOOT", "HARD_REBOOT":
		return on
	case "SHUTOFF":
		if health := strings.ToUpper(i.Health.Status); !i.busy() && (health == "OK" || health == "WARNING") {
			return off
		}
	}
	return unknown
}

func (i instance) busy() bool { return i.Task != "" && !strings.EqualFold(i.Task, "none") }

func (i instance) String() string {
	s := fmt.Sprintf("instance %s has the status %q and the health %q", i.Name, i.Status, i.Health.Status)
	if i.busy() {
		s += fmt.Sprintf(", with the task %q", i.Task)
	}
	return s
}
