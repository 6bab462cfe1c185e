#!/bin/bash
# Routine that the soak cannot play, because its machines share one kernel: the clocks are stepped, and the host's processors are
# taken by a compiler. No machine may be reset, and the application must live on. Exit status 0: all was as it must be.
#
#   make vm VM=routine          BUSY=seconds of compiling, TOLERANCE=seconds
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. ./lib.sh
BUSY=${BUSY:-300} TOLERANCE=${TOLERANCE:-30}
application() { on 1 'pgrep -f ^writer'; }
unharmed() {
  is "$(./vm resets 1) $(./vm resets 2) $(application)" "0 0 $lives" "$1: no reset, and the application lives on"
  [ $bad = 0 ] || give_up "routine did harm"
}

./vm disk repo 64M
machines repo
for n in 1 2; do
  on $n "cat >/root/app/start <<'X' && cat >/root/app/stop <<'X' && cat >/root/app/monitor <<'X' && chmod 755 /root/app/*
#!/bin/bash
setsid bash -c 'exec -a writer sleep infinity' </dev/null >/dev/null 2>&1 &
X
#!/bin/bash
pkill -f ^writer; true
X
#!/bin/sh
pgrep -f ^writer
X" || give_up "the application cannot be put on n$n"
done
MONITORS=mon cluster default /dev/vdc <<X
application_monitors: [{name: mon, type: custom, monitor_method: /root/app/monitor, monitor_interval: 10s, stabilization: 5s}]
resource_groups: [{name: rg, nodes: [n1, n2], fallback: NFB, service_ips: [svc], applications: [app]}]
X
await 60 "the application runs on n1" application
lives=$(application)

say "--- a compiler works for $BUSY s"
cache=$(mktemp -d) end=$((SECONDS + BUSY))
while [ $SECONDS -lt $end ]; do
  GOCACHE=$cache GOTMPDIR=$cache timeout $((end - SECONDS + 1)) "${GO:-go}" build -a ../../cmd/...
  case $? in 0 | 124) ;; *) give_up "the compiler has failed" ;; esac
done
rm -rf "$cache"
unharmed "at a load of $(cut -d' ' -f1 /proc/loadavg)"

# The daemon's restart makes new connections, whose certificates are checked against the wrong clock.
for step in "1 +3600" "1 -7200" "2 +86400" "2 -172800"; do
  read -r n by <<<"$step"
  on "$n" "date -s @\$((\$(date +%s) $by)) >/dev/null && sleep 5 && pkill -f '^/prog/clstrmgrd --config'" || give_up "the clock of n$n cannot be set"
  sleep $((TOLERANCE + 5))
  unharmed "the clock of n$n steps by $by s, and its daemon restarts"
done
T=120 on 1 'clmgr move resource_group rg NODE=n2' >/dev/null || give_up "the group does not move"
./vm down
say "all of it was as it must be"
