package drbd

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

func (n *node) expectKept(write int) {
	n.t.Helper()
	n.pass(time.Minute)
	if set := n.View("").Copies; !set.IsKept(n.Name) || !n.Has(write) {
		n.t.Fatalf("the disk is not kept, or has lost write %d: %+v", write, set)
	}
}

func (n *node) discard() { n.must(n.apply(copies.Command{Discard: &copies.Discard{Node: n.Name}})) }

// rest stops cluster services on a standby.
func (n *node) rest() {
	n.end()
	n.must(n.x.Rest(context.Background(), n.r))
}

func TestDiskThatIsPutBackIsKeptEachTime(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		b.crash()
		g.awaitCurrent("a")
		only := a.Write()
		a.crash()
		putBack := a.Snapshot()
		b.boot()
		g.must(b.choose())
		b.mustAcquire()
		newer := b.Write()
		a.discard()
		a.boot()
		g.awaitCurrent("a", "b")
		for range 2 {
			a.crash()
			g.awaitCurrent("b")
			putBack()
			a.boot()
			a.expectKept(only)
			a.discard()
			g.awaitCurrent("a", "b")
			g.expect(a.Has(newer) && !a.Has(only), "the discarded disk was not replaced")
		}
	})
}

// Such a disk looks like one that was promoted by hand, so a discard from before its return does not cover it.
func TestGenerationThatACrashLeftUnrecordedNeedsItsOwnDiscard(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		recorded, _ := a.Attribute("", "a", generationAttribute)
		b.crash()
		g.awaitCurrent("a")
		only := a.Write()
		a.crash()
		g.must(a.SetAttribute("", "a", generationAttribute, &copies.Value{Text: recorded}))
		b.boot()
		g.must(b.choose())
		b.mustAcquire()
		a.discard()
		a.boot()
		a.expectKept(only)
		a.discard()
		g.awaitCurrent("a", "b")
	})
}

func TestDiscardDoesNotCoverTheNextDisk(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		first := a.Write()
		older := b.Snapshot()
		b.crash()
		g.awaitCurrent("a")
		b.boot()
		g.awaitCurrent("a", "b")
		a.release()
		g.must(a.choose())
		a.mustAcquire()
		b.expectKept(first)
		b.crash()
		b.discard()
		older()
		b.boot()
		b.expectKept(first)
	})
}

// The mirror stays connected between the snapshot and the stop, so both have one generation.
func TestSnapshotDoesNotPassForADiskThatWasStoppedInOrder(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		first := a.Write()
		revert := b.Snapshot()
		later := a.Write()
		a.release()
		a.rest()
		b.rest()
		revert()
		a.follow()
		b.follow()
		b.awaitFailure("is not the copy that this node had")
		g.expectError(b.acquire().Err, "clmgr confirm data_loss rg NODE=b")
		b.release()
		a.mustAcquire()
		b.expectKept(first)
		b.discard()
		g.awaitCurrent("a", "b")
		g.expect(b.Has(later), "the current copy lacks a write")
	})
}

func TestStandbyThatWentBackAfterACrashGetsAllWrites(t *testing.T) {
	playMirrored(t, func(g *rig, a, b *node) {
		revert := b.Snapshot()
		later := a.Write()
		b.crash()
		g.awaitCurrent("a")
		revert()
		b.boot()
		g.await("the write that DRBD's bitmap lacks", func() bool { return b.Has(later) })
		g.awaitCurrent("a", "b")
		b.Commands()
		g.pass(time.Minute)
		g.expect(len(b.Commands()) == 0, "the standby is not left alone afterwards")
	})
}

func TestStandbyThatWasStoppedInOrderIsNotCompared(t *testing.T) {
	playMirrored(t, func(g *rig, _, b *node) {
		b.rest()
		g.awaitCurrent("a")
		b.follow()
		g.awaitCurrent("a", "b")
		g.pass(time.Minute)
		g.expect(!b.ran("drbdsetup verify"), "both disks were read for nothing")
	})
}
