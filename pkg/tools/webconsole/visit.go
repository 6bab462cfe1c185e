package webconsole

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// visitIdle is how long a visit outlives its last page: longer than an operation is followed.
const visitIdle = trackLimit + time.Minute

var errLoginEnded = errors.New("the login has ended")

// A visit is the console of one login. Visits share nothing, so that nobody can see or send the forms of another.
type visit struct {
	ctx      context.Context
	end      context.CancelCauseFunc
	pages    http.Handler
	requests atomic.Int64 // number of open requests
	used     atomic.Bool  // since the last check
}

// visits holds the visits of all logins in use. The cluster's limit for clients bounds their number.
type visits struct {
	ctx    context.Context
	shared *Shared

	mu   sync.Mutex
	open map[string]*visit // by secret
	// ended are the secrets of visits that have logged out while the cluster could not end their login.
	ended map[string]bool
	work  sync.WaitGroup
}

func (all *visits) find(secret string) *visit {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.open[secret]
}

// begin returns the visit for a login that the cluster has accepted. It returns nil if the login has logged out or the
// console is stopping.
func (all *visits) begin(secret string) *visit {
	all.mu.Lock()
	defer all.mu.Unlock()
	if v := all.open[secret]; v != nil || all.ended[secret] || all.ctx.Err() != nil {
		return v
	}
	s := all.shared
	ctx, end := context.WithCancelCause(all.ctx)
	cluster := Cluster{Name: s.Name, Client: s.Connect(secret)}
	c := newConsole(ctx, Config{Clusters: []Cluster{cluster}, Location: s.Location, Track: s.Track})
	v := &visit{ctx: ctx, end: end, pages: c.handler()}
	all.open[secret] = v
	all.work.Go(func() {
		c.follow(ctx, 0)
		c.dispatcher.end()
		cluster.Client.Close()
	})
	all.work.Go(func() {
		why := v.watch(c.board)
		all.mu.Lock()
		if all.open[secret] == v {
			delete(all.open, secret)
		}
		all.mu.Unlock()
		end(why)
	})
	return v
}

// logOut ends a visit with its open pages. If the cluster still has the login, this console refuses it from now on.
func (all *visits) logOut(secret string, stillValid bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	v := all.open[secret]
	if v == nil {
		return
	}
	delete(all.open, secret)
	v.end(errLoginEnded)
	if stillValid {
		all.ended[secret] = true
	}
}

// wait returns when all visits have ended. The context must have ended.
func (all *visits) wait() {
	all.mu.Lock() // a visit that is beginning now must be counted first
	clear(all.open)
	all.mu.Unlock()
	all.work.Wait()
}

// watch returns when the visit must end. Deleting a login changes the status, so the next question is refused at once.
func (v *visit) watch(b *board) error {
	look := time.NewTicker(visitIdle)
	defer look.Stop()
	for {
		news, changed := b.read()
		if api.CodeOf(news[0].err) == api.CodeForbidden {
			return errLoginEnded
		}
		var expired <-chan time.Time // no node may be there to say so
		if ends := news[0].me.LoginEnds; !ends.IsZero() {
			expired = time.After(time.Until(ends))
		}
		select {
		case <-expired:
			return errLoginEnded
		case <-changed:
		case <-look.C:
			if v.requests.Load() == 0 && !v.used.Swap(false) {
				return nil
			}
		case <-v.ctx.Done():
			return nil
		}
	}
}

// ServeHTTP implements http.Handler. A request ends with its visit.
func (v *visit) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	v.requests.Add(1)
	defer v.requests.Add(-1)
	defer v.used.Store(true)
	serveUntil(v.ctx, v.pages, w, r)
}

// serveUntil ends a request together with its session. After a log-out an open page loads itself again, and is refused.
func serveUntil(session context.Context, pages http.Handler, w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	stop := context.AfterFunc(session, cancel)
	defer stop()
	pages.ServeHTTP(w, r.WithContext(ctx))
	if r.URL.Query().Has("live") && errors.Is(context.Cause(session), errLoginEnded) {
		reload(w)
	}
}
