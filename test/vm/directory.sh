#!/bin/bash
# An application runs as a user from LDAP, on two emulated machines with Debian 13, slapd and SSSD. Its process monitor and its raw disk
# name that user, and a group from LDAP may operate. Then the server hangs and refuses, and SSSD hangs and stops. Nothing may restart or
# move, and nobody may gain a role. Exit status 0: passed.
# OUTAGE=SECONDS (600) is how long LDAP is away. TOLERANCE=SECONDS (30) is how long a busy host may hold up a machine.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
VMROOT=debian13
. ./lib.sh
TOLERANCE=${TOLERANCE:-30} OUTAGE=${OUTAGE:-600} PACE=2
slapd='$(cat /run/slapd/shop.pid)'
# audit N UID GROUP: a session that began before the outage asks for what needs the role operate. setpriv would wait for SSSD.
audit() { on "$1" "python3 -c 'import os; os.setgroups([$3]); os.setgid(5000); os.setuid($2); os.execlp(\"clmgr\", \"clmgr\", \"query\", \"audit\")'" 2>&1; }
refused() { [[ $(audit "$@") = *'only has the role "view"'* ]]; }
olga() { audit "$1" 5002 5002; }
no_olga() { refused "$1" 5002 5002; }
warns() { on 1 "clmgr check -v | grep -q 'n$1 cannot look up'"; }
application() { on "$1" 'echo $(pidof appd) $(stat -Lc %u:%g /dev/holdfast/redo)'; }
starts() { each 'cat /root/app/starts' | xargs; }
undisturbed() {
  group_on rg 1 && is "$(application 1) $(starts)" "$before n1" "the application ran on, and its disk kept its owner" || fail "the group is not online on n1"
  refused 1 5003 5000 || fail "sam is not refused"
  on 1 'clmgr check -v' | grep -i 'does not exist' && fail "an account counts as missing"
}
away() { say "--- $1" && step "$2" "$3" && sleep "$4"; }

./vm disk repo 64M && ./vm disk redo 16M || exit 1
servers repo,redo
step 2 "$(cat guest/ldap)"
step each "SERVER=10.9.0.2; $(cat guest/sssd)"
await 60 "both machines know the user ($(on 1 'echo SSSD $(sssd --version)'))" each 'id appadm'
step each "mkdir -p /etc/holdfast && echo 'access: {operate: [\"%haops\"]}' >>/etc/holdfast/node.yaml
  cp /bin/sleep /usr/local/bin/appd && cd /root/app && : >starts && cat >start <<'X' && cat >stop <<'X' && chmod 755 start stop
#!/bin/bash
echo \$HOSTNAME >>/root/app/starts
# setpriv and su would wait for SSSD, even with numbers.
setsid -f python3 -c 'import os; os.setgid(5001); os.setuid(5001); os.execl(\"/usr/local/bin/appd\", \"appd\", \"infinity\")' </dev/null >/dev/null 2>&1
X
#!/bin/bash
kill \$(pidof appd) 2>/dev/null || :
X"
install_holdfast
MONITORS=appd cluster careful /dev/disk/by-id/virtio-repo <<X
application_monitors: [{name: appd, type: process, processes: [appd], owner: appadm, stabilization: 10s}]
raw_disks: [{name: redo, device: /dev/disk/by-id/virtio-redo, owner: appadm, group: dba}]
resource_groups: [{name: rg, nodes: [n1, n2], fallback: NFB, service_ips: [svc], raw_disks: [redo], applications: [app]}]
X
await 120 "the group is online on n1" group_on rg 1
await 120 "all is well" all_is_well
await 30 "the application runs as the user from LDAP" on 1 'pgrep -u appadm -x appd'
before=$(application 1)
is "${before#* }" 5001:5003 "the raw disk belongs to the user and the group from LDAP"
on 1 'cd / && setpriv --reuid olga --regid staff --init-groups clmgr query audit' >/dev/null && ok "olga operates through a supplementary group" ||
  fail "olga has no role"
sleep 20 # the standby asks for the owners by itself
undisturbed

away "the LDAP server hangs" 2 "kill -STOP $slapd" $((OUTAGE / 2))
undisturbed
away "the LDAP server refuses" 2 "kill -KILL $slapd" $((OUTAGE / 2))
undisturbed
await 60 "all is well, because SSSD answers from its cache" all_is_well
await 60 "olga still operates" olga 1

away "SSSD hangs" each 'systemctl kill -s STOP sssd' 0
await 90 "clmgr check warns" warns 1
await 60 "olga has no role" no_olga 1
undisturbed
away "SSSD has stopped, and the daemons restart" each 'systemctl kill -s CONT sssd; systemctl stop sssd && systemctl restart holdfast' 30
await 90 "clmgr check warns of the standby too" warns 2
no_olga 1 && ok "olga has no role" || fail "olga has a role that nobody confirms"
undisturbed

away "the group moves while SSSD hangs" each 'systemctl start sssd && systemctl kill -s STOP sssd' 20
await 90 "n2 says that it cannot look up the user" on 1 'clmgr check -v | grep -q "rg would probably not start on n2"'
on 1 'clmgr --strict move resource_group rg NODE=n2' >/dev/null 2>&1 && give_up "a strict move is accepted, although most start scripts would fail"
began=$(now)
step 1 'clmgr -f move resource_group rg NODE=n2'
after=$(application 2)
is "${after#* } $(starts | xargs -n1 | sort | xargs)" "5001:5003 n1 n2" "n2 runs it after $(less "$(now)" "$began") s, of which the monitor needs 10"

say "--- the directory returns"
step 2 'slapd -f /etc/ldap/shop.conf -h ldap:///'
step each 'systemctl kill -s CONT sssd; systemctl restart sssd'
await 120 "all is well" all_is_well
await 60 "olga operates again" olga 2
is "$(application 2)" "$after" "the application ran on"
step 2 'kill $(pidof appd)'
await 90 "the monitor still notices the application's end" on 2 '[ $(wc -l </root/app/starts) = 2 ] && pidof appd'
verdict
