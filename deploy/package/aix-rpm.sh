#!/bin/sh
# aix-rpm.sh OUT VERSION: the RPMs holdfast-client and holdfast for AIX, from the archive that aix.sh has written to OUT.
# NFPM names the packager, and MAINTAINER is who answers for the packages.
set -eu
out=$1 version=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tar -C "$work" -xzf "$out/holdfast-$version.aix.ppc64.tar.gz"
"$work/holdfast-$version/layout.sh" rpm "$work"

for part in client server; do
    name=holdfast-client summary="the commands" depends=
    [ $part = client ] || name=holdfast summary="the node" depends="holdfast-client = $version"
    {
        # rpm on AIX calls every processor ppc, and later versions of AIX accept packages for earlier ones.
        cat <<END
name: $name
description: High-availability cluster manager, $summary
version: "$version"
version_schema: none
platform: aix7.2
arch: ppc64
rpm: {arch: ppc, buildhost: holdfast, group: System Environment/Daemons, compression: gzip}
maintainer: "${MAINTAINER:-Holdfast developers <holdfast-ha@users.noreply.github.com>}"
vendor: Holdfast
homepage: https://github.com/holdfast-ha/holdfast
license: Apache-2.0
depends: [$depends]
scripts: {preinstall: "$work/$part.admit", postinstall: "$work/$part.configure", preremove: "$work/$part.unconfigure"}
contents:
END
        while read -r path; do
            from="src: \"$work/root$path\""
            [ ! -d "$work/root$path" ] || from="type: dir"
            # AIX has no group root.
            echo "  - {$from, dst: $path, file_info: {mode: 0$(stat -c %a "$work/root$path"), owner: root, group: system}}"
        done <"$work/$part.files"
    } >"$work/$part.yaml"
    "$NFPM" package --config "$work/$part.yaml" --packager rpm --target "$out/$name-$version-1.aix7.2.ppc.rpm" >"$work/said" || { cat "$work/said" >&2; exit 1; }
done
