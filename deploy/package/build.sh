#!/bin/sh
# build.sh BIN OUT VERSION ARCH FORMAT...: packages the programs in BIN for a Linux machine of GOARCH into OUT, as deb or rpm.
# NFPM names the packager, LINKS the names under which clmgr is called as well, PLACES those below PowerHA's directory.
set -eu
bin=$1 out=$2 version=$3 arch=$4
shift 4
cd "$(dirname "$0")/../.."
mkdir -p "$out"
work=$(mktemp -d) # for all that is made on the way, because several builds may read BIN at once
trap 'rm -rf "$work"' EXIT
# A package holds what the checkout holds, but not the modes that somebody's umask gave it.
for name in $LINKS; do
    printf '  - {src: clmgr, dst: /usr/bin/%s, type: symlink}\n' "$name"
done >"$work/links"
for name in $LINKS; do
    case $name in
    clsmit) ;; # not PowerHA's
    *) printf '  - {src: /usr/bin/clmgr, dst: /usr/es/sbin/cluster/utilities/%s, type: symlink}\n' "$name" ;;
    esac
done >"$work/powerha"
for place in ${PLACES:-}; do
    printf '  - {src: /usr/bin/clmgr, dst: /usr/es/sbin/cluster/%s, type: symlink}\n' "$place"
done >>"$work/powerha"
./deploy/package/sbom.sh "$version" "$bin/clstrmgrd" "$bin/clworker" "$bin/cldeadman" "$bin/clsnmp" "$bin/fence_powervs" \
    "$bin/clmgr" "$bin/clstat" "$bin/cllab" >"$work/sbom.cdx.json"
for package in holdfast-client holdfast holdfast-lab holdfast-powerha-names; do
    sed -e "s|\${BIN}|$bin|g; s|\${WORK}|$work|g; s|\${ARCH}|$arch|g; s|\${PACKAGE_VERSION}|$version|g" \
        -e "/\${LINKS}/{r $work/links
d
}" -e "/\${POWERHA_LINKS}/{r $work/powerha
d
}" "deploy/package/$package.yaml" >"$work/$package.yaml"
    for format; do
        "$NFPM" package --config "$work/$package.yaml" --packager "$format" --target "$out/" >"$work/said" || { cat "$work/said" >&2; exit 1; }
    done
done
