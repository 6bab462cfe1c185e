#!/bin/sh
# lint.sh DIST: lintian and rpmlint on the packages in DIST. An error or a warning that has no override fails.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
status=0
lintian --allow-root --fail-on error,warning --tag-display-limit 0 "$1"/*.deb || status=1

# nfpm writes absolute names into an rpm, and rpmlint unpacks with "cpio -id". That would install the files on this machine.
cpio=$(command -v cpio)
printf '#!/bin/sh\nexec "%s" --no-absolute-filenames "$@"\n' "$cpio" >"$work/cpio"
chmod +x "$work/cpio"
# The rules of rpmlint are those of Linux.
PATH=$work:$PATH find "$1/" -maxdepth 1 -name '*.rpm' ! -name '*.aix*.ppc.rpm' -exec rpmlint --strict --config "$here/rpmlint.toml" {} + || status=1
exit $status
