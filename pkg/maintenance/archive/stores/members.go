package stores

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
)

// members is a store whose images are kept on the disks of several members. Copies of an image have the same name.
type members struct {
	Address
	life    context.Context
	heard   *atomic.Int64 // may be nil
	exposed string        // as reported by the keepers with their lists
}

// Timeouts for keepers.
const (
	listLimit   = 6 * time.Second // without progress; a user is waiting at a terminal
	answerLimit = 30 * time.Second
)

func (m *members) Close() error { return nil }

// A reply is an answer with the keeper that gave it.
type reply struct {
	answer
	keeper string
}

// ask sends a request to the keepers concurrently. good and failed are in the order of the keepers.
func (m *members) ask(ctx context.Context, keepers []string, q request) (good, failed []reply, err error) {
	answers, errs := make([]answer, len(keepers)), make([]error, len(keepers))
	var all sync.WaitGroup
	for i, keeper := range keepers {
		all.Go(func() {
			ctx, stop := context.WithCancelCause(ctx)
			defer stop(nil)
			var progress archive.Progress
			if q.Op == opList {
				go func() {
					if AwaitSilence(ctx, listLimit, &progress.Checked, m.heard) {
						stop(context.DeadlineExceeded)
					}
				}()
			}
			var c *call
			if c, errs[i] = m.call(ctx, keeper, q); errs[i] == nil {
				defer c.Close()
				answers[i], errs[i] = c.result(ctx, &progress)
			}
		})
	}
	all.Wait()
	for i, keeper := range keepers {
		if errs[i] == nil {
			good = append(good, reply{answers[i], keeper})
		} else {
			failed = append(failed, reply{answers[i], keeper})
		}
	}
	return good, failed, oneLine(errs...)
}

// askWithin is like ask, but has a timeout and omits the failed replies.
func (m *members) askWithin(limit time.Duration, keepers []string, q request) ([]reply, error) {
	ctx, cancel := context.WithTimeout(m.life, limit)
	defer cancel()
	good, _, err := m.ask(ctx, keepers, q)
	return good, err
}

// oneLine is like errors.Join, for a message that is shown in a table.
func oneLine(errs ...error) (all error) {
	for _, err := range errs {
		if all != nil && err != nil {
			all = fmt.Errorf("%w; %w", all, err)
		}
		all = cmp.Or(all, err)
	}
	return all
}

func (m *members) CountAnswers(n *atomic.Int64) { m.heard = n }

// SignWith does nothing: each keeper signs what it has read back.
func (m *members) SignWith(*seal.Key) {}

func (m *members) Exposed() string { return m.exposed }

func (m *members) Adopt() error {
	_, err := m.askWithin(stallLimit, m.Keepers, request{Op: opAdopt})
	return err
}

// List returns each copy of an image separately, because one may be damaged while another is good.
func (m *members) List(job string) ([]catalog.Image, error) {
	return m.list(catalog.Ref{Job: job})
}

func (m *members) Find(r catalog.Ref) ([]catalog.Image, error) {
	images, err := m.list(r)
	return slices.DeleteFunc(images, func(i catalog.Image) bool { return i.Ref() != r }), err
}

func (m *members) list(r catalog.Ref) ([]catalog.Image, error) {
	good, failed, err := m.ask(m.life, m.Keepers, request{Op: opList, Ref: r})
	replies := append(good, failed...)
	var out []catalog.Image
	for _, r := range replies {
		if r.Exposed != "" {
			m.exposed = "on node " + r.keeper + ", " + r.Exposed
		}
		for _, i := range r.Images {
			i.Keepers = []string{r.keeper}
			out = append(out, i)
		}
	}
	slices.SortStableFunc(out, func(a, b catalog.Image) int {
		return cmp.Or(strings.Compare(a.Subject.String(), b.Subject.String()), cmp.Compare(a.Number, b.Number))
	})
	return out, err
}

// find lists the keepers of an image, those with a good copy first.
func (m *members) find(r catalog.Ref) ([]string, error) {
	images, silent := m.Find(r)
	if len(images) == 0 && silent == nil { // only a full list includes incomplete images
		images, silent = m.List(r.Job)
		images = slices.DeleteFunc(images, func(i catalog.Image) bool { return i.Ref() != r })
	}
	slices.SortStableFunc(images, func(a, b catalog.Image) int { // an older keeper does not sign its copy
		return strings.Compare(b.Mark.Signer, a.Mark.Signer)
	})
	var good, others []string
	digest := ""
	for _, i := range images {
		switch {
		case !i.State.Counts():
			others = append(others, i.Keepers...)
		case digest != "" && digest != i.SHA256:
			return nil, fmt.Errorf("the nodes %s and %s have different images with the name %s: "+
				"move %s/%s out of the store on one of them", good[0], i.Keepers[0], r, m.Store, r)
		default:
			good, digest = append(good, i.Keepers...), i.SHA256
		}
	}
	switch {
	case len(good)+len(others) > 0:
		return append(good, others...), nil
	case silent != nil:
		return nil, fmt.Errorf("none of the nodes that answer has the image %s (%w)", r, silent)
	}
	return nil, archive.NoImage(r, m.Store)
}

func (m *members) Read(r catalog.Ref) (*archive.Reading, error) {
	keepers, err := m.find(r)
	if err != nil {
		return nil, err
	}
	return m.readFrom(keepers[0], r)
}

func (m *members) readFrom(keeper string, r catalog.Ref) (*archive.Reading, error) {
	c, err := m.download(keeper, request{Op: opRead, Ref: r})
	if err != nil {
		return nil, err
	}
	reading, err := Receive(c)
	if err != nil {
		c.Close()
		return nil, c.lost(m.life, err)
	}
	reading.OnClose(func() { c.Close() })
	return reading, nil
}

// Proven marks the copy that Read returns.
func (m *members) Proven(r catalog.Ref) error {
	keepers, err := m.find(r)
	if err == nil {
		_, err = m.askWithin(answerLimit, keepers[:1], request{Op: opProven, Ref: r})
	}
	return err
}

// onCopies sends the request to each keeper of an image. If one fails, the result is that keeper's copy.
func (m *members) onCopies(ctx context.Context, q request) (catalog.Image, error) {
	keepers, err := m.find(q.Ref)
	if err != nil {
		return catalog.Image{}, err
	}
	good, failed, err := m.ask(ctx, keepers, q)
	first := slices.Concat(failed, good)[0]
	first.Image.Keepers = []string{first.keeper}
	return first.Image, err
}

func (m *members) Check(ctx context.Context, r catalog.Ref, o archive.Options) (catalog.Image, error) {
	return m.onCopies(ctx, request{Op: opCheck, Ref: r, Bandwidth: o.Bandwidth})
}

func (m *members) Keep(r catalog.Ref, keep bool) (catalog.Image, error) {
	if keep {
		return m.onCopies(m.life, request{Op: opKeep, Ref: r})
	}
	return m.onCopies(m.life, request{Op: opUnkeep, Ref: r})
}

func (m *members) Accept(r catalog.Ref) (catalog.Image, error) {
	return m.onCopies(m.life, request{Op: opAccept, Ref: r})
}

func (m *members) Delete(r catalog.Ref) error {
	_, err := m.onCopies(m.life, request{Op: opDelete, Ref: r})
	return err
}

// Prune has each keeper apply the rule to its own images, so that no keeper deletes an image because of one that it
// cannot see.
func (m *members) Prune(subject catalog.Subject, keep int) (deleted, suspects []uint64, err error) {
	replies, err := m.askWithin(stallLimit, m.Keepers, request{Op: opPrune, Ref: catalog.Ref{Subject: subject}, Keep: keep})
	for _, r := range replies {
		deleted, suspects = append(deleted, r.Deleted...), append(suspects, r.Suspects...)
	}
	return deleted, suspects, err
}
