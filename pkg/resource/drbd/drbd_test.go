package drbd

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	fake "github.com/holdfast-ha/holdfast/test/fake/drbd"
)

// These tests use the stand-in for DRBD. make vm VM=mirror uses the real one.

func (n *node) probe() executor.Result { return n.x.Probe(context.Background(), n.r) }

func (n *node) hasDevice() bool {
	_, err := os.Lstat(n.Root + "/dev/holdfast/shop")
	return err == nil
}

func TestMoveKeepsBothCopiesCurrent(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.expect(a.probe().Status == executor.Running && b.probe().Status == executor.Stopped, "only the primary counts as running")
		version := a.View("").Copies.Version
		a.release()
		b.mustAcquire()
		g.expect(a.Has(b.Write()), "the old holder does not get the new one's writes")
		g.pass(time.Minute)
		g.expect(a.View("").Copies.Version == version, "a copy was made stale")
		g.expect(b.hasDevice() && !a.hasDevice(), "the device's name is not on the holder alone")
		g.expect(len(a.Commands()) == 1 && len(b.Commands()) == 1, "more than the two roles has changed")
	})
}

func TestWritesGoOnAtOnceAfterTheStandbyIsStale(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.crash()
		write := a.Write()
		g.pass(time.Millisecond)
		g.expect(g.confirmed(write), "the write waits for the next look")
		b.boot()
		g.awaitCurrent("a", "b")
		g.expect(b.Has(write), "the standby is current without the write")
	})
}

func TestMirrorInStepIsRarelyAskedButAFailedDiskIsSeenAtOnce(t *testing.T) {
	playOn(t, false, func(g *rig, a, b *node) { // version 9 has no file with its state
		g.mirror()
		var programs atomic.Int32
		for _, n := range []*node{a, b} {
			n.Before(func(string) { programs.Add(1) })
		}
		g.pass(time.Minute + 5*lookEvery)
		g.expect(programs.Load() <= 10, "a healthy mirror starts a program every few seconds")
		b.BreakDisk(true)
		g.pass(lookEvery)
		g.expect(!a.View("").Copies.IsCurrent("b"), "the failed disk still counts as current")
	})
}

func TestWritesDoNotWaitForASlowDisconnection(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.Before(func(command string) {
			if strings.HasPrefix(command, "drbdsetup disconnect") {
				_ = sleep.For(context.Background(), time.Second)
			}
		})
		b.crash()
		write := a.Write()
		g.pass(time.Millisecond)
		g.expect(g.confirmed(write), "the write waits for the disconnection")
		g.pass(2 * time.Second)
		g.expect(a.ran("drbdsetup disconnect"), "the primary still waits for its peer")
		g.expect(g.confirmed(a.Write()), "the disconnection has left the disk frozen")
	})
}

func TestWritesWaitForTheLogEvenIfTheStandbyBoots(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.edit(func() { g.stalled = true })
		b.crash()
		write := a.Write()
		b.boot()
		g.pass(time.Minute)
		g.expect(!g.confirmed(write), "a write is confirmed although the log calls the standby current")
		g.expect(!b.ran("drbdsetup connect"), "the standby has connected to a frozen primary")
		g.edit(func() { g.stalled = false })
		g.await("the write", func() bool { return g.confirmed(write) })
		g.awaitCurrent("a", "b")
	})
}

func TestLinkHealsWithoutTheLog(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.edit(func() { g.stalled = true })
		g.pair.Cut(true)
		write := a.Write()
		g.pass(5 * time.Second)
		g.pair.Cut(false)
		g.pass(5 * time.Second)
		g.expect(g.confirmed(write) && b.Has(write), "the write did not reach both disks")
		g.edit(func() { g.stalled = false })
		g.pass(5 * time.Second)
		g.expect(!a.ran("disconnect"), "the healed connection was ended")
	})
}

func TestNewDaemonThawsAFrozenDisk(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.newDaemon()
		b.crash()
		write := a.Write()
		a.lead()
		g.expect(g.confirmed(write) && a.probe().Status == executor.Running, "the disk is still frozen")
	})
}

func TestRestartedDaemonsChangeNothing(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.newDaemon()
		b.newDaemon()
		a.lead()
		b.follow()
		g.pass(time.Minute)
		g.expect(len(a.Commands())+len(b.Commands()) == 0 && b.standby().State == copies.Running, "a healthy mirror was touched")
	})
}

func TestTakeoverAndReturnOfTheOldPrimary(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		first := a.Write()
		a.crash()
		b.mustAcquire()
		second := b.Write()
		g.expect(b.Has(first) && g.confirmed(second), "the new primary lacks a write, or confirms none")
		g.expect(!b.ran("drbdsetup primary", "--force"), "the promotion was forced")
		a.boot()
		g.awaitCurrent("a", "b")
		g.expect(a.Has(second), "the old primary is current without the write")
		g.edit(func() { g.stalled = true })
		a.crash()
		g.expect(!g.confirmed(b.Write()), "the fencing policy is still lifted")
	})
}

func TestNoPromotionAloneWithoutTheLog(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.crash()
		g.edit(func() { g.stalled = true })
		g.expect(b.acquire().Err != nil && !b.shows("role:Primary"), "it became primary although the other copy counts as current")
	})
}

func TestLinkBreaksDuringAPromotion(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.release()
		b.Before(func(command string) {
			if strings.HasPrefix(command, "drbdsetup primary") {
				g.pair.Cut(true)
			}
		})
		b.mustAcquire()
		g.expect(g.confirmed(b.Write()), "the new primary confirms no writes")
	})
}

func TestPolicyIsRestoredAfterAnInterruptedPromotion(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.crash()
		b.mustAcquire()
		b.newDaemon()
		b.Type("drbdsetup " + g.byVersion("disk-options 7788", "net-options holdfast-shop 0") + " --fencing=dont-care")
		b.lead()
		a.boot()
		g.awaitCurrent("a", "b")
		g.edit(func() { g.stalled = true })
		a.crash()
		g.expect(!g.confirmed(b.Write()), "the primary does not freeze")
	})
}

func TestPromotionWaitsForTheOldPrimaryAndNeverOverridesIt(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.end()
		g.expectError(b.acquire().Err, "still primary on a")
		defer time.AfterFunc(time.Second, a.Crash).Stop()
		b.mustAcquire()
	})
}

func TestStoppedStandbyFreezesThePrimary(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.edit(func() { g.stalled = true })
		b.end()
		g.must(b.x.Rest(context.Background(), b.r))
		g.expect(!g.confirmed(a.Write()) && !b.shows("name:holdfast-shop"), "the primary has gone on, or the standby is left")
		g.expectError(a.x.mirror(a.r).remove(context.Background()), "is primary")
	})
}

func TestConnectionEndedByHandIsRepaired(t *testing.T) {
	for _, option := range []string{"", " --force"} {
		t.Run("disconnect"+option, func(t *testing.T) {
			playMirrored(t, func(g *rig, a, b *node) {
				before := a.View("").Copies.Version
				g.disconnectB(option)
				// The copy may be stale for less than the pause between two looks.
				g.await("the copy has been stale", func() bool { return a.View("").Copies.Version > before })
				g.awaitCurrent("a", "b")
				g.expect(b.Has(a.Write()), "the standby gets no writes")
			})
		})
	}
}

func TestInvitationStaysValidAfterARefusedConnection(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.end() // its kernel keeps waiting with the old secret
		g.pair.Cut(true)
		g.awaitCurrent("a")
		heard := &b.x.mirror(b.r).invitation
		g.await("an invitation", func() bool { return heard.Load() != nil })
		first := *heard.Load()
		g.pair.Cut(false)
		g.expect(a.shows("connection:StandAlone"), "the old secret was accepted")
		g.pass(time.Minute)
		g.expect(*heard.Load() == first, "a standby that answers late would always have the wrong secret")
		b.follow()
		g.awaitCurrent("a", "b")
	})
}

func TestNothingIsOverwrittenWithoutPermission(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.pair.Cut(true)
		g.awaitCurrent("a")
		g.edit(func() { g.facts.Suspended = true }) // the log refuses Overwrite
		b.crash()
		write := a.Write()
		g.pair.Cut(false)
		b.boot()
		b.awaitFailure("has not allowed")
		g.expect(!b.Has(write), "the copy was overwritten")
	})
}

func TestBrokenLinkIsReportedAndLeavesTheCopyUsable(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.pair.Cut(true)
		b.awaitFailure("no connection between 10.0.0.2:7788 and 10.0.0.1:7788")
		a.crash()
		g.pass(5 * time.Second)
		g.must(b.choose())
		b.mustAcquire()
	})
}

func TestKeptCopyDoesNotConnectUntilItIsDiscarded(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.crash()
		g.awaitCurrent("a")
		given := a.Write()
		a.crash()
		b.boot()
		g.must(b.choose())
		b.mustAcquire()
		newer := b.Write()
		a.boot()
		g.pass(time.Minute)
		g.expect(a.Has(given) && a.shows("connection:StandAlone") && b.shows("connection:StandAlone"), "the kept copy was offered a connection")
		g.must(g.apply(copies.Command{Discard: &copies.Discard{Node: "a"}}))
		g.awaitCurrent("a", "b")
		g.expect(a.Has(newer) && !a.Has(given), "the split brain is not resolved for the holder")
	})
}

func TestChosenCopyLeavesItsKeptPeer(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.release()
		a.end() // its daemon does not learn that its copy is kept
		b.end()
		g.must(b.choose())
		b.mustAcquire()
		g.expect(!a.Has(b.Write()), "the kept copy was written to")
	})
}

func TestOnlyAChosenCopyIsForced(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.end()
		g.disconnectB("")
		a.crash()
		g.expectError(b.acquire().Err, "clmgr confirm data_loss rg NODE=b")
		g.expect(b.View("").Copies.IsCurrent("a"), "the good copy was made stale for nothing")
		b.release()
		g.must(b.choose())
		b.mustAcquire()
	})
}

func TestHalfCopiedDiskIsNeverPromoted(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.crash()
		g.awaitCurrent("a")
		g.pair.HoldCopies(true)
		b.boot()
		g.await("the copy", func() bool {
			return b.standby() == copies.Standby{State: copies.Starting, Sentence: "25 % to go", Partial: true}
		})
		p := a.x.Peer(context.Background(), a.r, "b")
		g.expect(!p.Current && p.Sentence == "25 % to go", "the holder does not see the progress")
		a.crash()
		g.pass(5 * time.Second)
		g.expectError(b.choose(), "half copied")
		g.edit(func() { g.set = &copies.Set{Version: 9, Current: []string{"b"}, Chosen: "b"} })
		g.expectError(b.acquire().Err, "half copied")
	})
}

func TestHolderWhoseDiskFailsMakesItselfStale(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.BreakDisk(true)
		g.awaitCurrent("b")
		write := a.Write()
		g.expect(g.confirmed(write) && a.probe().Status == executor.Running, "it does not go on through its peer")
		a.release()
		b.mustAcquire()
		a.awaitFailure("attach")
		a.BreakDisk(false)
		g.awaitCurrent("a", "b")
		g.expect(a.Has(write), "the mended disk lacks a write")
	})
}

func TestPrimaryWithoutAnyDiskIsUnusable(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.BreakDisk(true)
		b.crash()
		g.awaitCurrent("b")
		g.expect(errors.Is(a.probe().Err, executor.ErrUnusable), "it counts as usable")
	})
}

func TestFailedDiskStaysDetachedWhileItCountsAsCurrent(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.edit(func() { g.stalled, g.diskFails = true, true })
		b.BreakDisk(true)
		a.Write()
		a.crash()
		b.BreakDisk(false)
		g.pass(time.Minute)
		b.awaitFailure("has failed")
		g.edit(func() { g.stalled = false })
		g.expectError(b.acquire().Err, "has failed")
	})
}

func TestOnlyABlankReplacementIsFilled(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.BreakDisk(true)
		g.awaitCurrent("a")
		write := a.Write()
		b.awaitFailure("attach")
		b.ReplaceDisk([]byte("a database"))
		b.awaitFailure("data of an unknown kind, but no DRBD metadata")
		g.expect(!b.ran("create-md"), "another disk was overwritten")
		b.ReplaceDisk(nil)
		g.awaitCurrent("a", "b")
		g.expect(b.Has(write), "the new disk lacks a write")
	})
}

// restart crashes the nodes, and boots them after a change.
func (g *rig) restart(change func()) {
	g.a.crash()
	g.b.crash()
	change()
	g.a.boot()
	g.b.boot()
}

func TestDiskThatWasSetBackIsServedOnlyIfAnOperatorAcceptsIt(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		revert := a.Snapshot()
		b.crash()
		g.awaitCurrent("a")
		write := a.Write()
		b.boot()
		g.awaitCurrent("a", "b")
		g.restart(revert)
		a.awaitFailure("is not the copy that this node had")
		g.expectError(a.acquire().Err, "clmgr confirm data_loss rg NODE=a")
		g.expect(a.View("").Copies.IsCurrent("b") && b.Has(write), "the good copy was given up")
		a.release()
		g.must(a.choose())
		a.mustAcquire()
		g.pass(5 * time.Second)
		g.restart(func() {})
		a.mustAcquire()
	})
}

func TestCopyIsRecognisedAfterACrashBeforeItsNewGenerationIsRecorded(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.pass(5 * time.Second)
		a.Before(func(command string) {
			if strings.HasPrefix(command, "drbdsetup resume-io") {
				g.edit(func() { g.stalled = true })
			}
		})
		b.crash()
		g.pass(5 * time.Second)
		g.restart(func() { g.edit(func() { g.stalled = false }) })
		a.mustAcquire()
	})
}

func TestEnlargedDiskIsNotOfferedForErasingWhileNoPrimaryRuns(t *testing.T) {
	playMirrored(t, func(g *rig, a, _ *node) {
		g.restart(func() { a.ReplaceDisk(fake.Ext4(fake.DiskBytes / 2)) })
		a.awaitFailure("clmgr format mirrored_disk shop FROM=a")
		g.expect(!strings.Contains(a.standby().Sentence, "wipefs"), a.standby().Sentence)
	})
}

func TestDifferencesAreShownUntilTheyAreCopied(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		a.FindDifferences()
		g.await("a warning", func() bool { return len(a.x.Risks(a.r)) == 1 })
		before := a.View("").Copies.Version
		g.disconnectB("")
		// The copy may be stale and current again between two looks, but the version tells of it.
		g.await("a stale copy", func() bool { return a.View("").Copies.Version > before })
		g.awaitCurrent("a", "b")
		g.expect(len(a.x.Risks(a.r)) == 0, "the warning stays")
	})
}

func TestConnectionToAnOldAddressDoesNotCount(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		for _, n := range []*node{a, b} {
			n.end()
			moved := *n.r.Mirror
			moved.Port = 7800
			n.r.Mirror = &moved
		}
		g.expect(!a.x.Peer(context.Background(), a.r, "b").Current, "it vouches for whoever has the old address")
		a.lead()
		b.follow()
		g.await("the new port", func() bool { return b.ran(g.byVersion("drbdsetup connect", "drbdsetup new-path"), "10.0.0.2:7800") })
		g.awaitCurrent("a", "b")
	})
}

func TestUnmanagedPrimaryOnlyKeepsWriting(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		g.edit(func() { g.handsOff = true })
		g.pair.Cut(true)
		write := a.Write()
		g.pass(time.Minute)
		g.expect(g.confirmed(write) && !a.ran("drbdsetup connect"), "the write waits, or the peer was invited")
	})
}

func TestFaultInDRBDsConfigurationIsNamed(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.crash()
		g.awaitCurrent("a")
		g.must(os.WriteFile(b.Root+"/etc/drbd.d/rival.res", nil, 0o600))
		b.boot()
		b.awaitFailure("conflicting use of IP")
		g.must(os.Remove(b.Root + "/etc/drbd.d/rival.res"))
		g.awaitCurrent("a", "b")
	})
}

func TestOpenDeviceIsNotReleased(t *testing.T) {
	playMirrored(t, func(g *rig, a, _ *node) {
		a.Open(true)
		res := a.x.Stop(context.Background(), a.r)
		g.expectError(res.Err, "held open by someone")
		g.expect(res.Status == executor.Running, "it counts as stopped")
		defer time.AfterFunc(time.Second, func() { a.Open(false) }).Stop()
		a.release()
	})
}

func TestNodeWithoutDRBD(t *testing.T) {
	play(t, func(g *rig, a, _ *node) {
		g.must(os.Remove(a.Root + "/usr/sbin/drbdsetup"))
		g.expectError(a.x.Validate(context.Background(), a.r), "install the package drbd-utils")
		g.must(errors.Join(a.x.Stop(context.Background(), a.r).Err, a.x.Rest(context.Background(), a.r)))
		a.follow()
		g.expect(strings.Contains(a.standby().Sentence, "clmgr format mirrored_disk shop") && len(a.Commands()) == 0, "an unformatted disk is touched")
	})
}

func TestDataIsKeptOnlyIfTheMetadataFits(t *testing.T) {
	play(t, func(g *rig, a, _ *node) {
		keep := Task{Source: true, Keep: true}
		a.ReplaceDisk(fake.Ext4(fake.DiskBytes))
		g.expectError(a.formatAs(keep), "DRBD needs the last 40 KiB")
		a.ReplaceDisk(append(make([]byte, fake.DiskBytes-1), 1))
		g.expectError(a.formatAs(keep), "not blank")
		g.expect(!a.ran("drbdmeta"), "a refused disk was written to")
		a.ReplaceDisk(fake.Ext4(fake.DiskBytes - 40<<10))
		g.must(a.formatAs(keep))
		found, err := readContent(a.Disk)
		g.expect(err == nil && found.Holds == "an ext file system" && found.Metadata.Whole, "the data is gone, or does not count")
		a.Commands()
		g.must(a.formatAs(keep))
		g.expect(!a.ran("drbdmeta"), "existing metadata was replaced")
	})
}

func TestDiskThatHasChangedIsNotErased(t *testing.T) {
	play(t, func(g *rig, a, _ *node) {
		found, err := a.x.Inspect(context.Background(), a.r, "")
		g.must(err)
		a.ReplaceDisk([]byte("the other node's write"))
		g.expectError(a.x.Format(context.Background(), a.r, Task{Digest: found.Digest}), "has changed")
	})
}

func TestFormattingIsNotMistakenForAForeignPrimary(t *testing.T) {
	play(t, func(g *rig, a, _ *node) {
		var seen executor.Status
		a.Before(func(command string) {
			if strings.HasPrefix(command, "mkfs") {
				seen = a.probe().Status
			}
		})
		g.must(a.formatAs(Task{Source: true, FileSystem: "ext4"}))
		g.expect(seen == executor.Stopped && !a.shows("name:holdfast-shop"), "the disk counted as running, or is still up")
	})
}
