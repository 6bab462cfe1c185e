package attribute

import (
	"strings"
)

// A cluster file and clmgr use different names for the same thing: start_script is STARTSCRIPT, and a group's
// service_ips are its SERVICE_LABEL. The words come from PowerHA, so both stay. This file maps one to the other.

// otherSpelling has the keys of the cluster file that do not follow from an attribute's name or its aliases.
var otherSpelling = map[string]string{
	"network.private":                               "PUBLIC",
	"service_ip.no_connection_reset":                "RESET_CONNECTIONS",
	"application_monitor.monitor_args":              "MONITORMETHOD",
	"application_controller.start_args":             "STARTSCRIPT",
	"application_controller.stop_args":              "STOPSCRIPT",
	"application_controller.reload_args":            "RELOADSCRIPT",
	"application_controller.assistant_args":         "ASSISTANT",
	"application_controller.standby_assistant_args": "STANDBY_ASSISTANT",
	"resource_group.site_failure":                   "SITE_POLICY_FAILURE_ACTION",
	"cluster.site_failure":                          "SITE_POLICY_FAILURE_ACTION",
	"resource_group.fs_before_ip":                   "FS_BEFORE_IPADDR",
	"resource_group.all_file_systems":               "FILESYSTEM",
	"cluster.max_group_time":                        "MAX_RG_PROCESSING_TIME",
	"cluster.acquisition_order":                     "SERIAL_ACQUISITION_ORDER",
	"cluster.release_order":                         "SERIAL_RELEASE_ORDER",
	"cluster.collection_interval":                   "FC_SYNC_INTERVAL",
	"cluster.take_disks":                            "LOST_SERVER",
	"cluster.no_daily_verification":                 "DAILY_VERIFICATION",
	"cluster.no_repository_replacement":             "REPOSITORY_AUTO_REPLACE",
	"cluster.no_port_probes":                        "PORT_PROBES",
}

// Spelled finds the attribute for a key of the cluster file, ignoring case: start_script, START_SCRIPT. It returns nil
// if there is none.
func (c *Class) Spelled(key string) *Attribute {
	key = strings.ToLower(key)
	if name := otherSpelling[c.Name+"."+key]; name != "" {
		return c.Attribute(name)
	}
	if a := c.Attribute(key); a != nil {
		return a
	}
	plain := plainSpelling(key)
	for i := range c.Attributes {
		a := &c.Attributes[i]
		for _, name := range append([]string{a.Name}, a.Aliases...) {
			if plainSpelling(name) == plain {
				return a
			}
		}
	}
	return nil
}

// plainSpelling removes the differences between the two spellings: case, '_' and a trailing s.
func plainSpelling(s string) string {
	return strings.TrimSuffix(strings.ReplaceAll(strings.ToLower(s), "_", ""), "s")
}
