#!/usr/bin/env bash
# Runs the storm (docs/development/storm.md) for make storm. Fake time uses one thread, so each core gets a process, and each
# process one piece of the stories.
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
out=$PWD/.cache/tests/storm
cores=$(getconf _NPROCESSORS_ONLN)

if [ -n "${STORY:-}" ]; then
  of=1 args=(-storm.story "$STORY")
elif [ -n "${STORIES:-}" ]; then
  SEED=${SEED:-$(date +%s)}
  echo "$STORIES stories from SEED=$SEED"
  of=$((cores * (STORIES / 200 + 1))) args=(-storm.stories "$STORIES")
else
  of=80 args=(-storm.pairs)
fi
args+=(-storm.seed "${SEED:-1}" -storm.only "${ONLY:-}")

# piece N ARGUMENTS: plays one piece, and prints its summary and its failures.
piece() {
  local n=$1 status=0
  shift
  (cd test/cluster && "$out/storm.test" -test.run '^TestStorm$' -test.v -test.timeout 1h -storm.piece "$n/$of" "$@") >"$out/$n.log" 2>&1 || status=$?
  printf 'piece %s of %s:\n%s\n' "$n" "$of" "$(grep -Ev '^(=== |    --- PASS|PASS$)' "$out/$n.log")"
  [ "$status" = 0 ] || { echo "piece $n FAILED, in or before: $(grep '^=== RUN' "$out/$n.log" | tail -n 1)"; return 1; }
}
export -f piece
export out of

rm -rf "$out"
mkdir -p "$out"
$GO test -vet=off -c -o "$out/storm.test" ./test/cluster
failed=
tr -s ' ' '\n' <<<"${PIECES:-$(seq "$of")}" | xargs -P "$cores" -I {} bash -c 'piece "$@"' piece {} "${args[@]}" || failed=yes
passed=$(cat "$out"/*.log | grep -c '^    --- PASS' || true)
echo "storm: $passed passed, $(cat "$out"/*.log | grep -c '^    --- FAIL' || true) failed"
[ "$passed" != 0 ] || [ -n "$failed" ] || { echo "No story matches ONLY=${ONLY:-}. A story looks like disk:7:holder-off,power-cut." >&2; exit 2; }
[ -z "$failed" ]
