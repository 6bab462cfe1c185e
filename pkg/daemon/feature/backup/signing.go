package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// rpcLedger exchanges signature facts with another member.
const rpcLedger = "backup-ledger"

// ledgerEvery is how often the leader updates all ledgers while no member joins or leaves.
const ledgerEvery = 10 * time.Minute

// signatures is the part of Backups that signs, and keeps the ledger.
type signatures struct {
	b      *Backups
	signed *SignatureLedger
	// When this leader last shared the ledger, and with which members. Guarded by Backups.mu.
	shared   time.Time
	sharedBy string
}

func (sig *signatures) openSignatures() {
	b := sig.b
	var err error
	if sig.signed, err = OpenSignatureLedger(filepath.Join(b.needs.StateDir, "backup-signatures.json")); err != nil {
		b.Log().Error("the record of signed images cannot be read; this node learns it from the others", "error", err)
	}
	member.Serve(b.Member, rpcLedger, func(_ context.Context, _ string, theirs SignedFacts) (SignedFacts, error) {
		b.remember(theirs)
		return sig.signed.Facts(), nil
	})
}

func (sig *signatures) remember(facts ...SignedFacts) {
	b := sig.b
	if err := sig.signed.Add(facts...); err != nil {
		b.Log().Warn("the record of signed images cannot be saved", "error", err)
	}
}

// Signer returns the cluster's current signing key. The key is trusted from then on, even after the CA is replaced.
func (sig *signatures) Signer() (*seal.Key, error) {
	b := sig.b
	if b.needs.Identity == nil {
		return nil, nil
	}
	ca, err := b.needs.Identity.GiveCA("")
	if err != nil {
		return nil, fmt.Errorf("the image cannot be signed: %w", err)
	}
	key := &seal.Key{Certificate: ca.CA, Private: ca.Key}
	b.remember(SignedFacts{Signers: []string{key.Fingerprint()}})
	return key, nil
}

// Made records on all members that the cluster has created an image. signer is empty if the image is unsigned.
func (sig *signatures) Made(ctx context.Context, where string, r catalog.Ref, signer string) {
	b := sig.b
	b.remember(MadeFacts(where, r.Subject.String(), r.Number, signer))
	b.shareSignatures(ctx)
}

// Trust returns the signature requirements for an image.
func (sig *signatures) Trust(ctx context.Context, s *cluster.Store, r catalog.Ref) seal.Trust {
	b := sig.b
	facts := b.shareSignatures(ctx)
	return facts.Trust(s.Where(), r.Subject.String(), r.Number)
}

// trustedSigners returns the fingerprints that this node trusts. It waits for no other node.
func (sig *signatures) trustedSigners() []string {
	signers := sig.signed.Facts().Signers
	if id := sig.b.needs.Identity; id != nil && !slices.Contains(signers, id.SigningCA()) {
		signers = append(signers, id.SigningCA())
	}
	return signers
}

// shareSignatures exchanges the ledger with the members that answer, and returns the merged facts.
func (sig *signatures) shareSignatures(ctx context.Context) SignedFacts {
	b := sig.b
	ctx, cancel := context.WithTimeout(ctx, shareLimit)
	defer cancel()
	answers, _ := member.AskAll[SignedFacts](ctx, b.Member, b.others(), rpcLedger, sig.signed.Facts())
	var more []SignedFacts
	for _, theirs := range answers {
		more = append(more, theirs)
	}
	if id := b.needs.Identity; id != nil {
		more = append(more, SignedFacts{Signers: []string{id.SigningCA()}})
	}
	b.remember(more...)
	b.remember(b.madeByOlder(sig.signed.Facts())...)
	return sig.signed.Facts()
}

// madeByOlder finds unsigned images of recent runs, which older daemons created.
func (sig *signatures) madeByOlder(known SignedFacts) (out []SignedFacts) {
	b := sig.b
	d := b.View().Definition
	if d == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.records.Runs {
		j := d.Backup(r.Job)
		if j == nil || d.Store(j.Store) == nil {
			continue
		}
		for _, p := range r.Parts {
			if subject := r.Job + "/" + p.Of; p.Image > 0 && !known.Knows(subject, p.Image) {
				out = append(out, MadeFacts(d.Store(j.Store).Where(), subject, p.Image, ""))
			}
		}
	}
	return out
}

// reconcileSignatures sends the ledger to new and returning members, before the members that hold it are gone. The
// leader calls it.
func (sig *signatures) reconcileSignatures(now time.Time) {
	b := sig.b
	members := strings.Join(slices.Sorted(slices.Values(b.others())), " ")
	b.mu.Lock()
	defer b.mu.Unlock()
	if members != sig.sharedBy || now.Sub(sig.shared).Abs() > ledgerEvery {
		sig.shared, sig.sharedBy = now, members
		b.Go(func(ctx context.Context) {
			b.shareSignatures(ctx)
			b.shareSignatures(ctx) // pass newly learned facts on to the others
		})
	}
}

// learn saves the facts from a process's report that must outlive the process.
func (sig *signatures) learn(o *order, r *report) {
	b := sig.b
	if i := r.Image; i != nil && o.Do == "take" {
		b.Made(b.Context(), o.Store, i.Ref(), i.Mark.Signer)
	}
	for i := range r.Damaged {
		b.damaged(b.Context(), &r.Damaged[i])
	}
}
