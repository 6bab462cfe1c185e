#!/bin/sh
# release.sh VERSION DIST: builds the release of the current commit into DIST/holdfast-VERSION. `make release` calls it.
# The result depends only on the commit, VERSION and RELEASE_GO, so anybody can build it again and compare.
set -eu
version=$1 dist=$2
cd "$(dirname "$0")/../.."

fail() {
    echo "No release was made: $*" >&2
    exit 1
}

number='(0|[1-9][0-9]*)'
printf '%s\n' "$version" | grep -Eqx "$number\\.$number\\.$number" ||
    fail "VERSION must be three numbers, not \"$version\". For example: make release VERSION=1.2.0"
commit=$(git rev-parse --verify HEAD) || fail "this is not a clone that git can read. Build a release in a clone of the repository."
[ -z "$(git status --porcelain --untracked-files=no)" ] ||
    fail "files have changes that are not committed, and a release holds only the commit. To see them: git status"
tagged=$(git rev-parse -q --verify "refs/tags/v$version^{commit}" || echo "$commit")
[ "$tagged" = "$commit" ] || fail "the tag v$version names another commit. To build that release: git checkout v$version"
mkdir -p "$dist"
target=$(cd "$dist" && pwd)/holdfast-$version
[ ! -e "$target" ] || fail "$target exists. Remove it, or choose another place with DIST=directory"
if [ -n "$SIGN_KEY" ]; then
    echo test | gpg --local-user "$SIGN_KEY" --armor --detach-sign >/dev/null ||
        fail "gpg cannot sign with $SIGN_KEY. To list your keys: gpg --list-secret-keys"
    case $PLATFORMS in *linux/*) ./deploy/package/repository.sh --can "$SIGN_KEY" ;; esac
fi
grep -Fq "## $version," CHANGELOG.md || echo "Warning: CHANGELOG.md has no section for $version." >&2

# Nothing of the builder's may reach the files: neither the clock, the umask and the locale, nor settings of Go and make.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC
export GOFLAGS='-trimpath -buildvcs=false -mod=readonly' GOWORK=off GOAMD64=v1 GOPPC64=power8 GOARM64=v8.0 GOFIPS140=off
unset GOEXPERIMENT GZIP GZIP_LEVEL TAR_OPTIONS MAKEFLAGS MFLAGS
umask 022
work=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
out=$work/out source=$work/holdfast-$version
mkdir "$out"

git -c tar.umask=022 -c core.autocrlf=false archive --format=tar --prefix="holdfast-$version/" "$commit" >"$work/source.tar"
tar -C "$work" -xf "$work/source.tar"
gzip -n9 <"$work/source.tar" >"$out/holdfast-$version.source.tar.gz"

for platform in $PLATFORMS; do
    system=${platform%/*} arch=${platform#*/}
    formats='deb rpm' programs=$arch
    [ "$system" != aix ] || formats=aix programs=aix
    make -s -C "$source" packages VERSION="$version" PACKAGE_VERSION="$version" FORMATS="$formats" PACKAGE_PLATFORMS="$arch" \
        DIST="$out" NFPM="$NFPM" GO="$GO" RELEASE_GO="$RELEASE_GO" >/dev/null || fail "the packages for $platform could not be built."
    "$source/deploy/package/sbom.sh" "$version" "$source/.cache/package/$programs"/* >"$out/holdfast-$version.$system.$arch.cdx.json"
    echo "Built $platform."
done

"$source/deploy/package/ansible.sh" "$out" "$version"

(cd "$out" && sha256sum -- *) >"$work/SHA256SUMS"
mv "$work/SHA256SUMS" "$out/"
if [ -n "$SIGN_KEY" ]; then
    gpg --local-user "$SIGN_KEY" --armor --detach-sign --output "$out/SHA256SUMS.asc" "$out/SHA256SUMS"
    gpg --armor --export "$SIGN_KEY" >"$out/signing-key.asc"
    signed="signed by $SIGN_KEY"
    case $PLATFORMS in *linux/*)
        ./deploy/package/repository.sh "$out/repository" "$SIGN_KEY" "$out"/*.deb "$out"/*.rpm
        signed="$signed. A web server can serve its directory repository to apt and dnf"
        ;;
    esac
else
    signed="NOT signed and without repositories (SIGN_KEY is not set)"
fi
mv "$out" "$target"
echo "Holdfast $version of commit $commit is in $target, $signed."
