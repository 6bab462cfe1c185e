#!/bin/sh
# aix-selftest.sh OUT VERSION: an archive with tests and programs that are built for AIX, and the script that runs them there (docs/guides/aix-first-run.md).
# GO names the go command. TARGET is another system than aix/ppc64, and PACKAGES are others than the usual ones, to try the archive here.
set -eu
mkdir -p "$1"
out=$(cd "$1" && pwd) name=holdfast-selftest-$2 target=${TARGET:-aix/ppc64}
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
umask 022
mkdir -p "$work/$name/tests" "$work/$name/bin"
export GOOS="${target%/*}" GOARCH="${target#*/}" CGO_ENABLED=0

# The packages that call the system themselves: processes and users, flushes and locks, the log's store, direct I/O.
for package in ${PACKAGES:-platform/host util/durable quorum/consensus quorum/repository}; do
    ${GO:-go} test -c -vet=off -trimpath -o "$work/$name/tests/${package##*/}.test" "./pkg/$package"
    [ ! -d "pkg/$package/testdata" ] || cp -R "pkg/$package/testdata" "$work/$name/tests/"
done
${GO:-go} test -c -vet=off -trimpath -o "$work/$name/tests/takeover.test" ./test/takeover
${GO:-go} build -trimpath -ldflags "-X main.version=$2" -o "$work/$name/bin/" ./cmd/clstrmgrd ./cmd/cldeadman ./cmd/clmgr ./cmd/clworker
# The archive from which it makes filesets. Empty scripts take the place of the programs, to keep it small.
mkdir "$work/empty"
for program in clmgr clstat clstrmgrd clworker cldeadman clsnmp fence_powervs; do echo '#!/bin/sh' >"$work/empty/$program"; done
(unset GOOS GOARCH && LINKS=clRGinfo ./deploy/package/aix.sh "$work/empty" "$work" 0.0.1 2>"$work/said") || { cat "$work/said" >&2; exit 1; }
tar -C "$work" -xzf "$work/holdfast-0.0.1.aix.ppc64.tar.gz"
mv "$work/holdfast-0.0.1" "$work/$name/package"
install -m 755 deploy/aix/capture.sh "$work/$name/selftest.sh"
install -m 644 LICENSE docs/guides/aix-first-run.md "$work/$name/"
archive=$out/$name.${target%/*}.${target#*/}.tar.gz
tar -C "$work" --format=ustar --owner=0 --group=0 --numeric-owner --sort=name -cf - "$name" | gzip -n >"$archive"
echo "$archive"
