package stores

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// A Keeper serves one request from a member, using this node's directory of a store.
type Keeper struct {
	From  string // the requesting node, from its certificate
	Open  func() (*archive.Store, error)
	Yield func() // lowers the priority before long background work
}

// signEvery is how often a keeper sends a keepalive.
const signEvery = 500 * time.Millisecond

// A visit is the handling of one request.
type visit struct {
	request
	from     string
	store    *archive.Store
	in       *catalog.FrameReader
	out      *sender
	progress archive.Progress
	data     func() error // sends the data that follows the answer
}

// Serve reads the request and answers it. It returns only connection errors.
func (k Keeper) Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	v := &visit{from: k.From, in: &catalog.FrameReader{From: in}, out: &sender{w: out}, data: func() error { return nil }}
	if err := v.in.JSON(&v.request); err != nil {
		return err
	}
	if v.Op == opPut || v.Op == opCheck {
		k.Yield()
	}
	a, err := v.withSigns(ctx, func(ctx context.Context) (_ answer, err error) {
		if v.store, err = k.Open(); err != nil {
			return answer{}, err
		}
		return v.do(ctx)
	})
	if err != nil {
		a.Error, a.Full = err.Error(), errors.Is(err, catalog.ErrFull)
		a.Damaged, a.Marked = errors.Is(err, catalog.ErrDamaged), errors.Is(err, archive.ErrMarked)
	}
	a.Checked = v.progress.Checked.Load()
	if err := errors.Join(v.out.json(a), v.data()); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, in) // until the other side closes, because a reset would overtake the answer
	return err
}

// withSigns sends keepalives during the work, and cancels the work when they can no longer be delivered.
func (v *visit) withSigns(ctx context.Context, work func(context.Context) (answer, error)) (a answer, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		a, err = work(ctx)
	}()
	for {
		select {
		case <-done:
			return a, err
		case <-time.After(signEvery):
			if v.out.json(answer{Working: true, Checked: v.progress.Checked.Load()}) != nil {
				stop()
			}
		}
	}
}

func (v *visit) do(ctx context.Context) (a answer, err error) {
	switch s := v.store; v.Op {
	case opList:
		if s.CountAnswers(&v.progress.Checked); v.Ref.Number != 0 {
			a.Images, err = s.Find(v.Ref)
		} else {
			a.Images, err = s.List(v.Ref.Job)
			a.Exposed = s.Exposed()
		}
	case opAdopt:
		err = s.Adopt()
	case opRoom:
		err = s.CheckRoom(v.Ref.Subject)
	case opCount:
		a.Highest, err = s.Count(v.Ref)
	case opPut:
		a.Image, err = v.put(ctx)
	case opRead:
		err = v.read()
	case opPrune:
		a.Deleted, a.Suspects, err = s.Prune(v.Ref.Subject, v.Keep)
	case opCheck:
		a.Image, err = s.Check(ctx, v.Ref, archive.Options{Bandwidth: v.Bandwidth, Idle: stallLimit})
	case opProven:
		err = s.Proven(v.Ref)
	case opKeep, opUnkeep:
		a.Image, err = s.Keep(v.Ref, v.Op == opKeep)
	case opAccept:
		a.Image, err = s.Accept(v.Ref)
	case opDelete:
		err = s.Delete(v.Ref)
	case opPutRescue:
		own := archive.Rescue{Node: v.from, Kind: v.Rescue.Kind} // a node may replace only its own rescue system
		_, err = s.PutRescue(own, func() io.Reader { return &file{from: v.in, kind: frameData} })
	case opGetRescue:
		err = v.readRescue()
	default:
		err = fmt.Errorf("the request %q is unknown; the nodes may run different versions", v.Op)
	}
	return a, err
}

// put writes a new image, and reads it back.
func (v *visit) put(ctx context.Context) (catalog.Image, error) {
	about := v.Image.About
	about.Node = v.from
	in, err := v.store.Begin(about, archive.Options{Number: v.Image.Number, Compression: v.Image.Compression,
		Opaque: v.Image.Opaque, Encrypted: v.Image.Encrypted, Idle: stallLimit, Progress: &v.progress})
	if err != nil {
		return catalog.Image{}, err
	}
	defer in.Abandon()
	for {
		kind, body, err := v.in.Frame()
		switch {
		case err != nil:
		case kind == frameData:
			_, err = in.Write(body)
		case kind == frameList:
			_, err = in.List().Write(body)
		default:
			var sum catalog.Sum
			if err = json.Unmarshal(body, &sum); err == nil {
				return in.Keep(ctx, sum)
			}
		}
		if err != nil {
			return catalog.Image{}, in.Explain(err)
		}
	}
}

func (v *visit) read() error {
	r, err := v.store.Read(v.Ref)
	if err != nil {
		return err
	}
	v.data = func() error {
		defer r.Close()
		return Send(v.out.w, r)
	}
	return nil
}

func (v *visit) readRescue() error {
	r, err := v.store.OpenRescue(v.Rescue)
	if err != nil {
		return err
	}
	v.data = func() error {
		defer r.Close()
		return v.out.file(frameData, r)
	}
	return nil
}
