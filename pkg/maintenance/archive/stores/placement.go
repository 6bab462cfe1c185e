package stores

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// keepersOf returns the keepers for a subject, best first. A node is never its own keeper, because its image would be
// lost with it. The next node in the list comes first, so that the images of all nodes are spread over all disks.
func (m *members) keepersOf(of string) []string {
	if i := slices.Index(m.Keepers, of); i >= 0 {
		return slices.Concat(m.Keepers[i+1:], m.Keepers[:i])
	}
	return m.Keepers
}

// withRoom returns the keepers that respond and have space for another image. why explains why the others were left
// out.
func (m *members) withRoom(subject catalog.Subject) (keepers []reply, why error) {
	keepers, why = m.askWithin(answerLimit, m.keepersOf(subject.Of), request{Op: opRoom, Ref: catalog.Ref{Subject: subject}})
	if len(keepers) == 0 {
		why = fmt.Errorf("no node can keep the image: %w", why)
	}
	return keepers, why
}

func (m *members) CheckRoom(subject catalog.Subject) error {
	if keepers, why := m.withRoom(subject); len(keepers) == 0 {
		return why
	}
	return nil
}

// nextNumber chooses the number of a new image. All keepers that respond record it, so that it is not reused while the
// keeper that has the image is down.
func (m *members) nextNumber(subject catalog.Subject) uint64 {
	q := request{Op: opCount, Ref: catalog.Ref{Subject: subject, Number: m.Above}}
	replies, _ := m.askWithin(answerLimit, m.Keepers, q) // if no keeper responds, none will take the image either
	var answering []string
	for _, r := range replies {
		q.Ref.Number, answering = max(q.Ref.Number, r.Highest), append(answering, r.keeper)
	}
	q.Ref.Number++
	_, _ = m.askWithin(answerLimit, answering, q)
	return q.Ref.Number
}

// Take sends the image to one keeper, and then copies it from there. The source is read again only if that keeper fills
// up. If there are fewer copies than wanted, the image still counts, and its Reason says why.
func (m *members) Take(ctx context.Context, about catalog.About, source archive.Source, o archive.Options) (catalog.Image, error) {
	keepers, why := m.withRoom(about.Subject)
	if len(keepers) == 0 {
		return catalog.Image{}, why
	}
	image := catalog.Image{About: about, Number: m.nextNumber(about.Subject), Compression: o.Compression, Opaque: o.Opaque,
		Encrypted: len(o.Recipients) > 0}
	pack := func(ctx context.Context, to *sender) error {
		sum, err := archive.Pack(ctx, source, pieces{to, frameData}, pieces{to, frameList}, o)
		if err != nil {
			return err
		}
		return to.json(sum)
	}
	a, err := m.upload(ctx, keepers[0].keeper, request{Op: opPut, Image: image}, o.Progress, pack)
	// The size of an image is known only afterwards, so a keeper may have promised space that it does not have.
	for errors.Is(err, catalog.ErrFull) && len(keepers) > 1 {
		why, keepers = oneLine(why, err), keepers[1:]
		if o.Progress != nil {
			o.Progress.Written.Store(0)
		}
		a, err = m.upload(ctx, keepers[0].keeper, request{Op: opPut, Image: image}, o.Progress, pack)
	}
	if errors.Is(err, catalog.ErrFull) {
		err = oneLine(why, err)
	}
	if err != nil {
		return catalog.Image{}, err
	}
	image = a.Image
	image.Keepers = []string{keepers[0].keeper}
	for _, next := range keepers[1:] {
		if len(image.Keepers) >= m.Copies {
			break
		}
		if err := m.copyTo(ctx, next.keeper, image, o.Progress); err != nil {
			why = oneLine(why, err)
			continue
		}
		image.Keepers = append(image.Keepers, next.keeper)
	}
	if len(image.Keepers) < m.Copies {
		image.Reason = fmt.Sprintf("only %d of %d copies: %v", len(image.Keepers), m.Copies, why)
	}
	return image, nil
}

func (m *members) copyTo(ctx context.Context, keeper string, image catalog.Image, progress *archive.Progress) error {
	r, err := m.readFrom(image.Keepers[0], image.Ref())
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = m.upload(ctx, keeper, request{Op: opPut, Image: image}, progress, func(_ context.Context, to *sender) error {
		if err := to.file(frameList, r.List); err != nil {
			return err
		}
		if err := to.file(frameData, r.Packed); err != nil {
			return err
		}
		return to.json(image.Sum)
	})
	return err
}

// PutRescue sends the file to all other keepers. It fails if any keeper misses it, because that keeper would serve an
// outdated system.
func (m *members) PutRescue(f archive.Rescue, content func() io.Reader) (string, error) {
	keepers := m.keepersOf(f.Node)
	send := func(_ context.Context, to *sender) error { return to.file(frameData, content()) }
	for _, keeper := range keepers {
		if _, err := m.upload(m.life, keeper, request{Op: opPutRescue, Rescue: f}, nil, send); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%s:%s/%s", strings.Join(keepers, ","), m.Store, f), nil
}

func (m *members) OpenRescue(f archive.Rescue) (_ io.ReadCloser, why error) {
	for _, keeper := range m.keepersOf(f.Node) {
		c, err := m.download(keeper, request{Op: opGetRescue, Rescue: f})
		if err == nil {
			return struct {
				io.Reader
				io.Closer
			}{&file{from: &catalog.FrameReader{From: c}, kind: frameData}, c}, nil
		}
		why = oneLine(why, err)
	}
	return nil, why
}
