#!/bin/sh
# aix.sh BIN OUT VERSION: archives of the aix/ppc64 programs in BIN: one for a node, one with the commands alone. Each has an install.sh,
# and the first can make filesets.
# LINKS names the names under which clmgr is called as well, PLACES those below PowerHA's directory,
# GZIP_LEVEL how hard to compress (1 to 9).
set -eu
bin=$1 out=$2 version=$3
cd "$(dirname "$0")/../.."
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# put MODE FILE... DIRECTORY
put() {
    mode=$1
    shift
    for to; do :; done
    mkdir -p "$to"
    while [ $# -gt 1 ]; do
        install -m "$mode" "$1" "$to/"
        shift
    done
}

for package in holdfast holdfast-client; do
    name=$package-$version
    top=$work/$name
    put 755 deploy/aix/install.sh deploy/package/preinstall "$top"
    put 755 "$bin/clmgr" "$bin/clstat" "$top/bin"
    put 644 docs/man/*.1 deploy/man/clstat.1 "$top/man/man1"
    put 644 LICENSE CHANGELOG.md docs/guides/aix-first-run.md "$top"
    put 644 docs/reference/cluster.schema.json "$top"
    ./deploy/package/licenses.sh "$bin"/* >"$top/third-party-licenses"
    chmod 644 "$top/third-party-licenses"
    if [ $package = holdfast ]; then
        put 755 "$bin/clstrmgrd" "$bin/clworker" "$bin/cldeadman" "$bin/clsnmp" "$bin/fence_powervs" deploy/aix/holdfast_errnotify deploy/fence/fence_hmc deploy/aix/capture.sh "$top/sbin"
        put 755 deploy/aix/holdfast_shutdown deploy/aix/holdfast_migrate deploy/aix/holdfast_respawn deploy/systemd/holdfast-services "$top/sbin"
        put 755 deploy/aix/mkfilesets.sh deploy/aix/layout.sh "$top"
        echo "$version" >"$work/version"
        put 644 deploy/aix/node.yaml deploy/aix/filesets.template "$work/version" "$top"
        put 644 deploy/snmp/* "$top/snmp"
        for section in 5 8; do
            put 644 deploy/man/*."$section" "$top/man/man$section"
        done
    fi
    # shellcheck disable=SC2086 # a list of words
    printf '%s\n' $LINKS >"$top/names"
    # shellcheck disable=SC2086 # the same
    printf '%s\n' ${PLACES:-} >"$top/places"
    # What install.sh compares before it changes anything, and the list of what it installs.
    (cd "$top" && find . -type f | sed 's|^\./||' | LC_ALL=C sort | xargs sha256sum | sed 's/  */ /') >"$work/sums"
    mv "$work/sums" "$top/$package.sha256"
    # The tar of AIX reads ustar, and nothing newer; numbers, since its users and groups have other names.
    archive=$name.aix.ppc64.tar.gz
    tar -C "$work" --format=ustar --owner=0 --group=0 --numeric-owner --sort=name --mtime=@"${SOURCE_DATE_EPOCH:-$(date +%s)}" -cf - "$name" | gzip "-n${GZIP_LEVEL:-9}" >"$out/$archive"
    (cd "$out" && sha256sum "$archive" >"$archive.sha256")
done
