package grammar

import (
	"cmp"
	"regexp"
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
	"add application_monitor db_watch TYPE=process PROCESSES=postgres OWNER=postgres",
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
	"add site room1 NODES=node1",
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

// ownExamples are for the operations whose line of usage does not make a good example.
var ownExamples = map[string]string{
	"add cluster":           "shop NODES=node1,node2 WITNESS=node3",
	"add resource_group":    "web ADDRESS=10.1.1.10 AGENT=systemd:nginx",
	"add client":            "laptop ROLE=view",
	"add login":             "admin1 ROLE=operate",
	"add user":              "db2inst1 ID=2001",
	"add group":             "db2admin ID=2001",
	"add logical_volume":    "datalv VOLUME_GROUP=datavg LOGICAL_PARTITIONS=8",
	"add mirror_pool":       "room1 VOLUME_GROUP=datavg PHYSICAL_VOLUMES=hdisk2",
	"add interface":         "10.2.2.1 NETWORK=lan NODE=node1",
	"query event":           "SINCE=2h",
	"modify user":           "db2inst1 PASSWORD=ask",
	"modify group":          "db2admin ID=2002",
	"modify resource_group": "db_rg NODES=node1,node2",
	"modify volume_group":   "datavg CRITICAL=true",
	"modify nim_resource":   `aix73 COMMENTS="for new nodes"`,
	"set failover":          "-g db_rg -m next",
	"set fallback":          "-g db_rg -m never",
	"set startup":           "-g db_rg -m home",
	"extend file_system":    "db_data SIZE=+10G",
	"extend volume_group":   "datavg PHYSICAL_VOLUMES=/dev/mapper/mpathb",
	"diff":                  "-f cluster.yaml",
	"apply":                 "-f cluster.yaml",
	"import keepalived":     "node1.conf node2.conf",
	"describe agent":        "ocf:heartbeat:pgsql",
	"describe fence_agent":  "fence_ipmilan",
	"view log":              "hacmp.out TAIL=50",
	"offline node":          "node1 MANAGE=move",
	"verify script":         "/usr/local/bin",
	"simulate":              "--live 'crash node1'",
	"confirm quorum_lost":   "DEAD=node2,node3",
	"update cluster":        "COMMAND=/usr/local/bin/patch",
	"update nim_client":     "lpar1 LPP_SOURCE=aix73",
	"install nim_client":    "lpar1 LPP_SOURCE=aix73",
	"restore image":         "IMAGE TO=/tmp/restored",
	"lock":                  "run nightly -- /usr/local/bin/report",
}

// OperationExample returns a command that uses an operation.
func OperationExample(a *Action, class string, o *Operation) string {
	start := strings.TrimSpace(a.Name + " " + class)
	if rest, ok := ownExamples[start]; ok {
		return start + " " + rest
	}
	name, defined := "NAME", strings.Fields(Example(class))
	if len(defined) > 2 {
		name = defined[2]
	}
	if t := (Target{Action: a, Operation: o}); t.SetsAttributes() && len(defined) > 2 && (a.Name == "add" || a.modifies()) {
		return a.Name + strings.TrimPrefix(Example(class), defined[0])
	}
	if class == "cluster" || class == "dependency" {
		name = "NAME"
	}
	form := o.Usage
	for inBrackets.MatchString(form) { // from the inside out
		form = inBrackets.ReplaceAllString(form, "")
	}
	form, _, _ = strings.Cut(form, " | ")
	words := []string{start}
	for word := range strings.FieldsSeq(strings.NewReplacer("...", "", "=node", "=node2").Replace(form)) {
		word, _, _ = strings.Cut(word, "|")
		words = append(words, cmp.Or(map[string]string{"NAME": name, "RG": "db_rg", "GROUP": "db_rg", "NODE": "node2"}[word], word))
	}
	return strings.Join(words, " ")
}

var inBrackets = regexp.MustCompile(`\[[^\[\]]*\]`)
