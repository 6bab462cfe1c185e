package apiserver

import (
	"bytes"
	"maps"
	"net/http"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// metrics responds with this node's metrics, as text rather than JSON.
func (c *call) metrics(any) (any, error) {
	page := page{header: http.Header{}, status: http.StatusOK}
	c.s.cfg.Metrics.ServeHTTP(&page, c.r)
	switch page.status {
	case http.StatusOK:
	case http.StatusNotFound:
		return nil, api.Errorf(api.CodeNotFound, "this daemon has no metrics")
	case http.StatusServiceUnavailable:
		return nil, api.Errorf(api.CodeBusy, "others read the metrics of this node right now; try again in a moment")
	default:
		return nil, api.Errorf(api.CodeInternal, "could not collect the metrics: %s", bytes.TrimSpace(page.body.Bytes()))
	}
	c.releaseSlot() // a caller who reads slowly keeps nobody waiting
	maps.Copy(c.w.Header(), page.header)
	// This fails only if the writer is not a connection.
	_ = http.NewResponseController(c.w).SetWriteDeadline(time.Now().Add(answerTimeout))
	_, _ = c.w.Write(page.body.Bytes()) // an error means that the caller has gone
	return answered{}, nil
}

// A page buffers a handler's output before it is sent.
type page struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (p *page) Header() http.Header         { return p.header }
func (p *page) WriteHeader(status int)      { p.status = status }
func (p *page) Write(b []byte) (int, error) { return p.body.Write(b) }
