// Package aix plays the commands of AIX that the executors of package executor/aix call: one program that does as each of them
// does when it is called by its name. It keeps what nodes share (disks, volume groups, what is in their file systems) in one
// directory and what is a node's own (interfaces, mounts, ODM, subsystems) in others, and answers in the formats, with the
// message ids and exit statuses that are published for AIX.
//
// It is a stand-in, written without an AIX machine: it shows that the executors do what they mean to do with such answers, not
// that AIX gives them. Each command says where its behaviour is known from and how certain that is (commands); options that the command does
// not have are refused. Where the sources disagree or say nothing there is a Question, to which it can give each answer (Config.Answers). Layouts are
// those of AIX 7.1 to 7.3 (Config.Level). Where nothing else is said, it takes the less friendly reading: nothing in it keeps two
// nodes from varying on one volume group, and a double mount is noted, not prevented, unless mount guard is on.
//
// # What the emulator shows
//
// The emulator shows that the executors work when the commands answer as published, and when they answer badly: with
// locks, missing disks, stale reserves, dirty or busy file systems, hangs, floods of output, or status 0 without
// effect. Every executor passes the conformance suite, which catches it when its stop or probe is made to lie.
//
// Whole clusters run on it too, with real daemons, addresses and mounts. The emulator's disks remember their holder
// across a crash, and it checks every varyon and mount against that holder. The lab's events then show whether the
// holder was still alive.
//
// The executors are tested with every answer to each Question. On a real machine, deploy/aix/capture.sh records the
// answers without changing anything (docs/guides/aix-first-run.md), and the tests parse every capture in
// pkg/resource/aix/testdata.
//
// InstallPackagers adds stand-ins for mkinstallp and installp. They check the template and run a fileset's scripts, but
// their packages are not in AIX's backup format.
//
// # The AIX laboratory
//
// Tests run the Linux programs on nodes with `system: aix` in the node file. These have an empty /proc, and no /sys,
// cgroups or /run. Their /var/run survives a boot, and test/fake/aixkernel makes the real kernel refuse to flush
// directories, so that libraries meet that error too. They have no watchdog: the deadman's backend is `lab-process`, so
// a takeover needs a fence device. That backend and the emulator find Linux's /proc at /.linux/proc.
//
// TestAIXFirstDay installs two nodes from the archive, with `posh` in place of ksh88. Their disks have different
// numbers and their deadman is only a process, so only fence_hmc can prove a death.
package aix
