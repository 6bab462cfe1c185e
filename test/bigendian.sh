#!/usr/bin/env bash
# Runs the tests of the stored formats on an emulated big-endian processor, as AIX has one. Arguments go to go test.
# It needs qemu-user (Debian: qemu-user-static).
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
flags=("$@")

qemu=$(command -v qemu-ppc64-static || command -v qemu-ppc64) || {
  echo "left out: the stored formats on a big-endian processor: there is no qemu-ppc64 here (Debian: qemu-user-static)"
  exit 0
}

failed=
# emulated PACKAGE PATTERN [SKIP] runs those tests. A pattern that no test fits any more is a failure.
emulated() {
  local out
  out=$(GOOS=linux GOARCH=ppc64 CGO_ENABLED=0 $GO test -exec "$qemu" -vet=off -short -timeout 20m \
    -run "$2" -skip "${3:-^$}" ${flags[@]+"${flags[@]}"} "$1" 2>&1) && [[ $out != *"no tests to run"* ]] || failed="$failed $1"
  echo "$out"
}

# Emulation is slow, and a test cannot start its own program again. So of the large packages only
# the tests of what they store are chosen.
emulated ./pkg/quorum/repository . 'Hdisk|^Test(Model|ModelFindsBugs|ModelOfWhatIsNotNeeded|SimulatedFaults|SimulationFindsFlaws)$'
emulated ./pkg/quorum/consensus '^Test(EntriesOfEarlierVersions|BoltStore|ReopenedStore|Damaged|RottenEntry)'
emulated ./pkg/core/state '^Test(Decode|OldDataLoads|Released|StoredKeys)'
emulated ./pkg/util/durable '^TestRecords'
emulated ./pkg/quorum/identity .
emulated ./pkg/fencing/deadman/wire .

[ -z "$failed" ] || { echo "FAILED on a big-endian processor:$failed"; exit 1; }
