// Package e2e tests the product as an administrator would: real daemons in the lab's namespaces, the real commands, a client
// on the network that never stops asking, and an independent watcher that looks many times a second who holds which address,
// mount and lock, and fails a test on any overlap.
//
// The tests assert safety and outcomes, never speed: speed is printed.
// CI runs those in ci.txt. With -short the long ones are left out; without it all run
// that need no flag of their own. What a flag asks for is said in its help (go test ./test/e2e -args -h).
//
// The lab shares one kernel, one clock and one disk. Clock steps, skew between nodes, a disk that hangs below one node only,
// and pauses of a whole machine are out of its reach; packages consensus, deadman and lease test those in fake time.
//
// # Rules
//
//   - Use the careful profile, unless the test is about timing.
//   - Hold no stopwatch. Wait for a condition, and print how long it took. served judges what the client saw.
//   - Ask the node that you disturbed, because the cluster does not notice a daemon's short absence. killDaemons waits for
//     the new daemons.
//   - A failure is repeated only if the machine stalled for half of the profile's silence limit. test/runner then runs the
//     test once more, and prints REPEATED. An overlap is never repeated or excused.
//
// LABS=n sets how many labs run at once (default 3). On two cores, more labs or other heavy work make tests fail.
//
// The recipe tests type the pages in docs/guides/recipes, and then move, kill and reinstall each service under a writing
// client. They are skipped without the service's package.
//
// # Tests with seeded faults
//
// TestStandbyFaults puts real PostgreSQL through seeded faults (`-faults 100 -seed n`), and through administrators'
// mistakes before a fault or a move (`-mistakes 200`, `-mistake EXPRESSION`). `-postgres DIRECTORY` chooses another
// version. `make vm VM=mirror` types the recipe for a mirrored disk with real DRBD, and then cuts the power under
// writes (CUTS=20, SEED=n); the quick tests use the stand-in in test/fake/drbd. VM=recipe-mariadb does the same for
// MariaDB on a mirrored disk, with five power cuts. `make mutate PKG=guards` removes each guard of replicated data, and
// fails unless a test notices.
//
// TestReverts puts random members back to snapshots of their disks, in three kinds of clusters (`-reverts 17 -seed n`).
// TestRevertsDuringUpgrade does so beside a daemon of the newest release, and TestStandbyReverts under a client that writes to
// PostgreSQL. The lab copies directories, and imitates a
// hypervisor by hiding that in the files' times.
//
// # Methods of the measurements
//
// In BenchmarkQuiet, "written" is what the kernel counts for the processes, without the file system's journal, and
// memory is the proportional set size. TestBesidePacemaker finds the loss of throughput by stopping the three daemons
// in every other slice of 0.4 s, 150 times; that overstates it, because they make up for their pause. Debian 12's pgsql
// does not start under Pacemaker 2.1.5, whose crm_attribute reads -v -INFINITY as options. In TestBesideKeepalived,
// keepalived looks for haproxy every second (fall 1), and pings the router with Holdfast's values (interval 2, fall 4,
// rise 2) and weight -20.
package e2e
