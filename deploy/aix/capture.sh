#!/bin/sh
# Records what this AIX system's commands print, for those who build and test Holdfast without one. In the archive of `make aix-selftest` it is
# called selftest.sh, and also runs the tests in the directory tests beside it.
#
#   capture.sh [-t SECONDS] [-w VG] [-d DISK [-m DISK]] [FILE]     FILE is written and must not exist (default ./holdfast.capture)
#
# Without -w and -d it only looks: each command below lists, queries, prints its usage or is refused (mount / and umount /, which are in use). It
# works in a directory of its own below $TMPDIR, removes that, and leaves nothing but FILE. Each command may take SECONDS (default 30) before it is
# ended. It does not need root: some commands then refuse, which is recorded too.
#
# With -w it also makes a small file system in the volume group VG (rootvg will do), mounts it below /tmp, tries to unmount it while it is in use,
# and removes it. That answers what no other command tells. Nothing else is changed, and it refuses when something has the names already.
#
# With -d, as root and after asking, it DESTROYS what is on the spare disk DISK: it makes a volume group there, tries that file system in it,
# removes both, and tries raw I/O. It refuses a disk that is in use or has known content. -m names a second spare disk, which is destroyed
# too: the volume group is mirrored to it, and it is unconfigured for a moment, as if its array had failed.
#
# In FILE, addresses and the names of hosts and users that this machine's files know are replaced, and other users' processes and connections
# are left out. Serial numbers, the names of volume groups and file systems, and what the error log says stay: read it before you give it away.
#
# One command's record in FILE:
#
#   @ lsvg -o          the command
#   O rootvg           what it wrote to its standard output, each line behind "O "
#   O @rc 0            the last of them: its exit status
#   E ...              what it wrote to its standard error
#
# A line that begins with "# not captured:" names a command that had nothing to show here, or would have changed something.
#
# Runs under ksh and every POSIX shell. It has been run against an emulator of these commands, not on AIX.

set -u
LIMIT=30
GROUP=
DISK=
MIRROR=
TESTS=$(cd "$(dirname "$0")" && pwd)/tests
PATH=$PATH:/usr/sbin:/etc # an ordinary user may lack them

usage() {
    echo "usage: ${0##*/} [-t SECONDS] [-w VG] [-d DISK [-m DISK]] [FILE]" >&2
    exit 2
}

die() {
    echo "${0##*/}: $*" >&2
    exit 1
}

while getopts t:w:d:m: option; do
    case $option in
    t) LIMIT=$OPTARG ;;
    w) GROUP=$OPTARG ;;
    d) DISK=${OPTARG#/dev/} ;;
    m) MIRROR=${OPTARG#/dev/} ;;
    *) usage ;;
    esac
done
shift $((OPTIND - 1))
case $LIMIT in
'' | *[!0-9]* | 0) usage ;;
esac
[ $# -le 1 ] || usage
[ -z "$MIRROR" ] || [ "${DISK:-$MIRROR}" != "$MIRROR" ] || usage
FILE=${1:-./holdfast.capture}

[ "$(uname -s)" = AIX ] || die "this is $(uname -s), not AIX"
[ ! -e "$FILE" ] || die "$FILE exists already. Name another file"

# --- The spare disk: all checks come before anything is written ----------------------------------------------------------------------

SPARE=hfcapturevg

# spare_test NAME runs one of the tests that need the spare disk.
spare_test() { HOLDFAST_SPARE_DISK=$DISK "$TESTS/repository.test" -test.v -test.run "^$1\$"; }

check_spare() {
    [ "$(id -u)" = 0 ] || die "only root can use -d"
    [ -x "$TESTS/repository.test" ] || die "-d needs the tests of make aix-selftest in $TESTS"
    owner=$(LC_ALL=C lspv | awk -v disk="$DISK" '$1 == disk {print $3}')
    [ -n "$owner" ] || die "lspv shows no disk $DISK"
    [ "$owner" = None ] || die "$DISK is in use: it belongs to volume group $owner"
    ! lsvg | grep -q -x $SPARE || die "there is a volume group $SPARE already. If an earlier run has left it, remove it: reducevg -d $SPARE DISK"
    [ -z "$(fuser "/dev/$DISK" "/dev/r$DISK" 2>/dev/null | tr -d -c 0-9)" ] || die "$DISK is in use: a process has it open (fuser /dev/r$DISK)"
    ! LC_ALL=C devrsrv -c query -l "$DISK" 2>/dev/null | grep -E 'Open On Current Host.*YES|Reservation State *:' | grep -q -v 'NO RESERVE' ||
        die "$DISK is in use: it is open or reserved (devrsrv -c query -l $DISK)"
    ! lqueryvg -p "$DISK" -v >/dev/null 2>&1 || die "$DISK is in use: it belongs to a volume group of another machine"
    said=$(spare_test TestSpareDiskIsEmpty 2>&1) || die "$DISK may be in use: $said"
    printf '%s' "Everything on $DISK will be lost. No other machine may use it. To go on, type its name: " >&2
    read -r answer || answer=
    [ "$answer" = "$DISK" ] || die "nothing was done"
}
[ -z "$DISK" ] || check_spare
if [ -n "$MIRROR" ]; then
    first=$DISK DISK=$MIRROR
    check_spare
    DISK=$first
fi

# --- Recording -----------------------------------------------------------------------------------------------------------------------

umask 077
WORK=${TMPDIR:-/tmp}/hfwork.$$
mkdir "$WORK" || die "cannot make $WORK. Set TMPDIR to a directory with 700 MB free"
if ! (set -C && : >"$FILE"); then
    rmdir "$WORK"
    die "cannot make $FILE"
fi
exec 4>"$WORK/records"

# give_up leaves nothing behind, least of all a file whose names are not replaced.
give_up() {
    [ -z "$trying" ] || tidy
    [ -z "$spare_made" ] || remove_spare
    rm -rf "$WORK" "$FILE"
    exit 1
}
trying='' spare_made='' mirrored=''
trap give_up HUP INT TERM

# bounded runs a command and ends it when its time is over.
bounded() {
    "$@" </dev/null 4>&- &
    child=$!
    (
        left=$LIMIT
        while [ "$left" -gt 0 ]; do # so that no long sleep stays behind
            sleep 1
            left=$((left - 1))
        done
        kill "$child"
        sleep 1
        kill -9 "$child"
    ) </dev/null >/dev/null 2>&1 4>&- &
    watch=$!
    wait "$child"
    status=$?
    kill -9 "$watch" 2>/dev/null # some shells take others only when their sleep has ended
    return $status
}

# run records one command. A command that is not there is recorded by its status 127. KEEP is an awk program that selects from its output.
KEEP='{print}'
run() {
    printf '@ %s\n' "$*" >&4
    errors=$({ {
        bounded "$@"
        printf '\n@rc %s\n' $?
    } | cut -c1-2000 | awk "/^@rc / {print; next} $KEEP" | sed -e 4000q -e 's/^/O /' >&4; } 2>&1)
    [ -z "$errors" ] || printf '%s\n' "$errors" | sed -e 400q -e 's/^/E /' >&4
}

# not_captured COMMAND WHY says that a command was left out. Names in this line are not replaced, so it must have none.
not_captured() { echo "# not captured: $1: $2" >&4; }

# words prints the first word of each line of a command's output, for loops; at most 64.
words() { "$@" 2>/dev/null </dev/null | awk 'NF > 0 && n++ < 64 {print $1}'; }

{
    echo "# holdfast capture 1"
    echo "# LANG=${LANG:-} LC_ALL=${LC_ALL:-} LC_MESSAGES=${LC_MESSAGES:-} uid=$(id -u 2>/dev/null)"
} >&4

# First a few with the language as it is set, then everything with C.
run lsvg -o
run lssrc -s syslogd
run lsvg hfnosuchvg
run mount /
run umount /
LC_ALL=C
export LC_ALL
echo "# LC_ALL=C" >&4

# The system.
run uname -a
run uname -v
run uname -r
run oslevel -s
run getconf KERNEL_BITMODE
run lslpp -Lqc bos.rte bos.rte.lvm bos.net.tcp.client bos.net.nfs.client rsct.core.rmc rsct.basic.rte bos.cluster.rte cluster.es.server.rte
# Processes of other users are left out, and so are arguments and environments, which may hold passwords.
ME=$(id -u)
KEEP='NR <= 3 || /<defunct>/ && n++ < 1 {print}' # the first ones are the kernel's
run ps -e -o comm
run ps -e -o args
# shellcheck disable=SC2016
KEEP="(\$2 == 0 || \$2 == $ME || /<defunct>/) && n++ < 60"' {if (NF > 6 && match($0, /^ *[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+/)) $0 = substr($0, 1, RLENGTH); print}'
run ps -e -o pid= -o uid= -o stat= -o etime= -o comm= -o args=
env -i HOLDFAST_CAPTURE=1 sleep 5 </dev/null >/dev/null 2>&1 4>&- &
KEEP="NR == 1 || \$1 == $! {print}"
run ps axeww
KEEP='{print}'
run ps -o etime= -p 1
run ps -o stat= -p $$
run ps -o time= -p $$
run ps -o pid=,stat= -p 1
run ps -o pid= -o stat= -p 1
run who -b
run id -G root
run id -u root
run lsuser -R files -c -a id pgrp home shell account_locked gecos daemon
run lsgroup -R files -c -a id users bin
run lsuser -a id hfnosuchuser
run lsgroup -a id hfnosuchgroup
run emgr -l
run lppchk -v
run ulimit -f
run date +%s
# shellcheck disable=SC2016
run /bin/sh -c 'set -u; echo "[$@]"; echo $((1 + 1))'

# Limits and priorities: this shell's, the defaults, and those of what init and SRC have started.
run sh -c 'ulimit -a; ulimit -Ha'
run lssec -f /etc/security/limits -s default -a fsize -a fsize_hard -a data -a nofiles
run lsuser -a fsize fsize_hard data nofiles root
KEEP="\$1 == 0 || \$1 == $ME {print}"
run ps -e -o uid= -o pid= -o ppid= -o nice= -o pri= -o comm=
KEEP='{print}'
run nice -n 5 sh -c 'ps -o nice= -p $$'

# The cost of listing all processes: the second line of "times" is for ten listings.
run sh -c 'date +%s; for i in 0 1 2 3 4 5 6 7 8 9; do ps axeww >/dev/null; done; date +%s; times'
run sh -c 'ps axeww | wc'

# Do the device commands need ODMDIR?
run printenv ODMDIR
run env -i PATH="$PATH" LC_ALL=C lspv
run env -i PATH="$PATH" LC_ALL=C lsattr -El sys0 -a realmem

# Networks.
run ifconfig -a
run netstat -in
run netstat -idn
# The system's own ports, and for root one connection.
# shellcheck disable=SC2016
KEEP='NR <= 2 || $1 ~ /^(tcp|udp)/ && ($5 == "*.*" && $4 ~ /\.[0-9]?[0-9]?[0-9]$/ || $6 == "ESTABLISHED" && '"$ME"' == 0 && n++ < 1) {print}'
run netstat -an
KEEP='{print}'
run netstat -rn
run arp -an
run ndp -an
run host "$(uname -n)"
run host 127.0.0.1
for i in $(ifconfig -a 2>/dev/null | sed -n 's/^\(en[0-9]*\): .*/\1/p'); do
    run ifconfig "$i"
    run entstat -d "$i"
    run lsattr -El "$i"
done
# The adapters below them: an EtherChannel's members, and poll_uplink. entstat would open an unused one, so only lsattr asks.
run lsdev -Cc adapter
for a in $(lsdev -Cc adapter 2>/dev/null | awk '$1 ~ /^ent[0-9]+$/ && n++ < 64 {print $1}'); do
    run lsattr -El "$a"
    run lsattr -Rl "$a" -a poll_uplink
done
not_captured "entstat -d with a dead uplink" "somebody must cut the uplink first"

# Volume groups and disks.
run lspv
run lspv -u
run lsvg
run lsvg -o
for g in $(words lsvg); do
    run lsvg "$g"
    run lsvg -L "$g"
    run lsvg -l "$g"
    run lsvg -L -l "$g"
    run lsvg -L -P "$g"
    run lsvg -p "$g"
    KEEP='NR <= 20 || /stale|-/ && n++ < 20 {print}'
    run lsvg -L -M "$g"
    KEEP='{print}'
    run lsvgfs "$g"
    run lsdev -p "$g" -F name
    run getlvodm -v "$g"
    run getlvodm -T "$g"
    for v in $(lsvg -L -l "$g" 2>/dev/null | awk '$2 == "jfs2" && n++ < 3 {print $1}'); do
        run getlvcb -AT "$v"
        run lslv -L "$v"
        run lslv -L -m "$v"
    done
done
run lsvg -L rootvg # is it a critical volume group?
run lsdev -Cc disk
run lspath -F "status:name:parent:connection"
for d in $(words lspv); do
    run lspv "$d"
    run lsattr -El "$d"
    run getconf DISK_SIZE "/dev/$d"
    run lsattr -El "$d" -a reserve_policy -a PR_key_value
    run lsattr -Rl "$d" -a reserve_policy
    run devrsrv -c query -l "$d"
    for action in 0 1 2; do # read the keys, the reservation and the capabilities
        run devrsrv -c prin -s $action -l "$d"
    done
    run lsattr -E -l "$d"
    run devrsrv -c query -e -l "$d"
    run lqueryvg -p "$d" -P
    run lqueryvg -p "$d" -T
    run lqueryvg -p "$d" -v
    run getlvodm -j "$d"
done
run lvlstmajor
# The messages for what does not exist, and usages.
run lsvg hfnosuchvg
run lspv hfnosuchdisk
run varyonvg
run varyoffvg
run importvg

# How the shells refuse a script that they only parse.
run sh -c 'echo "if true; then" | /usr/bin/ksh -n'
run sh -c 'echo "if true; then" | /usr/bin/ksh93 -n'

# File systems and exports.
run mount
run mount /
run umount /
run df -P -k
run df -P /tmp
run lsfs -c
run lsfs -qc
run cat /etc/filesystems
run exportfs
run cat /etc/exports
run showmount -e localhost
run lssrc -g nfs # does the server run without /etc/exports?
run lssrc -s portmap
run rpcinfo -p
run grep -n -e exports -e nfsd -e mountd /etc/rc.nfs
run fuser -xuc /hfnosuchpoint # of a real one, it would name other users
run fuser -u "$WORK/records"

# The System Resource Controller, inittab and error log.
run lssrc -a
run lssrc -s syslogd
run lssrc -Ss syslogd
run lssrc -s hfnosuchsubsys
run lssrc -s cthags
run lssrc -t tftp
KEEP="{print \$1}" # arguments may hold passwords and the names of other hosts
run lsitab -a
KEEP='{print}'
run lsitab hfnosuchentry
run odmget -q subsysname=syslogd SRCsubsys
run odmget SRCnotify
run odmget errnotify
run odmshow errnotify
run errpt
run errpt -a -j AA8AB241
run shconf -d

# Other cluster managers, and NIM.
run lssrc -s clstrmgrES
run lssrc -S -s clstrmgrES
run lssrc -s holdfast
run lssrc -g cluster
run lscluster -m
run lsrpdomain
run cat /etc/niminfo
run lsnim
run lsnim -l
run lsnim -c resources
run lsnim -l hfnosuchobject
run nimclient -l -l master
client=$(words bounded lsnim -t standalone | sed 1q)
if [ -n "$client" ]; then
    run lsnim -c resources "$client"
else
    not_captured "lsnim -c resources CLIENT" "lsnim shows no client"
fi
for client in $(words bounded lsnim -t diskless | sed 1q); do run lsnim -c resources "$client"; done
KEEP='{sub(/=.*/, ""); print}' run lsnim -q dkls_init -t diskless # what follows root= would be hidden as a host's name

# resource TYPE FILE sets name and place to the first NIM resource of a type in whose location this user can read FILE.
resource() {
    for name in $(words bounded lsnim -t "$1"); do
        place=$(bounded lsnim -l "$name" 2>/dev/null | awk '$1 == "location" {print $3}')
        if [ -n "$place" ] && [ -f "$place$2" ] && [ -r "$place$2" ]; then
            return 0
        fi
    done
    return 1
}

# Installation images. Only where there is a .toc: installp would write one otherwise (IBM: inutoc).
KEEP='NR <= 40 || /:bos\.rte:/ {print}'
if resource lpp_source /installp/ppc/.toc; then
    run nim -o showres -a installp_flags=L "$name"
    place=$place/installp/ppc
else
    not_captured "nim -o showres" "lsnim shows no lpp_source with a .toc that this user can read"
    place=${HOLDFAST_ROOT:-}/usr/sys/inst.images
fi
if [ -s "$place/.toc" ] && [ -r "$place/.toc" ]; then
    run installp -L -d "$place"
else
    not_captured "installp -L" "this user can read no .toc, in an lpp_source or in /usr/sys/inst.images"
fi
KEEP='{print}'

# Backups that NIM knows.
if resource mksysb ""; then
    run lsmksysb -l -f "$place"
else
    not_captured "lsmksysb -l" "lsnim shows no mksysb that this user can read"
fi
if resource savevg ""; then
    run lsmksysb -s -l -f "$place"
else
    not_captured "lsmksysb -s -l" "lsnim shows no savevg that this user can read"
fi
not_captured mksysb "it needs root, and writes a backup"
not_captured savevg "it needs root, and writes a backup"
not_captured install_all_updates "it needs root, and writes a log even in a preview"

# A file system of its own, with -w.
VOLUME=hfcapturelv
POINT=/tmp/hfcapture.$$

mounted() { mount 2>/dev/null | grep -q " $POINT "; }

# tidy removes what try has made, in whatever state it is.
tidy() {
    [ -z "$holder" ] || kill "$holder" 2>/dev/null
    i=0
    while mounted && [ $i -lt 10 ]; do
        umount "$POINT" >/dev/null 2>&1 || sleep 1
        i=$((i + 1))
    done
    if mounted; then
        echo "capture.sh: $POINT is still mounted: umount $POINT, then rmfs $POINT" >&2
        return
    fi
    run rmfs "$POINT"
    run rmlv -f "$VOLUME" # there only if rmfs had nothing to remove
    rmdir "$POINT" 2>/dev/null
}

try() {
    holder=
    if lsfs -c 2>/dev/null | grep -q -e "$VOLUME" -e "$POINT" || [ -e "/dev/$VOLUME" ] || ! mkdir "$POINT"; then
        echo "capture.sh: $VOLUME or $POINT is there already: no file system was made" >&2
        return
    fi
    trying=yes
    run mklv -y "$VOLUME" -t jfs2 "$GROUP" 64M
    run crfs -v jfs2 -d "$VOLUME" -m "$POINT" -A no -p rw
    run lsfs -qc "$POINT"
    run mount "$POINT"
    if mounted; then
        run mount "$POINT" # once more: it is busy
        (cd "$POINT" && exec sleep 120) </dev/null >/dev/null 2>&1 4>&- &
        holder=$!
        sleep 1
        run umount "$POINT"
        run fuser -xuc "$POINT"
        kill "$holder"
        holder=
        sleep 1
        run umount "$POINT"
        run mount -v jfs2 "/dev/$VOLUME" "$POINT" # does it find the log?
        run umount "$POINT"
        run fsck -p "/dev/$VOLUME"
        run chfs -a mountguard=yes "$POINT"
        run lsfs -qc "$POINT"
        run mount -o rw,cio,noguard "$POINT" # a takeover adds noguard to the entry's options
        run mount
        run umount "$POINT"
    fi
    tidy
    trying=
}
[ -z "$GROUP" ] || try

# The spare disk, with -d. mkvg has no -f, so it too refuses a disk of another volume group.
remove_spare() {
    [ -z "$mirrored" ] || run mkdev -l "$MIRROR"
    lsvg | grep -q -x $SPARE || run importvg -y $SPARE "$DISK"
    lsvg -o | grep -q -x $SPARE || run varyonvg $SPARE
    [ -z "$mirrored" ] || run reducevg -d -f $SPARE "$MIRROR"
    run reducevg -d -f $SPARE "$DISK"
    spare_made=
    ! lsvg | grep -q -x $SPARE || echo "${0##*/}: the volume group $SPARE is still there. Remove it: reducevg -d $SPARE $DISK" >&2
}

# try_mirror shows what LVM does when one half of a mirror goes and returns.
try_mirror() {
    run mklv -y hfmirrorlv -t jfs2 $SPARE 512M
    run extendvg $SPARE "$MIRROR"
    lsvg -p $SPARE | grep -q "^$MIRROR " || return
    mirrored=yes
    run mirrorvg -s $SPARE "$MIRROR"
    run lsvg -L -M $SPARE
    run varyoffvg $SPARE
    run lsvg -L -M -n "$DISK"
    run rmdev -l "$MIRROR"
    run lspv
    run varyonvg -n $SPARE
    run varyonvg -f -n $SPARE
    run lsvg -L -p $SPARE
    run lspv -L "$MIRROR"
    run mkdev -l "$MIRROR"
    run lqueryvg -p "$MIRROR" -T
    run chpv -v a "$MIRROR"
    run varyonvg -n $SPARE
    run lsvg -p $SPARE
    syncvg -v $SPARE </dev/null >/dev/null 2>&1 4>&- &
    syncing=$!
    sleep 1
    run lsvg $SPARE # does it wait for a lock?
    wait "$syncing"
    run syncvg -p "$MIRROR"
    run lsvg -l $SPARE
}

if [ -n "$DISK" ]; then
    LIMIT=$((LIMIT * 10)) # an LVM command that is killed leaves a lock
    run mkvg -S -n -y $SPARE "$DISK"
    if lsvg | grep -q -x $SPARE; then
        spare_made=yes GROUP=$SPARE
        run lsvg -L $SPARE
        try
        run varyoffvg $SPARE
        run varyonvg -O -n $SPARE
        run varyoffvg $SPARE
        run exportvg $SPARE
        run importvg -O -y $SPARE "$DISK"
        [ -z "$MIRROR" ] || try_mirror
        remove_spare
        run spare_test TestSpareDiskSupportsRawIO
    else
        echo "${0##*/}: mkvg has refused $DISK, so nothing was tried on it" >&2
    fi
fi

# Filesets, from the self-test's archive with empty programs. installp only lists them and previews their installation.
if [ -x "$TESTS/../package/mkfilesets.sh" ]; then
    if [ "$ME" = 0 ] && command -v mkinstallp >/dev/null; then
        LIMIT=300
        (
            cd "$TESTS/../package" && TMPDIR=$WORK && export TMPDIR && run ./mkfilesets.sh "$WORK"
            cd "$WORK" || exit
            run installp -l -d holdfast.0.0.1.0.bff
            run installp -pag -d holdfast.0.0.1.0.bff holdfast.server
        )
    else
        not_captured mkinstallp "it needs root, and the fileset bos.adt.insttools"
    fi
fi

# Holdfast's own tests. They use the loopback interface, and files below WORK.
LIMIT=1000
[ "$ME" != 0 ] || chmod 711 "$WORK" # the cluster of the takeover then runs as nobody
for program in "$TESTS"/*.test; do
    [ -f "$program" ] || continue
    echo "${0##*/}: running ${program##*/}, which may take some minutes" >&2
    (cd "$TESTS" && TMPDIR=$WORK && export TMPDIR && run "./${program##*/}" -test.short -test.timeout 15m)
done

echo "# end" >&4
exec 4>&-

# --- Replacing names and addresses ---------------------------------------------------------------------------------------------------

# host_names prints the names of machines and domains that this one knows, separated by anything but letters, digits, dots, - and _.
host_names() {
    uname -n
    sed 's/#.*//' "${HOLDFAST_ROOT:-}/etc/hosts"
    awk '$1 == "domain" || $1 == "search" {$1 = ""; print}' "${HOLDFAST_ROOT:-}/etc/resolv.conf"
    awk '/^@ / {command = $2; first = $3; next}
        !/^O / || /^O @rc/ {next}
        command == "host" {sub(/ is /, " "); sub(/Aliases:/, ""); print substr($0, 3)}
        command == "mount" && $3 ~ /^\// && $2 !~ /^\// {print $2}
        command == "lsfs" && split($0, part, ":") > 3 {print part[4]}
        command == "lsnim" && $3 == "machines" {print $2}
        command == "showmount" && $2 ~ /^\// && $3 !~ /^\(/ {print $3}
        $2 == "nodename" {print $4}
        $2 ~ /^if[0-9]+$/ {print $5}
        /NIM_(NAME|[A-Z_]*HOSTNAME)=|(Cluster|Node) [Nn]ame:|Node Id:/ {sub(/.*[=:]/, ""); print}
        {n = split($0, option, /[ ,\t]/); for (i = 1; i <= n; i++) if (sub(/^-?(access|root|rw|ro)=/, "", option[i])) print option[i]}' "$WORK/records"
}

# A name keeps its length, and an address its last number and its neighbours, so that the output can still be parsed.
# shellcheck disable=SC2016
REPLACE='
function learn(name) {
    if (name ~ /[a-z]/ && length(name) > 1 && name !~ /^(localhost|localdomain|loopback|master|aix|ip6-.*)$/ && name !~ /^[0-9a-f]+:/) known[name] = 1
}
function alias(label) {
    if (!(label in aliases)) aliases[label] = substr("h" (++labels) "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", 1, length(label))
    return aliases[label]
}
function hide(name,    n, i, part, out) {
    n = split(name, part, ".")
    for (i = 1; i <= n; i++) out = out (i > 1 ? "." : "") alias(part[i])
    return out
}
function names(line,    out, start, size, name, word, at, low) {
    while (match(line, /[A-Za-z0-9][-A-Za-z0-9_.]*/)) {
        start = RSTART; size = RLENGTH
        word = substr(line, start, size); low = tolower(word)
        for (name in known) {
            at = index(low, name)
            if (!at || at > 1 && substr(low, at - 1, 1) ~ /[a-z0-9]/ || substr(low, at + length(name), 1) ~ /[a-z0-9]/) continue
            if (name ~ /\./) { word = hide(low); break }
            word = substr(word, 1, at - 1) alias(name) substr(word, at + length(name))
        }
        out = out substr(line, 1, start - 1) word; line = substr(line, start + size)
    }
    return out line
}
function four(word,    n, i, part, prefix, parent, out) {
    n = split(word, part, ".")
    if (part[1] == 0 || part[1] == 127 || part[1] + 0 >= 224) return word
    for (i = 1; i <= n; i++) {
        parent = prefix; prefix = prefix "." part[i]
        if (i <= 3 && part[i] != 255 && !(prefix in octet)) octet[prefix] = (i == 1 ? 9 : 0) + (++children[parent])
        out = out (i > 1 ? "." : "") (prefix in octet ? octet[prefix] : part[i])
    }
    return out
}
function hex(word,    out, group) {
    while (match(word, /[0-9a-fA-F]+/)) {
        group = tolower(substr(word, RSTART, RLENGTH))
        if (group !~ /^(0+|1|fe80|ff0.|ff|ffff)$/) {
            if (!(group in groups)) groups[group] = sprintf("%02x", 2 + ++hexes % 250)
            group = groups[group]
        }
        out = out substr(word, 1, RSTART - 1) group; word = substr(word, RSTART + RLENGTH)
    }
    return out word
}
function addresses(line,    out, start, size, word, copy, dots, colons, rest) {
    while (match(line, /[0-9A-Za-z:][0-9A-Za-z:.]*/)) {
        start = RSTART; size = RLENGTH
        word = substr(line, start, size)
        copy = word; dots = gsub(/\./, "", copy); colons = gsub(/:/, "", copy)
        if (copy ~ /^[0-9a-fA-F]+$/ && dots < 3 && (colons > 2 || word ~ /::/) && command !~ /^(lsfs|lsitab|lssrc|lspath|lsuser|lsgroup)$/) {
            rest = ""
            if (match(word, /\./)) { rest = substr(word, RSTART); word = substr(word, 1, RSTART - 1) }
            word = hex(word) rest
        } else if (copy ~ /^[0-9a-f]+$/ && dots == 5 && !colons) {
            word = hex(word)
        } else {
            rest = word; word = ""
            while (match(rest, command == "netstat" ? "[0-9]+(\\.[0-9]+)+" : "[0-9]+\\.[0-9]+\\.[0-9]+(\\.[0-9]+)+")) {
                copy = substr(rest, RSTART + RLENGTH)
                word = word substr(rest, 1, RSTART - 1) four(substr(rest, RSTART, RLENGTH)); rest = copy
            }
            word = word rest
        }
        out = out substr(line, 1, start - 1) word; line = substr(line, start + size)
    }
    return out line
}
FNR == NR {
    n = split(tolower($0), list, /[^-a-z0-9_.:]+/)
    for (k = 1; k <= n; k++) {
        if (list[k] ~ /::/) continue
        m = split(list[k], each, ":")
        for (j = 1; j <= m; j++) {
            learn(each[j])
            dot = index(each[j], ".")
            if (dot && each[j] ~ /[a-z]/) learn(substr(each[j], 1, dot - 1))
            if (dot && substr(each[j], dot + 1) ~ /\./) learn(substr(each[j], dot + 1))
        }
    }
    next
}
/^# |^O @rc / {print; next}
/^@ / {command = $2; print "@ " command addresses(names(substr($0, length(command) + 3))); next}
{text = names(substr($0, 3)); print substr($0, 1, 2) (command ~ /^(lslpp|emgr|installp|nim|lsmksysb)$/ && /^O / ? text : addresses(text))} # versions look like addresses
'
# user_names prints those of people, which may be in mount points and the names of volumes. The system's own have ids below 200.
user_names() {
    awk -F: '$3 >= 200 && $1 !~ /^(nobody|lpd)$/ {print $1}' "${HOLDFAST_ROOT:-}/etc/passwd"
    for home in "${HOLDFAST_ROOT:-}"/home/*; do echo "${home##*/}"; done
}
{ host_names; user_names; } >"$WORK/names" 2>/dev/null
awk "$REPLACE" "$WORK/names" "$WORK/records" >"$FILE" || give_up
rm -rf "$WORK"
failed=$(awk '/^@ / {name = $2} name ~ /\.test$|^spare_test$|mkfilesets/ && /^O @rc [1-9]/ {printf " %s", name}' "$FILE")
[ -z "$failed" ] || echo "${0##*/}: these tests have failed, which is just what we need to know:$failed"
echo "${0##*/}: $FILE is written: $(grep -c '^@ ' "$FILE") commands. Read it before you give it away."
