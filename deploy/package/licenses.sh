#!/bin/sh
# licenses.sh PROGRAM...: prints the licences of the Go modules that the programs link. Most ask to go along with a binary.
set -eu
go=${GO:-go}
echo "The programs of Holdfast link the Go runtime, whose licence is that of golang.org/x/sys, and these modules."
echo "The source of each is at its path, as a Go module of that version."
modules=$("$go" version -m "$@" | awk '$1 == "dep" {print $2}' | LC_ALL=C sort -u)
[ -n "$modules" ] || exit 0
# shellcheck disable=SC2086 # a list of words
places=$("$go" list -m -f '{{.Path}} {{.Version}} {{.Dir}}' $modules)
printf '%s\n' "$places" | while read -r module version dir; do
    printf '\n======== %s %s\n\n' "$module" "$version"
    files=$(find "$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) | LC_ALL=C sort)
    [ -n "$files" ] || { echo "licenses.sh: the module $module has no licence file in $dir" >&2; exit 1; }
    printf '%s\n' "$files" | while read -r file; do tr -d '\r' <"$file"; done
done
