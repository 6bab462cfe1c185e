#!/bin/sh
# mkfilesets.sh [DIRECTORY] makes the filesets holdfast.client and holdfast.server from the unpacked archive, as root on AIX. Both are in
# one file in DIRECTORY (default: the current one), for installp or NIM. It installs nothing.
#
# This script has been run against an emulator of mkinstallp, not on AIX.
set -u
here=$(cd "$(dirname "$0")" && pwd) || exit 1
PATH=$PATH:/usr/sbin

die() {
    echo "mkfilesets.sh: $*" >&2
    exit 1
}

[ $# -le 1 ] || die "usage: mkfilesets.sh [DIRECTORY]"
[ -d "${1:-.}" ] || die "there is no directory $1. Create it: mkdir -p $1"
out=$(cd "${1:-.}" && pwd) || exit 1
command -v mkinstallp >/dev/null || die "there is no mkinstallp. Install it from AIX's media: installp -agX -d /dev/cd0 bos.adt.insttools"
[ "$(id -u)" = 0 ] || die "mkinstallp needs root. Run: su root -c '$here/mkfilesets.sh $out'"

version=$(cat "$here/version") || exit 1
level=$(echo "$version.0.0.0" | cut -d. -f1-4)
echo "$version $level" | grep -E -q '^[0-9.]+ [0-9]{1,2}\.[0-9]{1,2}\.[0-9]{1,4}\.[0-9]{1,4}$' ||
    die "version $version cannot be a fileset's level, whose numbers have at most 2, 2, 4 and 4 digits. Install with: $here/install.sh install"

umask 022
work=${TMPDIR:-/tmp}/hffilesets.$$
mkdir -m 700 "$work" || die "cannot make $work. Set TMPDIR to a directory with 400 MB free"
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

/bin/sh "$here/layout.sh" installp "$work" || die "the files could not be copied to $work, so no fileset was made"
mkdir -p "$work/root/etc/holdfast" "$work/root/usr/lpp/holdfast/inst_root/etc/holdfast" || exit 1
sed -e "s|@LEVEL@|$level|" -e "s|@WORK@|$work|" -e "/@CLIENT@/r $work/client.files" -e "/@SERVER@/r $work/server.files" "$here/filesets.template" |
    sed -e '/^@/d' -e 's|^/|    /|' >"$work/template" || exit 1

# mkinstallp puts the package into tmp below its base directory.
package=holdfast.$level.bff
if ! (cd "$work/root" && mkinstallp -d "$work/root" -T "$work/template" </dev/null) || [ ! -s "$work/root/tmp/$package" ]; then
    die "mkinstallp made no package. Its messages are above. You can install without filesets: $here/install.sh install"
fi
if ! mv -f "$work/root/tmp/$package" "$out/"; then
    rm -f "$out/$package"
    die "cannot write $out/$package. Name another directory: $here/mkfilesets.sh DIRECTORY"
fi
echo "Made $out/$package. Install a node with: installp -agX -d $out/$package holdfast.server"
