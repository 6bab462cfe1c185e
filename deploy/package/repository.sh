#!/bin/sh
# repository.sh OUT KEY PACKAGE...: makes the directory OUT, with repositories for apt and dnf that gpg's KEY has signed.
# Any web server can serve it. Give the packages of several releases to let machines choose among them.
# repository.sh --can [KEY]: fails, and says why, if a program is missing, or if KEY cannot sign an rpm.
set -eu

fail() {
    echo "No repository was made: $*" >&2
    exit 1
}

for need in gpg:gnupg apt-ftparchive:apt-utils createrepo_c:createrepo-c rpmsign:rpm; do
    command -v "${need%:*}" >/dev/null || fail "there is no ${need%:*}. On Debian: apt-get install ${need#*:}"
done

# RHEL 8 and SUSE cannot check the signatures of other kinds of keys. gpg may sign with a subkey, so a signature is asked.
need_rsa() {
    said=$(echo test | gpg --local-user "$1" --status-fd 1 --armor --detach-sign) || fail "gpg cannot sign with $1. To list your keys: gpg --list-secret-keys"
    printf '%s\n' "$said" | grep -q '^\[GNUPG:\] SIG_CREATED D [13] ' ||
        fail "$1 does not sign with RSA, which rpm needs on RHEL 8 and SUSE. To make such a key: gpg --quick-generate-key NAME rsa4096 sign"
}

if [ "${1:-}" = --can ]; then
    [ $# -lt 2 ] || need_rsa "$2"
    exit 0
fi
[ $# -ge 3 ] || fail "usage: repository.sh OUT KEY PACKAGE..."
out=${1%/} key=$2
shift 2
[ ! -e "$out" ] || fail "$out exists. Remove it, or name another directory"
for package; do
    case $package in *.rpm) need_rsa "$key"; break ;; esac
done
umask 022
work=$(mktemp -d "$out.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
top=$work/repository
mkdir -p "$top/apt/pool" "$top/dnf"
for package; do
    case $package in
    *.aix*.ppc.rpm) ;; # the repository is for Linux
    *.deb) install -m 644 "$package" "$top/apt/pool/" ;;
    *.rpm) install -m 644 "$package" "$top/dnf/" ;;
    *) fail "$package is neither a deb nor an rpm" ;;
    esac
done
sign() { gpg --local-user "$key" --digest-algo SHA512 --armor "$@" || fail "gpg cannot sign with $key. To list your keys: gpg --list-secret-keys"; }

# apt trusts a package through a chain of checksums, which begins in the signed file InRelease.
for_apt() {
    cd "$top/apt"
    architectures=$(apt-ftparchive packages pool | sed -n 's/^Architecture: //p' | sort -u | paste -sd' ')
    for architecture in $architectures; do
        mkdir -p "dists/stable/main/binary-$architecture"
        apt-ftparchive --arch "$architecture" packages pool >"dists/stable/main/binary-$architecture/Packages"
        gzip -kn9 "dists/stable/main/binary-$architecture/Packages"
    done
    cd dists/stable
    set --
    for field in Origin=Holdfast Label=Holdfast Suite=stable Codename=stable Components=main "Architectures=$architectures"; do
        set -- "$@" -o "APT::FTPArchive::Release::$field"
    done
    text=$(apt-ftparchive "$@" release .) # a file in this directory would list itself
    printf '%s\n' "$text" >Release
    sign --clearsign --output InRelease Release
}

# dnf checks each package's own signature too, so these copies differ from the release's files.
for_dnf() {
    cd "$top/dnf"
    said=$(rpmsign --define "__gpg $(command -v gpg)" --define "_gpg_name $key" --define "_gpg_digest_algo sha256" --addsign ./*.rpm 2>&1) ||
        fail "rpmsign cannot sign with $key: $said"
    createrepo_c --quiet --no-database --general-compress-type gz .
    sign --detach-sign --output repodata/repomd.xml.asc repodata/repomd.xml
}

if [ -z "$(ls "$top/apt/pool")" ]; then rm -r "$top/apt"; else (for_apt); fi
if [ -z "$(ls "$top/dnf")" ]; then rm -r "$top/dnf"; else (for_dnf); fi
gpg --armor --export "$key" >"$top/signing-key.asc"
mv "$top" "$out"
