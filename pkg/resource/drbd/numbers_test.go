package drbd

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// replaceA makes the two executors see the names as after a replacement of a by a node that sorts behind b.
func (g *rig) replaceA() {
	g.a.crash()
	g.awaitCurrent("b")
	g.b.end()
	g.a.ReplaceDisk(nil)
	g.edit(func() {
		g.a.Name, g.facts.Group.Nodes = "c", []string{"b", "c"}
		onA, onB := *g.a.r.Mirror, *g.b.r.Mirror
		onA.Node, onA.Address, onB.Peer, onB.PeerAddress = "c", "10.0.0.3", "c", "10.0.0.3"
		g.a.r.Mirror, g.b.r.Mirror = &onA, &onB
	})
	g.b.lead()
}

func TestMirrorSurvivesTheReplacementOfANode(t *testing.T) {
	playMirrored(t, func(g *rig, c, b *node) {
		c.release()
		b.mustAcquire()
		first := b.Write()
		g.replaceA()
		c.boot()
		g.awaitCurrent("b", "c")
		g.expect(c.Has(first) && c.Has(b.Write()), "the new node lacks a write")
		g.restart(func() {})
		c.mustAcquire()
		g.awaitCurrent("b", "c")
		g.expect(b.Has(c.Write()), "the old node gets no writes from the new one")
	})
}

func TestOnlyCopyStartsAfterTheReplacementOfItsPeer(t *testing.T) {
	playMirrored(t, func(g *rig, c, b *node) {
		c.release()
		b.mustAcquire()
		g.replaceA()
		b.crash()
		b.boot()
		b.mustAcquire()
		g.expect(g.confirmed(b.Write()), "the only copy confirms no writes")
	})
}

func TestAdoptedDiskKeepsItsNumbers(t *testing.T) {
	playOn(t, true, func(g *rig, a, b *node) {
		g.format()
		a.Renumber(7, 3)
		b.follow()
		a.mustAcquire()
		g.awaitCurrent("a", "b")
		g.expect(b.Has(a.Write()) && b.shows("peer-node-id:7"), "the standby has not taken the holder's numbers")
	})
}

func TestCopyWithOtherNumbersIsErasedOnlyWithPermission(t *testing.T) {
	playOn(t, true, func(g *rig, a, b *node) {
		g.mirror()
		first := a.Write()
		b.crash()
		g.awaitCurrent("a")
		b.Renumber(0, 1)
		g.edit(func() { g.facts.Suspended = true }) // the log refuses Overwrite
		b.boot()
		b.awaitFailure("has not allowed")
		g.expect(!b.ran("create-md") && b.Has(first), "the copy was given up")
		g.edit(func() { g.facts.Suspended = false })
		g.awaitCurrent("a", "b")
	})
}

func TestInvitationWithoutNumbersKeepsTheCopy(t *testing.T) {
	playOn(t, true, func(g *rig, a, b *node) {
		g.mirror()
		g.edit(func() { g.oldRelease = true })
		b.crash()
		g.awaitCurrent("a")
		b.boot()
		g.awaitCurrent("a", "b")
		g.expect(!b.ran("create-md"), "a holder of the last release has caused a full copy")
	})
}

func TestInvalidNumbersAreNoInvitation(t *testing.T) {
	playOn(t, true, func(g *rig, _, b *node) {
		for _, words := range [][]string{{"1"}, {"1", "1"}, {"0", "32"}, {"-1", "0"}, {"x", "1"}, {"0", "1", "2"}} {
			g.expectError(b.x.Hear(context.Background(), b.r, replica.Notice{Lists: map[string][]string{secretList: {"s"}, numbersList: words}}), "node numbers")
		}
	})
}

// Version 9 begins the generation only at the write, long after the promotion.
func TestGenerationThatBeginsAtAWriteIsRecorded(t *testing.T) {
	playOn(t, true, func(g *rig, a, b *node) {
		g.mirror()
		a.release()
		b.crash()
		revert := a.Snapshot()
		a.mustAcquire()
		g.pass(time.Minute)
		a.Write()
		g.pass(2 * lookEvery)
		g.restart(revert)
		g.expectError(a.acquire().Err, "is not the copy that this node had")
	})
}

func TestMetadataOfAnotherVersionIsLeftAlone(t *testing.T) {
	playOn(t, false, func(g *rig, a, b *node) {
		g.mirror()
		g.restart(g.pair.UseNine)
		g.expectError(a.acquire().Err, "has DRBD metadata of format v08, but the loaded module needs v09")
		g.pass(time.Minute)
		g.expect(!a.ran("drbdmeta") && !b.ran("drbdmeta") && b.standby().State == copies.Failed, "the metadata was touched")
	})
}
