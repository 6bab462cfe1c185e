#!/bin/bash
# Two emulated machines enforce Debian's SELinux policy, which is not Red Hat's. A confined PostgreSQL runs on a file system that Holdfast has
# made, and survives a crash. Somebody else's file system is not labelled, but named. NRPE and Zabbix's agent get the status with our module.
# Exit status 0: passed. TOLERANCE=SECONDS (30) is how long a busy host may hold up a machine.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
VMROOT=selinux
. ./lib.sh
TOLERANCE=${TOLERANCE:-30} disk=/dev/disk/by-id/virtio home=/var/lib/postgresql

type_of() { on "$1" "stat -c %C $2 | cut -d: -f3"; }
# domain_of N PROGRAM
domain_of() { on "$1" "ps -o label= -C $2 | cut -d: -f3 | sort -u"; }
sql() { on "$1" "PGPASSWORD=test psql -U postgres -h 10.9.0.100 -qAtc \"$2\""; }
# commits N ROWS: the database takes one more row, and then has this many.
commits() { sql "$1" "insert into t values ($2) on conflict do nothing" && [ "$(sql "$1" 'select count(*) from t')" = "$2" ]; }
unlabelled() { T=200 on 1 'clmgr verify cluster 2>&1' | grep -A 2 V0430 | grep -o '/[a-z/]* has no SELinux label'; }
nrpe() { on 1 '/usr/lib/nagios/plugins/check_nrpe -H 127.0.0.1 -t 50 -c check_holdfast'; }
zabbix() { on 1 'exec 3<>/dev/tcp/127.0.0.1/10050 && printf "ZBXD\1\16\0\0\0\0\0\0\0holdfast.check" >&3 && tail -c +14 <&3'; }
says_well() { [[ $("$1") = *"All is well"* ]]; }

for d in repo:64M data:400M other:64M copy1:32M copy2:32M; do ./vm disk "${d%:*}" "${d#*:}" || exit 1; done
servers repo,data,other,copy1,copy2
is "$(each getenforce | xargs)" "Enforcing Enforcing" "both machines enforce the policy"
postgres=$(on 1 'ls /etc/postgresql')
step each "sed -i 's/# system_id_source = \"none\"/system_id_source = \"uname\"/' /etc/lvm/lvm.conf &&
  echo manual >/etc/postgresql/$postgres/main/start.conf && pg_conftool $postgres main set listen_addresses '*' &&
  echo 'host all all 10.9.0.0/24 trust' >>/etc/postgresql/$postgres/main/pg_hba.conf && restorecon -R /etc/lvm /etc/postgresql &&
  mv $home $home.old && mkdir $home"
install_holdfast
writer /root/app/log
cluster careful $disk-repo <<X
resource_groups: [{name: db, nodes: [n1, n2], fallback: NFB, service_ips: [svc], applications: [app], vg_auto_import: true}]
X
await 120 "the group is online on n1" group_on db 1

say "--- PostgreSQL on a new file system"
step 1 "clmgr add file_system data MOUNT_POINT=$home SIZE=320M TYPE=xfs VOLUME_GROUP=datavg PHYSICAL_VOLUMES=$disk-data RESOURCE_GROUP=db"
await 60 "it is mounted" on 1 "mountpoint $home"
is "$(type_of 1 $home)" postgresql_db_t "it has the policy's label"
step 1 "cp -r --preserve=mode,ownership $home.old/. $home" # without their labels, so the files inherit that one
step 1 "clmgr add application_controller pg AGENT=systemd:postgresql@$postgres-main && clmgr --yes modify resource_group db APPLICATIONS=app,pg"
await 180 "the database answers" sql 1 'create table t (n int primary key)'
commits 1 1 || give_up "the database takes no row"
is "$(domain_of 1 postgres)" postgresql_t "it is confined"

say "--- Somebody else's file system, and a mirrored disk"
step 1 "mkfs.ext4 -q $disk-other && debugfs -w -R 'write /etc/hosts file' $disk-other"
step each 'chcon -t bin_t /usr/sbin/drbdsetup /usr/sbin/drbdadm' # as security.md says
step each "mkdir -p /srv/other /var/www && ln -s $disk-copy\${HOSTNAME#n} /dev/copy"
step 1 "clmgr add file_system other DEVICE=$disk-other MOUNT_POINT=/srv/other && clmgr --yes modify resource_group db FILESYSTEM=data,other"
await 60 "it is mounted" on 1 'mountpoint /srv/other'
is "$(type_of 1 /srv/other)" unlabeled_t "Holdfast has not labelled it"
step 1 'clmgr add mirrored_disk web DISK=/dev/copy NETWORK=net1 &&
  clmgr add resource_group web DEVICE=/dev/holdfast/web MOUNT_POINT=/var/www ON_RELEASE_FAILURE=reset && clmgr format mirrored_disk web CONFIRM=web'
await 120 "the mirror is mounted" on 1 'mountpoint /var/www'
is "$(type_of 1 /var/www) $(type_of 1 /var/www/lost+found)" "httpd_sys_content_t httpd_sys_content_t" "it has the policy's label"
is "$(unlabelled)" "/srv/other has no SELinux label" "the verification names only the other one"
step 1 'restorecon -R /srv/other'
is "$(unlabelled)" "" "its remedy helps"
await 240 "all is well" all_is_well

say "--- Monitoring, as its page says"
while read -r line; do step 1 "$line"; done < <(sed -n '/^## NRPE/,/^## [^N]/p' ../../docs/tasks/monitoring.md | grep '^echo ')
# Debian's policy denies the agent its own log file.
step 1 "printf '%s\n' LogType=console Timeout=30 >>/etc/zabbix/zabbix_agentd.conf && restorecon -R /etc/zabbix /etc/nagios"
step 1 'systemctl start nagios-nrpe-server zabbix-agent'
await 60 "without the module, NRPE is denied the socket" eval '[[ $(nrpe) = *"may not use this socket"* ]]'
await 60 "Zabbix's agent answers" zabbix
is "$(zabbix)" "" "without the module, its answer is empty"
is "$(domain_of 1 nrpe) $(domain_of 1 zabbix_agentd)" "nrpe_t zabbix_agent_t" "both agents are confined"
step 1 "$(grep '^semodule ' ../../docs/tasks/monitoring.md)"
for agent in nrpe zabbix; do await 120 "with it, $agent gets the status" says_well $agent; done

say "--- n1 loses its power"
commits 1 2 || fail "the database takes no row"
./vm kill 1
await 300 "the database on n2 has each confirmed row, and takes a new one" commits 2 3
is "$(domain_of 2 postgres) $(on 2 getenforce)" "postgresql_t Enforcing" "it is confined there too"
verdict
