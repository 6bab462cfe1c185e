#!/bin/ksh
# Installs Holdfast on AIX, and takes it away again. From the unpacked archive, as root:
#
#   ./install.sh install    put the programs below /opt/holdfast and make the names by which scripts look for them; on a node also the
#                           subsystems (SRC), their inittab entries, a line in /etc/rc.shutdown and the methods of the error log.
#                           Again: an upgrade
#   ./install.sh restart    after an upgrade: the new daemon takes the old one's place, and no application stops
#   ./install.sh remove     stop the subsystems and remove all that was installed; configuration and state stay
#   ./install.sh snmp USER  define the subsystem that shows the cluster to SNMP, under a user without rights. It starts by hand
#   ./install.sh check      say what is installed, change nothing
#   ./install.sh verify     compare the unpacked files with the archive's list
#
# "install DIRECTORY" copies nothing: it defines the subsystems for programs that lie in DIRECTORY already. The filesets and the RPMs
# run the same steps through "package"; see layout.sh.
#
# HOLDFAST_ROOT goes before all directories, for tests. This script has been run against an emulator of AIX's commands, not on AIX.
# Read it before you do.

set -u

ROOT=${HOLDFAST_ROOT:-}
PREFIX=$ROOT/opt/holdfast
BIN=${2:-$PREFIX/sbin}
CONFIG=$ROOT/etc/holdfast
STATE=$ROOT/var/lib/holdfast
RUN=$ROOT/var/run/holdfast
LOG=$ROOT/var/hacmp
POWERHA=$ROOT/usr/es/sbin/cluster
# The error log's entries of which a method tells: a volume group closed for the loss of its quorum, and an address that another
# machine has too.
LABELS="LVM_SA_QUORCLOSE AIXIF_ARP_DUP_ADDR"
HERE=$(cd "$(dirname "$0")" && pwd) || exit 1

say() { echo "install.sh: $*" >&2; }
die() { say "$*"; exit 1; }

# --- Files ---------------------------------------------------------------------------------------------------------------------------

# sums LIST prints what LIST should say of the unpacked files. AIX has openssl with its sshd; without it nothing is compared.
sums() {
    if command -v openssl >/dev/null 2>&1; then
        (cd "$HERE" && sed 's/^[^ ]* //' "$1" | xargs openssl dgst -sha256 -r | sed 's/ \*/ /')
    else
        cat "$1"
    fi
}

# verify LIST compares the unpacked files with the list of the archive: a file that was cut short on its way is found before anything changes.
verify() {
    wrong=$(sums "$1" 2>&1 | diff "$1" - | sed -n 's/^< [^ ]* //p' | tr '\n' ' ')
    [ -z "$wrong" ] || die "missing or damaged:" "$wrong- nothing was changed. Copy the archive again, in binary mode, and unpack it again"
}

# drop OLD NEW removes the files that the list OLD names, and the list NEW does not.
drop() {
    [ -f "$1" ] || return 0
    while read -r _ name; do
        grep -q " $name\$" "$2" || rm -f "$PREFIX/$name"
    done <"$1"
}

# copy LIST puts the files below PREFIX. A running program cannot be written over, so each comes under another name first. The
# list stays there: remove and the next upgrade go by it.
copy() {
    list=$1
    kept=$PREFIX/${list##*/}
    umask 022
    sed -n 's|^[^ ]* \(.*\)/[^/]*$|\1|p' "$list" | sort -u | while read -r dir; do
        mkdir -p "$PREFIX/$dir"
    done
    while read -r _ name; do
        cp "$HERE/$name" "$PREFIX/$name.new" || die "cannot write $PREFIX/$name.new: is there room? The installed programs are unchanged"
    done <"$list"
    while read -r _ name; do
        mv -f "$PREFIX/$name.new" "$PREFIX/$name" || die "cannot rename $PREFIX/$name.new"
    done <"$list"
    drop "$kept" "$list"
    cp "$list" "$kept" || die "cannot write $kept"
}

# sole_owner INSTALLER refuses if a package manager other than INSTALLER owns the files. Its records would become wrong.
sole_owner() {
    [ "$1" = installp ] || [ ! -f "$PREFIX/installp.list" ] ||
        die "Holdfast is installed as filesets, so nothing was changed. Upgrade it with installp, or remove it: installp -ug holdfast.client"
    [ "$1" = rpm ] || [ ! -f "$PREFIX/rpm.list" ] ||
        die "Holdfast is installed as RPMs, so nothing was changed. Upgrade it with rpm -U, or remove it: rpm -e \$(rpm -qa holdfast holdfast-client)"
}

# detach gives running programs a file of their own, so that installp can write over those that install.sh has installed.
detach() {
    for file; do
        [ ! -f "$file" ] || { cp -p "$file" "$file.new" && mv -f "$file.new" "$file"; } || die "cannot copy $file. Is there room? See: df $PREFIX"
    done
}

# leads FILE prints where a symbolic link leads. AIX has no readlink command everywhere.
# shellcheck disable=SC2012
leads() { ls -l "$1" | sed 's/.* -> //'; }

# ours_link FILE: it is a link to something of ours.
ours_link() {
    [ -h "$1" ] || return 1
    case $(leads "$1") in
    "$PREFIX"/*) return 0 ;;
    "$STATE"/snapshots) return 0 ;;
    esac
    return 1
}

# link TARGET FILE makes a symbolic link, unless something is there that is not ours.
link() {
    ! ours_link "$2" || rm -f "$2"
    if [ -h "$2" ] || [ -e "$2" ]; then
        foreign="$foreign $2"
        return 0
    fi
    ln -s "$1" "$2" || die "cannot make the link $2"
}

# links makes the programs known: in /usr/bin, their manual pages, and where PowerHA has its tools. What belongs to AIX or PowerHA stays theirs.
links() {
    foreign=
    mkdir -p "$ROOT/usr/bin" "$POWERHA/utilities" || die "cannot make $POWERHA/utilities"
    link "$PREFIX/bin/clstat" "$ROOT/usr/bin/clstat"
    link "$PREFIX/bin/clstat" "$POWERHA/clstat"
    link "$PREFIX/bin/clstat" "$POWERHA/utilities/clstat"
    for name in clmgr $(cat "$PREFIX/names"); do
        # lscluster and clcmd are AIX's own where CAA is installed.
        [ -e "$ROOT/usr/sbin/$name" ] || link "$PREFIX/bin/clmgr" "$ROOT/usr/bin/$name"
        [ "$name" = clsmit ] || link "$PREFIX/bin/clmgr" "$POWERHA/utilities/$name"
    done
    # shellcheck disable=SC2013 # a list of words
    for place in $(cat "$PREFIX/places"); do
        mkdir -p "$POWERHA/${place%/*}" || die "cannot make $POWERHA/${place%/*}"
        link "$PREFIX/bin/clmgr" "$POWERHA/$place"
    done
    for section in 1 5 8; do
        mkdir -p "$ROOT/usr/share/man/man$section"
        for page in "$PREFIX/man/man$section"/*; do
            [ ! -f "$page" ] || link "$page" "$ROOT/usr/share/man/man$section/${page##*/}"
        done
    done
    [ -z "$foreign" ] || say "these files belong to other software and stay as they are:$foreign"
}

# unlink_all removes links that lead to our files, and directories that are empty then.
unlink_all() {
    for file in "$ROOT"/usr/bin/cl* "$ROOT"/usr/bin/halevel "$ROOT"/usr/bin/lscluster "$POWERHA"/* "$POWERHA"/utilities/* "$POWERHA"/sbin/* "$POWERHA"/cspoc/* "$POWERHA"/etc/* \
        "$ROOT"/usr/share/man/man*/*; do
        ! ours_link "$file" || rm -f "$file"
    done
    rmdir "$POWERHA/utilities" "$POWERHA/sbin" "$POWERHA/cspoc" "$POWERHA/etc" "$POWERHA" "$ROOT/usr/es/sbin" "$ROOT/usr/es" 2>/dev/null
}

remove_files() {
    unlink_all
    for list in "$PREFIX"/*.sha256; do
        [ -f "$list" ] || continue
        while read -r _ name; do
            rm -f "$PREFIX/$name"
        done <"$list"
        rm -f "$list"
    done
    rmdir "$PREFIX"/man/* "$PREFIX"/* "$PREFIX" 2>/dev/null
}

# node_file gives a new node a file that says what the defaults are. What the administrator has written is never changed, but the daemon
# does not start if others than root can change the file, and must not stay down after an upgrade for that.
node_file() {
    if [ -e "$CONFIG/node.yaml" ]; then
        chown root "$CONFIG/node.yaml"
        chmod go-w "$CONFIG/node.yaml"
        say "$CONFIG/node.yaml is kept. $PREFIX/node.yaml shows all settings"
    else
        cp "$PREFIX/node.yaml" "$CONFIG/node.yaml" || die "cannot write $CONFIG/node.yaml"
    fi
}

# snapshots makes PowerHA's directory of snapshots lead to ours.
snapshots() {
    foreign=
    mkdir -p "$STATE/snapshots" "$POWERHA" || die "cannot make $STATE/snapshots"
    chmod 700 "$STATE/snapshots"
    link "$STATE/snapshots" "$POWERHA/snapshots"
    [ -z "$foreign" ] || say "$POWERHA/snapshots exists already and stays as it is. Holdfast's snapshots are in $STATE/snapshots"
}

# --- Shutdown ------------------------------------------------------------------------------------------------------------------------

RC_SHUTDOWN=$ROOT/etc/rc.shutdown
OUR_LINE='# Holdfast moves the resource groups first'

# rewrite_shutdown TEXT keeps the file's owner, mode and links.
# The new text is written beside it first: on a full file system the administrator's commands would be cut off.
rewrite_shutdown() {
    if ! printf '%s\n' "$1" >"$RC_SHUTDOWN.holdfast"; then
        rm -f "$RC_SHUTDOWN.holdfast"
        die "cannot write $RC_SHUTDOWN.holdfast, so $RC_SHUTDOWN was not changed"
    fi
    cat "$RC_SHUTDOWN.holdfast" >"$RC_SHUTDOWN" || die "cannot write $RC_SHUTDOWN. Its whole text is in $RC_SHUTDOWN.holdfast: make room, and copy it back"
    rm -f "$RC_SHUTDOWN.holdfast"
}

# hook_shutdown puts our line before the administrator's commands, which may end with exit, or stop what the applications need.
hook_shutdown() {
    if [ ! -x "$BIN/holdfast_shutdown" ]; then
        say "WARNING: $BIN/holdfast_shutdown is missing, so a shutdown is a crash for the cluster"
        return
    fi
    line="[ ! -x $BIN/holdfast_shutdown ] || $BIN/holdfast_shutdown stop $OUR_LINE"
    if [ ! -s "$RC_SHUTDOWN" ]; then
        rewrite_shutdown '#!/bin/sh'
        chmod 744 "$RC_SHUTDOWN"
    fi
    rest=$(sed "/$OUR_LINE\$/d" "$RC_SHUTDOWN") || die "cannot read $RC_SHUTDOWN"
    first=$(printf '%s\n' "$rest" | sed 1q)
    if ! printf '%s\n' "$first" | grep -q '^#!'; then
        rewrite_shutdown "$(printf '%s\n' "$line" "$rest")"
    elif printf '%s\n' "$first" | grep -E -q '[/ ](sh|ksh|ksh93|bsh|psh|bash)([[:space:]]|$)'; then
        rewrite_shutdown "$(printf '%s\n' "$first" "$line" && printf '%s\n' "$rest" | sed 1d)"
    else
        say "WARNING: $RC_SHUTDOWN is not a shell script, so it was not changed. A shutdown is a crash for the cluster until that file runs: $BIN/holdfast_shutdown stop"
    fi
    [ -x "$RC_SHUTDOWN" ] ||
        say "WARNING: $RC_SHUTDOWN is not executable, so a shutdown may be a crash for the cluster. Check its other commands, then run: chmod u+x $RC_SHUTDOWN"
}

unhook_shutdown() {
    grep -q "$OUR_LINE\$" "$RC_SHUTDOWN" 2>/dev/null || return 0
    rest=$(sed "/$OUR_LINE\$/d" "$RC_SHUTDOWN") || die "cannot read $RC_SHUTDOWN"
    if [ "$rest" = '#!/bin/sh' ]; then
        rm -f "$RC_SHUTDOWN"
    else
        rewrite_shutdown "$rest"
    fi
}

# --- Subsystems ----------------------------------------------------------------------------------------------------------------------

defined() { lssrc -s "$1" >/dev/null 2>&1; }
active() { lssrc -s "$1" 2>/dev/null | grep -q -e active -e stopping; }

# ours NAME: the subsystem runs our daemon. PowerHA's clstrmgrES runs /usr/es/sbin/cluster/clstrmgr.
ours() { lssrc -S -s "$1" 2>/dev/null | grep -q "^$1:.*/clstrmgrd:"; }

# choose_name: the daemon's subsystem is called clstrmgrES, in the group cluster, because scripts ask SRC for these; "holdfast" is a
# second name of it. Only where PowerHA is installed, too, it is called holdfast.
choose_name() {
    DAEMON=clstrmgrES GROUP=cluster SYNONYM="-t holdfast"
    if defined clstrmgrES && ! ours clstrmgrES; then
        # PowerHA and Holdfast must not manage the same machine.
        ! active clstrmgrES || die "PowerHA's clstrmgrES is active on this node: stop and unconfigure PowerHA first"
        say "PowerHA is installed but not running. It keeps the subsystem clstrmgrES; Holdfast's subsystem is called holdfast"
        DAEMON=holdfast GROUP=holdfast SYNONYM=
    elif ours holdfast; then # defined by an older version
        if active holdfast; then
            DAEMON=holdfast GROUP=holdfast SYNONYM=
        else
            rmnotify -n holdfast >/dev/null 2>&1
            rmssys -s holdfast >/dev/null || die "rmssys -s holdfast failed"
        fi
    fi
}

# subsystem NAME GROUP PROGRAM ARGUMENTS NICE OUTPUT [-t SYNONYM] defines a subsystem, or changes the one that is there.
#   -S -n 15 -f 9   controlled by signals: SIGTERM to stop, SIGKILL to force
#   -R              respawned when it ends, but only twice within the time of -w
#   -w 30           also the seconds between SIGTERM and SIGKILL
#   -E              scheduling priority (nice), 0 is the most favoured
# AIX's ksh is ksh88. Under set -u it takes an empty "$@" for an error.
subsystem() {
    name=$1 group=$2 program=$3 arguments=$4 nice=$5 output=$6
    shift 6
    [ -x "$program" ] || die "$program is missing or not executable"
    how=mkssys
    ! defined "$name" || how=chssys
    $how -s "$name" -p "$program" -a "$arguments" -u "${uid:-0}" -S -n 15 -f 9 -R -Q -w 30 -E "$nice" -i /dev/null -o "$output" -e "$output" -G "$group" ${1+"$@"} >/dev/null ||
        die "$how -s $name failed"
}

# respawn NAME starts a subsystem again after SRC has given up on it. mknotify refuses to replace a method.
respawn() {
    rmnotify -n "$1" >/dev/null 2>&1
    mknotify -n "$1" -m "$BIN/holdfast_respawn" >/dev/null || die "mknotify -n $1 failed"
}

# boot IDENTIFIER AFTER COMMAND runs a command at each boot, behind another entry of the inittab.
boot() {
    line="$1:2:once:$3 >/dev/null 2>&1"
    if lsitab "$1" >/dev/null 2>&1; then
        chitab "$line" || die "chitab $1 failed"
    else
        mkitab -i "$2" "$line" || die "mkitab $1 failed"
    fi
}

# entry_name LABEL LENGTH is the name of the method's entry in the ODM class errnotify. The field has 16 characters, and one may be needed for
# its end; older versions used them all.
entry_name() { echo "hf_$1" | cut -c1-"$2"; }

forget() {
    for length in 15 16; do
        name=$(entry_name "$1" $length)
        [ -z "$(odmget -q en_name="$name" errnotify)" ] || odmdelete -q en_name="$name" -o errnotify >/dev/null ||
            die "odmdelete of errnotify $name failed"
    done
}

# notify LABEL lets the error daemon run the method when such an entry is written. The numbered words are its to fill in.
notify() {
    forget "$1"
    stanza=$STATE/errnotify.$$
    cat >"$stanza" <<END
errnotify:
	en_name = "$(entry_name "$1" 15)"
	en_persistenceflg = 1
	en_label = "$1"
	en_method = "$BIN/holdfast_errnotify \$1 \$6 \$9"
END
    odmadd "$stanza" || die "odmadd of errnotify $1 failed (see $stanza)"
    rm -f "$stanza"
}

directories() {
    mkdir -p "$CONFIG" "$STATE" "$RUN" "$LOG/log" "$LOG/adm/history" "$LOG/clverify" || die "cannot make the directories"
    chmod 755 "$CONFIG"
    chmod 700 "$STATE"
    # Its members may operate the cluster; see access: in node.yaml.
    lsgroup holdfast >/dev/null 2>&1 || mkgroup holdfast || say "the group holdfast could not be created. Until it exists, only root may operate the cluster"
    chmod 711 "$RUN" # every user may reach the daemon's socket, whose own mode and roles decide
}

define() {
    # The deadman first: it must be there before the daemon asks for it.
    subsystem hfdeadman holdfast "$BIN/cldeadman" "--backend halt --socket $RUN/deadman.sock" 0 "$LOG/log/cldeadman.out"
    # shellcheck disable=SC2086 # SYNONYM is two words, or none
    subsystem $DAEMON $GROUP "$BIN/clstrmgrd" "--config $CONFIG/node.yaml --services-script $BIN/holdfast_shutdown" 10 "$LOG/log/clstrmgrd.out" $SYNONYM
    respawn hfdeadman
    respawn "$DAEMON"
    boot hfdeadman rctcpip "/usr/bin/startsrc -s hfdeadman"
    boot holdfast hfdeadman "/usr/bin/startsrc -s $DAEMON"
    boot hfresume holdfast "$BIN/holdfast_shutdown resume"
    hook_shutdown
    if [ -x "$BIN/holdfast_migrate" ]; then # drmgr keeps a copy, so an upgrade needs this too
        drmgr -i "$BIN/holdfast_migrate" -f >/dev/null ||
            say "WARNING: drmgr did not take $BIN/holdfast_migrate. Run clmgr start migration before each Live Partition Mobility"
    fi
    for label in $LABELS; do
        notify "$label"
    done
}

# offline refuses while cluster services run on this node: without the daemon its lease would run out, and the deadman would halt it.
# A daemon that has just started does not know yet, so it is asked for a while, and no answer is not "no".
offline() {
    clmgr=$PREFIX/bin/clmgr
    for name in clstrmgrES holdfast; do
        if [ -x "$clmgr" ] && ours $name && active $name; then
            tries=0 state='' status=0
            while :; do
                node=$("$clmgr" -c -S -a LOCAL_NODE query cluster 2>/dev/null) || status=$?
                [ $status != 5 ] || break # the node belongs to no cluster
                [ -z "$node" ] || state=$("$clmgr" -c -S -a STATE query node "$node" 2>/dev/null) || state=
                [ "${state:-UNKNOWN}" = UNKNOWN ] || break
                tries=$((tries + 1)) status=0
                [ $tries -lt 10 ] || die "the daemon does not answer whether cluster services run on this node, so nothing was removed. Look at: clmgr query cluster"
                sleep 1
            done
            [ $status = 5 ] || [ "$state" = OFFLINE ] ||
                die "cluster services run on this node (node $node is $state). Stop them first: clmgr offline node $node MANAGE=move"
        fi
    done
}

undefine() {
    for name in hfsnmp clstrmgrES holdfast hfdeadman; do
        case $name in
        hfsnmp | hfdeadman) defined $name || continue ;;
        *) ours $name || continue ;;
        esac
        if active $name; then
            stopsrc -s $name >/dev/null || die "stopsrc -s $name failed: bring the node's services offline first (clmgr offline node)"
            # stopsrc does not wait.
            i=0
            while active $name; do
                i=$((i + 1))
                [ $i -lt 60 ] || die "$name does not stop, so it stays defined"
                sleep 1
            done
        fi
        rmnotify -n $name >/dev/null 2>&1 # it may have none
        rmssys -s $name >/dev/null || die "rmssys -s $name failed"
    done
    unhook_shutdown
    drmgr -u holdfast_migrate >/dev/null 2>&1 # it may never have been there
    for entry in hfresume holdfast hfdeadman; do
        ! lsitab $entry >/dev/null 2>&1 || rmitab $entry
    done
    for label in $LABELS; do
        forget "$label"
    done
}

# --- What is asked for ---------------------------------------------------------------------------------------------------------------

# set_up_node [DIRECTORY] makes a node of a machine that has the files.
set_up_node() {
    for method in holdfast_errnotify holdfast_respawn; do
        [ -x "$BIN/$method" ] || die "$BIN/$method is missing or not executable"
    done
    directories
    [ -n "${1:-}" ] || snapshots
    [ -n "${1:-}" ] || node_file
    define
    if active "$DAEMON"; then
        say "installed. The old daemon still runs. Start the new one; the applications keep running: $HERE/install.sh restart"
    else
        say "installed. Check whether this machine has what a node needs: $BIN/clstrmgrd --check"
        say "start with: startsrc -s hfdeadman && startsrc -s $DAEMON"
    fi
}

# archive_list sets list to the archive's list of files, and verifies them.
archive_list() {
    set -- "$HERE"/*.sha256
    [ -f "$1" ] || die "no archive is unpacked in $HERE; make one with: make packages FORMATS=aix"
    list=$1
    verify "$list"
}

install() {
    if [ -z "${1:-}" ] && [ "$HERE" != "$PREFIX" ]; then
        sole_owner install.sh
        archive_list
        "$HERE/preinstall" aix || exit 1
        [ ! -f "$HERE/sbin/clstrmgrd" ] || choose_name
        copy "$list"
        links
        if [ ! -f "$HERE/sbin/clstrmgrd" ]; then
            say "installed: the commands, for a machine that is not a node of the cluster"
            return
        fi
    else
        choose_name
    fi
    set_up_node "${1:-}"
}

# restart is quick on purpose, and no job for typing: the node's lease lasts for seconds only.
restart() {
    choose_name
    active "$DAEMON" || die "$DAEMON does not run; start it with: startsrc -s hfdeadman && startsrc -s $DAEMON"
    # A daemon that cannot start would cost the node its lease. Status 2 means that it refuses its node file.
    refusal=$("$BIN/clstrmgrd" --config "$CONFIG/node.yaml" --check 2>&1)
    [ $? != 2 ] || die "the new daemon would not start, so the old one still runs: $refusal"
    # Without this mark the daemon hands its groups over.
    { mkdir -p "$RUN" && touch "$RUN/restarting"; } || die "cannot write to $RUN: the old daemon still runs"
    if ! stopsrc -s "$DAEMON" >/dev/null; then
        rm -f "$RUN/restarting"
        die "stopsrc -s $DAEMON failed: the old daemon still runs"
    fi
    i=0
    while active "$DAEMON" && [ $i -lt 500 ]; do # without a pause: sleep knows whole seconds only
        i=$((i + 1))
    done
    startsrc -s "$DAEMON" >/dev/null || startsrc -s "$DAEMON" || die "startsrc -s $DAEMON failed. Repeat it AT ONCE: this node is halted when its lease runs out"
    started=$(lssrc -s "$DAEMON") # it names the process, so a daemon that ends and is respawned shows too
    sleep 1
    { active "$DAEMON" && [ "$(lssrc -s "$DAEMON")" = "$started" ]; } || die "the new daemon has ended. This node is halted when its lease runs out. See why with: $BIN/clstrmgrd --check"
    say "the new daemon runs"
}

# snmp USER defines the subsystem of clsnmp. It is not in the inittab: who wants it at each boot adds it there.
snmp() {
    [ -n "${1:-}" ] || die "usage: install.sh snmp USER"
    uid=$(id -u "$1" 2>/dev/null) || die "there is no user $1. Create it: mkuser login=false rlogin=false $1"
    [ "$uid" != 0 ] || die "clsnmp needs no rights. Use another user, not root"
    mkdir -p "$LOG/log" || die "cannot make $LOG/log"
    output=$LOG/log/clsnmp.out
    : >>"$output" || die "cannot write $output"
    chown "$1" "$output" || die "cannot give $output to $1"
    subsystem hfsnmp holdfast "$PREFIX/sbin/clsnmp" "--password-file $CONFIG/snmp.password" 20 "$output"
    say "write the password for SMUX to $CONFIG/snmp.password, let only $1 read it, and start with: startsrc -s hfsnmp"
}

# removable refuses while the programs are needed.
removable() {
    for mark in "$STATE"/break-glass/*.json; do
        [ ! -f "$mark" ] || die "a group was started here without the cluster. Stop it first: clmgr stop resource_group $(basename "$mark" .json) --break-glass"
    done
    offline
}

remove() {
    sole_owner install.sh
    removable
    undefine
    remove_files
    say "removed. $STATE and $CONFIG are kept"
}

# package STEP MANAGER PART runs a step for installp or rpm, which copy and remove the files themselves. PART is client or server.
package() {
    HERE=$PREFIX BIN=$PREFIX/sbin
    case $1:$3 in
    admit:client)
        sole_owner "$2"
        [ "$2" = rpm ] || detach "$PREFIX"/bin/*
        ;;
    admit:server)
        sole_owner "$2"
        choose_name
        [ "$2" = rpm ] || detach "$PREFIX"/sbin/*
        ;;
    configure:client)
        drop "$PREFIX/holdfast-client.sha256" "$PREFIX/$2.list"
        rm -f "$PREFIX/holdfast-client.sha256"
        links
        ;;
    configure:server)
        drop "$PREFIX/holdfast.sha256" "$PREFIX/$2.list"
        rm -f "$PREFIX/holdfast.sha256"
        choose_name
        set_up_node
        ;;
    release:*) removable ;;
    # installp also unconfigures to clean up after a failed upgrade, and then it has not asked.
    unconfigure:client)
        removable
        unlink_all
        return 0 # other software may keep the directories
        ;;
    unconfigure:server)
        removable
        undefine
        ;;
    esac
}

check() {
    for list in "$PREFIX"/*.sha256; do
        [ ! -f "$list" ] || echo "$(basename "$list" .sha256) is installed in $PREFIX"
    done
    for manager in installp rpm; do
        [ ! -f "$PREFIX/$manager.list" ] || echo "$manager has installed Holdfast in $PREFIX"
    done
    for name in hfdeadman clstrmgrES holdfast hfsnmp; do
        lssrc -s $name 2>&1
    done
    if defined clstrmgrES && ! ours clstrmgrES; then
        echo "clstrmgrES belongs to PowerHA"
    fi
    for entry in hfdeadman holdfast hfresume; do
        lsitab $entry 2>&1
    done
    grep "$OUR_LINE\$" "$RC_SHUTDOWN" 2>/dev/null || echo "$RC_SHUTDOWN does not stop cluster services"
    for label in $LABELS; do
        odmget -q en_name="$(entry_name "$label" 15)" errnotify
    done
}

case "${1:-}" in
install) install "${2:-}" ;;
restart) restart ;;
remove) remove ;;
snmp) snmp "${2:-}" ;;
check) check ;;
verify) archive_list ;;
package) package "$2" "$3" "$4" ;;
*)
    say "usage: install.sh install [DIRECTORY] | restart | remove | snmp USER | check | verify"
    exit 2
    ;;
esac
