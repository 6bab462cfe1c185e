#!/bin/sh
# Takes the pictures of docs/tasks/console.md. Those of a phone show a real lab; the others show example data.
# Run it in the root of the repository, after make build. Set PICTURES to a directory to keep all that were taken.
set -eu
dir=${PICTURES:-$(mktemp -d)}
[ -n "${PICTURES:-}" ] || trap 'rm -rf "$dir"' EXIT
go test ./pkg/tools/webconsole -run '^TestBrowser(ShowsTheTimelineAndLogsOut|ShowsThePicture|Edits)$' -count=1 -args -pictures "$dir"
go test ./test/e2e -run '^TestConsoleTour$' -count=1 -args -lab "${LAB:-pictures}" -pictures "$dir"
for pair in 4-takeover:takeover 200-takeover-dark:many well-phone-light:phone crash-phone-light:phone-crash isolated-phone-light:phone-isolated move-phone-light:move plan-wide-light:change week-wide:timeline; do
	install -m 644 "$dir/${pair%:*}.png" "docs/pictures/console-${pair#*:}.png"
done
