package grammar

import (
	"strings"
)

// Examples has one command for each class of the definition. Together, in this order, they define a cluster.
var Examples = []string{
	"modify cluster RG_SETTLING_TIME=30",
	"add network lan PREFIX=24",
	"add node node3 ADDRESSES=lan:10.1.1.3/24",
	"add service_ip db_svc ADDRESS=10.1.1.10 NETWORK=lan",
	"add persistent_ip admin1 ADDRESS=10.1.1.21 NODE=node1 NETWORK=lan",
	"add volume_group datavg",
	"add file_system db_data DEVICE=/dev/datavg/db_data MOUNT_POINT=/db/data TYPE=xfs",
	"add mirrored_disk shop DISK=/dev/vg0/shop",
	"add raw_disk db_log DEVICE=/dev/disk/by-id/wwn-0x5000c500a1b2c3d4 OWNER=db2",
	"add nfs_export db_export DIRECTORY=/db/data CLIENTS=10.1.1.40",
	"add application_monitor db_watch TYPE=process PROCESSES=postgres OWNER=postgres FAILUREACTION=fallover",
	`add application_controller db START_SCRIPT="/opt/db/start payments" STOP_SCRIPT=/opt/db/stop MONITORS=db_watch`,
	"add fallback_timer weekend REPEATS=weekly DAY_OF_WEEK=0 HOUR=2",
	"add condition router PING=10.1.1.254",
	"add resource_group db_rg NODES=node1,node2 FALLBACK=NFB SERVICE_LABEL=db_svc FILESYSTEM=db_data APPLICATIONS=db",
	"add resource_group web_rg NODES=node2,node1 FALLBACK=NFB",
	"add dependency PARENT=db_rg CHILD=web_rg",
	"add fence_device ipmi AGENT=/usr/sbin/fence_ipmilan NODES=node2 PARAMS=ip:10.2.2.102,username:admin,password:secret",
	"add method mail TYPE=notify CONTACT=admin@example.com SERVER=mail.example.com FROM=cluster@example.com",
	"add event_command node_down NOTIFY=/usr/local/bin/tell",
	"add user_event queue_full CONDITION=/usr/local/bin/queue_full INTERVAL=60",
	`add waiver softdog CHECK=V1102 REASON="test machines"`,
	"add file_collection hosts FILES=/etc/hosts,/etc/services",
	"add store nim DIRECTORY=/backup",
	`add backup conf FILES=/etc,/home AT="0 2 * * *"`,
	"add repository repo DEVICE=/dev/disk/by-id/wwn-0x5000c500a1b2c3d5",
}

// Example returns the example command for a class, or "" if there is none.
func Example(class string) string {
	for _, x := range Examples {
		if strings.Fields(x)[1] == class {
			return x
		}
	}
	return ""
}
