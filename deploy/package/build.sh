#!/bin/sh
# build.sh BIN OUT VERSION ARCH FORMAT...: packages the programs in BIN for a Linux machine of GOARCH into OUT, as deb or rpm.
# NFPM names the packager, LINKS the names under which clmgr is called as well, PLACES those below PowerHA's directory.
# MAINTAINER is who answers for the packages, as NAME <ADDRESS>.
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
programs="clstrmgrd clworker cldeadman clsnmp fence_powervs clmgr clstat cllab"
formats=$*
set --
for program in $programs; do set -- "$@" "$bin/$program"; done
./deploy/package/sbom.sh "$version" "$@" >"$work/sbom.cdx.json"
./deploy/package/licenses.sh "$@" >"$work/third-party-licenses"

maintainer=${MAINTAINER:-Holdfast developers <holdfast-ha@users.noreply.github.com>}
when=@${SOURCE_DATE_EPOCH:-$(date +%s)}
news="Version $version. The changes are in /usr/share/doc/holdfast/changelog."
printf 'holdfast (%s) stable; urgency=medium\n\n  * %s\n\n -- %s  %s\n' "$version" "$news" "$maintainer" "$(date -uRd "$when")" |
    gzip -n9 >"$work/changelog.gz"
printf -- '- {semver: %s, date: %s, packager: "%s", changes: [{note: "%s"}]}\n' "$version-1" "$(date -ud "$when" +%FT%TZ)" "$maintainer" "$news" \
    >"$work/changelog.yaml"

# common FORMAT prints the keys that all packages have.
common() {
    printf '%s\n' "arch: $arch" "platform: linux" "version: $version" "section: admin" "priority: optional" "maintainer: \"$maintainer\"" \
        "vendor: Holdfast" "homepage: https://github.com/holdfast-ha/holdfast"
    # The default level, 9, takes six times as long, and saves three parts in a hundred.
    [ "$1" != deb ] || echo 'deb: {compression: "gzip:6"}'
    # Without a fixed buildhost, two builds differ.
    [ "$1" != rpm ] || printf '%s\n' "license: Apache-2.0" "changelog: $work/changelog.yaml" "rpm: {buildhost: holdfast, group: System Environment/Daemons}"
}

# papers PACKAGE FORMAT prints the files that all packages have.
papers() {
    if [ "$2" = rpm ]; then
        printf '  - {src: LICENSE, dst: /usr/share/doc/%s/copyright, type: doc, file_info: {mode: 0644}}\n' "$1"
    else
        printf '  - {src: "%s", dst: %s, file_info: {mode: 0644}}\n' deploy/package/copyright "/usr/share/doc/$1/copyright" \
            "$work/changelog.gz" "/usr/share/doc/$1/changelog.gz" "deploy/package/lintian/$1" "/usr/share/lintian/overrides/$1"
    fi
}

for package in holdfast-client holdfast holdfast-lab holdfast-powerha-names; do
    sed -e "s|\${BIN}|$bin|g; s|\${WORK}|$work|g; s|\${PACKAGE_VERSION}|$version|g" \
        -e "/\${LINKS}/{r $work/links
d
}" -e "/\${POWERHA_LINKS}/{r $work/powerha
d
}" "deploy/package/$package.yaml" >"$work/list"
    for format in $formats; do
        papers "$package" "$format" >"$work/papers"
        ./deploy/package/contents.sh "$format" "$work" <"$work/list" >"$work/rewritten"
        { common "$format" && sed "/^contents:/r $work/papers" "$work/rewritten"; } >"$work/$package.yaml"
        "$NFPM" package --config "$work/$package.yaml" --packager "$format" --target "$out/" >"$work/said" || { cat "$work/said" >&2; exit 1; }
    done
done
