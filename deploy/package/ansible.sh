#!/bin/sh
# ansible.sh OUT VERSION: the Ansible collection, as ansible-galaxy installs it.
# "ansible-galaxy collection build" would need Ansible here, and writes the time into the archive.
set -eu
out=$1 version=$2
cd "$(dirname "$0")/../ansible"
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
value() { sed -n "s/^$1: \\[\\{0,1\\}\\([^]]*\\)\\]\\{0,1\\}\$/\\1/p" galaxy.yml; }
sum() { sha256sum <"$1" | cut -d' ' -f1; }

top=$work/collection
find README.md examples meta plugins roles -type f ! -name '*.pyc' | while read -r file; do
    install -D -m 644 "$file" "$top/$file"
done
install -m 644 ../../LICENSE "$top"
(cd "$top" && find . -mindepth 1 | sed 's|^\./||' | LC_ALL=C sort) >"$work/names"
{
    printf '{"format": 1, "files": [\n {"name": ".", "ftype": "dir", "chksum_type": null, "chksum_sha256": null, "format": 1}'
    while read -r name; do
        kind='"dir", "chksum_type": null, "chksum_sha256": null'
        [ -d "$top/$name" ] || kind="\"file\", \"chksum_type\": \"sha256\", \"chksum_sha256\": \"$(sum "$top/$name")\""
        printf ',\n {"name": "%s", "ftype": %s, "format": 1}' "$name" "$kind"
    done <"$work/names"
    printf '\n]}\n'
} >"$top/FILES.json"
cat >"$top/MANIFEST.json" <<END
{"format": 1,
 "collection_info": {"namespace": "$(value namespace)", "name": "$(value name)", "version": "$version", "readme": "README.md",
  "description": "$(value description)", "authors": ["$(value authors)"], "license": ["$(value license)"], "license_file": null,
  "repository": "$(value repository)", "tags": ["$(value tags | sed 's/, /", "/g')"], "dependencies": {},
  "documentation": null, "homepage": null, "issues": null},
 "file_manifest_file": {"name": "FILES.json", "ftype": "file", "chksum_type": "sha256", "chksum_sha256": "$(sum "$top/FILES.json")", "format": 1}}
END
tar -C "$top" --format=ustar --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime=@"${SOURCE_DATE_EPOCH:-$(date +%s)}" --no-recursion \
    -cf "$work/tar" MANIFEST.json FILES.json -T "$work/names"
gzip -n9 <"$work/tar" >"$out/$(value namespace)-$(value name)-$version.tar.gz"
