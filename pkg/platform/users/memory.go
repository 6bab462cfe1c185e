package users

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// commandLimit lets SSSD give up on a server, which takes it 6 to 8 s, and answer from its cache.
	commandLimit    = 15 * time.Second
	patience        = 5 * time.Second // for an account without a last known answer
	patienceIfKnown = time.Second

	// How long a result is used without asking again. The name of a number is only shown, and costs AIX a list of all.
	answerLasts, failureLasts, nameLasts = 10 * time.Second, 2 * time.Second, 5 * time.Minute

	mostCommands  = 4 // at once
	callersRation = 30
	mostEntries   = 1000
	glance        = 5 * time.Millisecond
	fileFormat    = 1
)

var errVanished = fmt.Errorf("%w for it any more, or the account was deleted", ErrSilent)

// A memory runs each question's command at most once at a time, and keeps the answers.
type memory struct {
	ask    func(context.Context, question) (answer, error)
	ration int // commands in a minute; 0: no limit

	mu      sync.Mutex
	entries map[question]*entry
	running int
	minute  time.Time // since when spent counts
	spent   int

	saving sync.Mutex // taken before mu
	file   string
}

type entry struct {
	known  *answer   // the last good answer
	err    error     // of the last command
	ended  time.Time // when the last command ended
	asking time.Time // when the running command began, or zero
}

func newMemory(ask func(context.Context, question) (answer, error), ration int) *memory {
	return &memory{ask: ask, ration: ration, entries: map[question]*entry{}}
}

func within(t time.Time, d time.Duration) bool { age := time.Since(t); return age >= 0 && age < d }

func (e *entry) fresh(q question) bool {
	switch {
	case e.err == nil && q.Asks == forName:
		return within(e.ended, nameLasts)
	case e.err == nil:
		return within(e.ended, answerLasts)
	}
	return within(e.ended, failureLasts)
}

// get answers a question. meanwhile, if not nil, stands in for a last known answer. The command outlives a caller who
// gives up, so that the next one has its answer.
func (m *memory) get(ctx context.Context, q question, confirmed bool, meanwhile *answer) (answer, error) {
	for began := time.Now(); ; {
		e, rationed := m.look(q)
		if e.known != nil {
			meanwhile = e.known
		}
		if !e.asking.IsZero() && e.asking.Before(began) {
			began = e.asking // a command that hangs delays only its first callers
		}
		waits := !rationed && ctx.Err() == nil
		switch fresh := e.fresh(q); {
		case fresh && e.err == nil:
			return *e.known, nil
		case meanwhile != nil && !confirmed:
			if !waits || e.err != nil || e.asking.IsZero() || !within(began, patienceIfKnown) {
				return *meanwhile, nil
			}
		case fresh:
			return answer{}, e.err
		case !waits, !confirmed && !within(began, patience), !within(began, commandLimit+time.Second):
			return answer{}, ErrSilent
		}
		_ = sleep.For(ctx, glance) // the next pass sees the context's end
	}
}

// look returns a copy of a question's entry, and starts its command if that is due and allowed.
func (m *memory) look(q question) (_ entry, rationed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.entries[q]
	if e == nil {
		e = &entry{}
	}
	if e.fresh(q) || !e.asking.IsZero() || m.running >= mostCommands {
		return *e, false
	}
	if !within(m.minute, time.Minute) {
		m.minute, m.spent = time.Now(), 0
	}
	if m.ration > 0 && m.spent >= m.ration && e.known == nil { // strangers must not use up what known users need
		return *e, true
	}
	m.makeRoom()
	m.entries[q], e.asking = e, time.Now()
	m.running++
	m.spent++
	go m.refresh(q, e)
	return *e, false
}

// makeRoom forgets the question that was asked longest ago.
func (m *memory) makeRoom() {
	if len(m.entries) < mostEntries {
		return
	}
	var oldest question
	for q, e := range m.entries {
		if o := m.entries[oldest]; e.asking.IsZero() && (o == nil || e.ended.Before(o.ended)) {
			oldest = q
		}
	}
	delete(m.entries, oldest)
}

func (m *memory) refresh(q question, e *entry) {
	ctx, cancel := context.WithTimeout(context.Background(), commandLimit)
	defer cancel()
	a, err := m.ask(ctx, q)
	m.mu.Lock()
	changed := err == nil && !reflect.DeepEqual(e.known, &a)
	if err == nil {
		e.known = &a
	} else if errors.Is(err, ErrNotFound) && e.known != nil {
		err = errVanished
	}
	e.err, e.ended, e.asking = err, time.Now(), time.Time{}
	m.running--
	m.mu.Unlock()
	if changed {
		m.save()
	}
}

type record struct {
	Answers []remembered `json:"answers"`
}

type remembered struct {
	Question question `json:"question"`
	Answer   answer   `json:"answer"`
}

func (m *memory) open(file string) error {
	m.saving.Lock()
	defer m.saving.Unlock()
	m.file = file
	var r record
	if _, err := durable.Load(file, fileFormat, &r); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range r.Answers {
		if m.entries[k.Question] == nil {
			m.entries[k.Question] = &entry{known: &k.Answer}
		}
	}
	return nil
}

func (m *memory) save() {
	m.saving.Lock()
	defer m.saving.Unlock()
	if m.file == "" {
		return
	}
	var r record
	m.mu.Lock()
	for q, e := range m.entries {
		if e.known != nil {
			r.Answers = append(r.Answers, remembered{q, *e.known})
		}
	}
	m.mu.Unlock()
	_ = durable.Save(m.file, fileFormat, r) // a full or broken state disk has a warning of its own
}
