package stores

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// An op is an operation that a keeper is asked to perform. The names must not change, because daemons of other versions
// use them.
type op string

const (
	opList      op = "list" // with a number in Ref, only that image; older keepers list its whole job
	opAdopt     op = "adopt"
	opRoom      op = "room"
	opCount     op = "count" // raise the subject's counter to the number, and return it
	opPut       op = "put"   // followed by chunks of list and content, then the catalog.Sum
	opRead      op = "read"  // the answer is followed by the output of Send
	opPrune     op = "prune"
	opCheck     op = "check"
	opProven    op = "proven"
	opKeep      op = "keep"
	opUnkeep    op = "unkeep"
	opAccept    op = "accept"
	opDelete    op = "delete"
	opPutRescue op = "put-rescue" // the file follows
	opGetRescue op = "get-rescue" // the answer is followed by the file
)

// A request is sent to a keeper. Each connection carries only one.
type request struct {
	Op        op             `json:"op"`
	Ref       catalog.Ref    `json:"ref,omitzero"`
	Image     catalog.Image  `json:"image,omitzero"` // details of a new image
	Rescue    archive.Rescue `json:"rescue,omitzero"`
	Keep      int            `json:"keep,omitempty"`
	Bandwidth int64          `json:"bandwidth,omitempty"`
}

// An answer is the keeper's result, or a keepalive.
type answer struct {
	Working bool  `json:"working,omitempty"`
	Checked int64 `json:"checked,omitempty"`

	Error    string          `json:"error,omitempty"`
	Full     bool            `json:"full,omitempty"`
	Damaged  bool            `json:"damaged,omitempty"`
	Marked   bool            `json:"marked,omitempty"`
	Exposed  string          `json:"exposed,omitempty"`
	Image    catalog.Image   `json:"image,omitzero"`
	Images   []catalog.Image `json:"images,omitempty"`
	Highest  uint64          `json:"highest,omitempty"`
	Deleted  []uint64        `json:"deleted,omitempty"`
	Suspects []uint64        `json:"suspects,omitempty"`
}

// keeperError is a failure reported by a keeper. Its kind is preserved across the connection.
type keeperError struct {
	error
	full, damaged, marked bool
}

func (e keeperError) Is(target error) bool {
	return e.full && target == catalog.ErrFull
}

// Unwrap returns the image's fault, so that its code is passed on to the daemon.
func (e keeperError) Unwrap() error {
	switch {
	case e.marked:
		return archive.ErrMarked
	case e.damaged:
		return catalog.ErrDamaged
	}
	return nil
}

// stallLimit is how long a keeper may go without receiving or sending anything.
const stallLimit = 2 * time.Minute

// A call is one request to one keeper.
type call struct {
	keeper string
	conn   net.Conn
	out    sender
	detach func() bool
}

// call sends a request. The connection is closed when ctx is done.
func (m *members) call(ctx context.Context, keeper string, q request) (*call, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", m.Socket)
	if err != nil {
		return nil, fmt.Errorf("ask the daemon for a connection to node %s: %w", keeper, err)
	}
	c := &call{keeper: keeper, conn: conn, detach: context.AfterFunc(ctx, func() { conn.Close() })}
	c.out.w = c
	if err := errors.Join(catalog.Route{Keeper: keeper, Directory: m.Store}.Send(c), c.out.json(q)); err != nil {
		c.Close()
		return nil, c.lost(ctx, err)
	}
	return c, nil
}

func (c *call) Read(p []byte) (int, error) {
	c.conn.SetReadDeadline(time.Now().Add(stallLimit))
	return c.conn.Read(p)
}

func (c *call) Write(p []byte) (int, error) {
	c.conn.SetWriteDeadline(time.Now().Add(stallLimit))
	n, err := c.conn.Write(p)
	if err != nil {
		err = fmt.Errorf("node %s takes no more data: %w", c.keeper, err)
	}
	return n, err
}

func (c *call) Close() error {
	c.detach()
	return c.conn.Close()
}

func (c *call) lost(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return fmt.Errorf("node %s does not answer in time", c.keeper)
	}
	return fmt.Errorf("the connection to node %s was lost: %w", c.keeper, err)
}

// result waits for the keeper's result. progress may be nil.
func (c *call) result(ctx context.Context, progress *archive.Progress) (answer, error) {
	for in := (&catalog.FrameReader{From: c}); ; {
		var a answer
		if err := in.JSON(&a); err != nil {
			return a, c.lost(ctx, err)
		}
		if progress != nil {
			progress.Checked.Store(a.Checked)
		}
		switch {
		case a.Working:
		case a.Error != "":
			return a, keeperError{fmt.Errorf("node %s: %s", c.keeper, a.Error), a.Full, a.Damaged, a.Marked}
		default:
			return a, nil
		}
	}
}

// download sends a request whose answer is followed by data. The caller reads the data and closes the call.
func (m *members) download(keeper string, q request) (*call, error) {
	c, err := m.call(m.life, keeper, q)
	if err != nil {
		return nil, err
	}
	if _, err := c.result(m.life, nil); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// upload sends a request followed by the output of send. It returns as soon as either side fails.
func (m *members) upload(ctx context.Context, keeper string, q request, progress *archive.Progress,
	send func(context.Context, *sender) error) (answer, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	c, err := m.call(ctx, keeper, q)
	if err != nil {
		return answer{}, err
	}
	defer c.Close()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		if err := send(ctx, &c.out); err != nil {
			stop(err)
		}
	}()
	a, err := c.result(ctx, progress)
	if err != nil {
		stop(err)
		err = context.Cause(ctx) // the error of the side that failed first
	}
	<-sent
	return a, err
}
