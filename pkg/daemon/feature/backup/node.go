package backup

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A question is the leader's request to a node about one try: start it unless it has started, or stop it, and report
// its progress.
type question struct {
	Run     string     `json:"run"`
	Job     string     `json:"job"`
	Planned time.Time  `json:"planned"`
	Part    rules.Part `json:"part"`
}

func (q question) key() string { return fmt.Sprintf("%s %s %d", q.Run, q.Part.Of, q.Part.Try) }

// news is a node's answer.
type news struct {
	rules.Part
	Kept int `json:"kept,omitempty"` // good images in the store
	// Whole is set if only the post-backup program failed, and the backup itself is good.
	Whole bool `json:"whole,omitempty"`
}

// A try is a backup attempt that this node has started. It is persisted so that it starts only once.
type try struct {
	news
	Key     string    `json:"key"`
	Job     string    `json:"job"`
	Planned time.Time `json:"planned,omitzero"`        // of the run
	After   string    `json:"after_program,omitempty"` // still to run
	Volume  string    `json:"volume_group,omitempty"`  // may have a snapshot of this try
	// AfterFailed is the reason why the post-backup program failed.
	AfterFailed string `json:"after_failed,omitempty"`

	report string
	stop   context.CancelCauseFunc
}

// tries holds this node's tries, oldest first.
type tries struct {
	mu   sync.Mutex
	path string
	list []*try
}

// triesKept is how many finished tries a node remembers.
const triesKept = 200

func (t *tries) load() error {
	data, err := os.ReadFile(t.path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(data, &t.list)
	}
	return err
}

// save must be called with the lock held.
func (t *tries) save() error {
	for len(t.list) > triesKept && t.list[0].State != rules.Running {
		t.list = t.list[1:]
	}
	data, err := json.Marshal(t.list)
	if err != nil {
		return err
	}
	return durable.Write(t.path, data, 0o600)
}

func (t *tries) find(key string) *try {
	if i := slices.IndexFunc(t.list, func(x *try) bool { return x.Key == key }); i >= 0 {
		return t.list[i]
	}
	return nil
}

// finishOld finishes the tries that an earlier daemon started. Their processes are gone, and an application may still
// be waiting for the program that resumes it. The failure is reported only afterwards, because the next try starts at
// once and would pause the application again.
func (b *Backups) finishOld(ctx context.Context) {
	b.tries.mu.Lock()
	old := slices.Clone(b.tries.list)
	b.tries.mu.Unlock()
	for _, x := range old {
		b.runAfter(ctx, x, nil)
		b.removeSnapshot(ctx, x.Volume)
	}
	b.tries.mu.Lock()
	defer b.tries.mu.Unlock()
	for _, x := range old {
		x.Volume = ""
		if x.State == rules.Running {
			x.State, x.Ended, x.Reason = rules.Failed, b.Wall(), "the daemon of "+b.Name()+" ended during the backup"
			x.Reason = short(x.Reason + x.afterFailure())
		}
	}
	if err := b.tries.save(); err != nil {
		b.Log().Warn("the record of this node's backups cannot be saved", "error", err)
	}
}

// serveTry answers the leader.
func (b *Backups) serveTry(_ context.Context, _ string, q question) (news, error) {
	b.tries.mu.Lock()
	defer b.tries.mu.Unlock()
	x := b.tries.find(q.key())
	switch {
	case x != nil:
		if q.Part.State == rules.Stopped && x.stop != nil {
			x.stop(errStopped)
		}
		out := x.news
		if x.State == rules.Running && x.report != "" {
			r := orders.ReadReport(x.report)
			out.Read, out.Files, out.Checked = r.Read, r.Files, r.Checked
		}
		return out, nil
	case q.Part.State == rules.Stopped:
		q.Part.Reason, q.Part.Ended = errStopped.Error(), b.Wall()
		return news{Part: q.Part}, nil
	case b.Context().Err() != nil:
		return news{}, errors.New("the daemon stops")
	}
	x = &try{Of: q.Part.Of, Try: q.Part.Try, State: rules.Running, Node: b.Name(), Begun: b.Wall(), Key: q.key(), Job: q.Job, Planned: q.Planned}
	job, def := (*cluster.Backup)(nil), b.View().Definition
	if def != nil {
		job = def.Backup(q.Job)
	}
	if job == nil {
		return news{}, fmt.Errorf("node %s does not know the backup %s yet", b.Name(), q.Job)
	}
	own := job.Clone()
	x.After = own.After
	if len(own.VolumeGroups) > 0 {
		own.VolumeGroups, x.Volume = []string{q.Part.Of}, q.Part.Of // only this try's volume group
	}
	b.tries.list = append(b.tries.list, x)
	if err := b.tries.save(); err != nil {
		b.tries.list = b.tries.list[:len(b.tries.list)-1]
		return news{}, fmt.Errorf("the backup cannot begin, because its record cannot be saved: %w", err)
	}
	sum := sha256.Sum256([]byte(x.Key))
	x.report = filepath.Join(b.reports, fmt.Sprintf("%x.json", sum[:8]))
	out := x.news
	b.Go(func(ctx context.Context) { b.do(ctx, x, &own, def, q) })
	return out, nil
}

// Reasons for aborting a backup.
var (
	errStopped = errors.New("an operator has stopped it")
	errMoves   = errors.New("the group leaves this node")
	errAlone   = errors.New("the node heard no leader, and had to be ready to release the group")
)

// do runs one try and records its result.
func (b *Backups) do(ctx context.Context, x *try, job *cluster.Backup, def *cluster.Definition, q question) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	b.tries.mu.Lock()
	x.stop = stop
	b.tries.mu.Unlock()
	var held []string
	if held = heldGroups(b.View(), b.Name(), job); len(held) > 0 {
		b.Go(func(context.Context) { b.breakOff(ctx, stop, held) })
	}
	env := []string{"HOLDFAST_BACKUP=" + job.Name, "HOLDFAST_BACKUP_OF=" + q.Part.Of, "HOLDFAST_NODE=" + b.Name()}
	out, told := report{Done: true}, ""
	leave, err := b.awaitTurn(ctx, job) // first, so that the application is not paused meanwhile
	if err != nil {
		b.tries.mu.Lock()
		x.After = "" // nothing was paused, and the other backup may need the pause
		b.tries.mu.Unlock()
	} else if err = b.runBefore(ctx, job, env); err == nil {
		o := b.orderFor(job, def, q, env)
		var thaw func()
		if told, thaw, err = b.freeze(ctx, job, &o); err == nil {
			if v := o.Volumes; v != nil && !v.Save && v.Live == "" {
				b.runAfter(b.Context(), x, env) // the application need not wait until the snapshot is read
			}
			out, err = b.run(ctx, o, x.report, job.Rules().Timeout)
		}
		thaw()
	}
	if err != nil && context.Cause(ctx) == nil && slices.ContainsFunc(held, func(g string) bool { return !has(b.View(), g, b.Name()) }) {
		err = errMoves // the release happened before breakOff noticed
	}
	if cause := context.Cause(ctx); cause != nil && err != nil {
		err = cause
	}
	b.runAfter(b.Context(), x, env)
	leave()

	b.tries.mu.Lock()
	defer b.tries.mu.Unlock()
	x.stop, x.Volume = nil, ""
	x.Read, x.Files, x.Checked, x.Kept, x.Ended = out.Read, out.Files, out.Checked, out.Kept, b.Wall()
	x.conclude(out, told, err)
	_ = os.Remove(x.report)
	if err := b.tries.save(); err != nil {
		b.Log().Warn("the record of this node's backups cannot be saved", "error", err)
	}
}

// conclude records the result of a try. told is a remark about its snapshot.
func (x *try) conclude(out report, told string, err error) {
	notes := []string{told, out.Notes}
	if i := out.Image; i != nil {
		x.Size, x.Image, x.Changed = i.Sum.Size, i.Number, i.Sum.Report.Changed
		if len(i.Keepers) > 0 {
			notes = append(notes, "kept on "+strings.Join(i.Keepers, " and "), i.Reason)
		}
	}
	switch {
	case errors.Is(err, errStopped):
		x.State, notes = rules.Stopped, []string{err.Error() + x.afterFailure()}
	case err != nil:
		x.State, x.Final = rules.Failed, out.Final || errors.Is(err, executor.ErrUnsafe)
		notes = []string{short(err.Error()) + x.afterFailure(), out.Notes}
	case x.After != "": // the daemon is stopping; the next one runs the program
		x.State, x.Whole = rules.Failed, true
		notes = slices.Insert(notes, 0, "the backup is good, but the daemon ended before the program after it")
	case x.AfterFailed != "": // another try would only pause the application again
		x.State, x.Final, x.Whole = rules.Failed, true, true
		notes = slices.Insert(notes, 0, "the backup is good"+x.afterFailure())
	default:
		x.State = rules.Success
	}
	text := strings.Join(slices.DeleteFunc(notes, func(n string) bool { return n == "" }), "; ")
	x.Reason = phrase.ShortenMiddle(strings.Join(strings.Fields(text), " "), longestResult)
}

// longestResult leaves room for an error and for the names of skipped items.
const longestResult = 1000

// afterFailure returns the rest of the message for a try whose post-backup program failed.
func (x *try) afterFailure() string {
	if x.AfterFailed == "" {
		return ""
	}
	return "; the program after it (AFTER) has failed, so the application may still be paused: " + x.AfterFailed
}

// short truncates a reason, because reasons are sent to and stored on all nodes.
func short(text string) string {
	return phrase.ShortenMiddle(strings.Join(strings.Fields(text), " "), 400)
}

func (b *Backups) orderFor(job *cluster.Backup, def *cluster.Definition, q question, env []string) order {
	o := order{Do: "take", State: b.needs.StateDir, Files: job.Files, Exclude: job.Exclude, Command: job.Command, Env: env, Compress: job.Compression(),
		Bandwidth: int64(job.Bandwidth) << 20, Keep: job.Kept(), Kept: keptHere(def, b.Name()), AIX: host.OnAIX(), Scratch: job.Scratch, Guard: job.Guard,
		About: catalog.About{Subject: catalog.Subject{Job: job.Name, Of: q.Part.Of}, Run: q.Run, Node: b.Name()}}
	if s := def.Store(job.Store); s != nil {
		o.Address, o.Shares = b.Address(s), sharesOf(def, s)
	}
	b.mu.Lock()
	last := b.records.Good[o.About.Subject.String()]
	o.Copies, o.Above, o.LastSize = job.Copies, last.Image, last.Size
	b.mu.Unlock()
	o.Encrypt = job.Encrypt
	if len(job.Hosts) > 0 {
		o.Host = q.Part.Of
	}
	for i := range def.FileSystems {
		o.Shared = append(o.Shared, def.FileSystems[i].MountPoint, def.FileSystems[i].Device)
	}
	for i := range def.VolumeGroups {
		o.Shared = append(o.Shared, orders.VolumePrefix(def.VolumeGroups[i].Name))
	}
	return o
}

// scriptLimit is the timeout for a pre- or post-backup program. Processes that the program leaves behind keep running,
// such as a session that holds a lock or the restarted application.
const scriptLimit = 10 * time.Minute

func (b *Backups) runBefore(ctx context.Context, job *cluster.Backup, env []string) error {
	if job.Command != "" {
		if err := b.needs.CheckScript(job.Command); err != nil {
			return err
		}
	}
	if job.Before == "" {
		return nil
	}
	out := b.needs.Run(ctx, executor.Command{Scope: scope(job.Name), Op: "before", Path: job.Before, Env: env, Timeout: scriptLimit, Keep: true})
	if out.Err != nil {
		return fmt.Errorf("there was no backup, because the program before it has failed: %w", out.Err)
	}
	return nil
}

// runAfter runs the post-backup program, whatever the outcome of the backup.
func (b *Backups) runAfter(ctx context.Context, x *try, env []string) {
	if x.After == "" {
		return
	}
	if env == nil {
		env = []string{"HOLDFAST_BACKUP=" + x.Job, "HOLDFAST_BACKUP_OF=" + x.Of, "HOLDFAST_NODE=" + b.Name()}
	}
	out := b.needs.Run(ctx, executor.Command{Scope: scope(x.Job), Op: "after", Path: x.After, Env: env, Timeout: scriptLimit, Keep: true})
	b.tries.mu.Lock()
	defer b.tries.mu.Unlock()
	if ctx.Err() != nil {
		return // the next daemon runs it
	}
	if out.Err != nil {
		b.Log().Error("the program after a backup has failed", "backup", x.Job, "program", x.After, "error", out.Err)
		x.AfterFailed = short(out.Err.Error())
	}
	x.After = ""
}

func scope(job string) executor.Scope { return executor.Scope{Kind: "backup", Name: job} }

// run has clworker carry out the order, and write its report to path.
func (b *Backups) run(ctx context.Context, o order, path string, limit time.Duration) (_ report, err error) {
	if o.Do == "take" && o.Command == "" {
		if o.Signer, err = b.Signer(); err != nil {
			return report{}, err
		}
	}
	o.Report = path
	name := o.About.Job
	if name == "" {
		name = o.Do
	}
	if err := b.awaitStore(ctx, &o); err != nil {
		return report{Final: errors.Is(err, errFinal)}, err
	}
	of := scope(name)
	if o.Volumes != nil {
		of = executor.ReaderOf(o.Volumes.Group)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		defer b.Recover()
		leaveDone(ctx, stop, path)
	}()
	c := executor.Command{Scope: of, Op: o.Do, Args: []string{"backup"}, Timeout: limit, KillGrace: 2 * time.Second}
	out := worker.Run(ctx, b.needs.Run, c, o)
	r := orders.ReadReport(path)
	b.learn(&o, &r)
	if errors.Is(out.Err, executor.ErrStuck) && o.Store != "" && b.stuck != nil {
		b.mu.Lock()
		b.stuck[o.Store] = stuckProcess{b.Wall(), r.PID}
		b.mu.Unlock()
	}
	switch {
	case r.Error != "" && errors.Is(out.Err, executor.ErrTimeout): // the process saw only a signal
		return r, fmt.Errorf("it took longer than %s and was ended (%s)", cluster.FormatDuration(limit), r.Error)
	case r.Done && r.Error != "":
		return r, errors.New(r.Error)
	case !r.Done && errors.Is(out.Err, executor.ErrTimeout):
		return r, fmt.Errorf("it took longer than %s and was ended", cluster.FormatDuration(limit))
	case !r.Done && out.Err != nil:
		return r, worker.Failure(out)
	case !r.Done:
		return r, errors.New("the backup's process reported no result")
	}
	return r, nil
}

// leaveDone stops a process that has reported its result but does not exit, because one of its threads hangs in the
// store.
func leaveDone(ctx context.Context, stop context.CancelFunc, path string) {
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	for done := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if done {
			stop()
			return
		}
		done = orders.ReadReport(path).Done
	}
}

// heldGroups lists the local groups whose files the job reads. Their release must not wait for the job.
func heldGroups(view *state.State, node string, job *cluster.Backup) []string {
	var out []string
	d := view.Definition
	if d == nil || len(job.Hosts) > 0 {
		return nil
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		reads := g.Name == job.ResourceGroup || g.AllFileSystems && len(job.VolumeGroups) == 0 ||
			slices.ContainsFunc(g.VolumeGroups, func(name string) bool { return slices.Contains(job.VolumeGroups, name) })
		for _, name := range g.FileSystems {
			fs := d.FileSystem(name)
			reads = reads || fs != nil && slices.ContainsFunc(job.Files, func(f string) bool { return rules.Overlaps(f, fs.MountPoint) })
		}
		if reads && !job.Whole() && has(view, g.Name, node) {
			out = append(out, g.Name)
		}
	}
	return out
}

func has(view *state.State, group, node string) bool {
	i := view.Instance(group, node)
	return i.Held && i.State == state.Online
}

// breakOff aborts a backup as soon as a group that it reads is due to leave the node, or the node cannot tell because
// it has lost contact with the leader.
func (b *Backups) breakOff(ctx context.Context, stop context.CancelCauseFunc, groups []string) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for heard := time.Now(); ; {
		news := b.News()
		view := b.View()
		// Count only newer contacts, because a leader that steps down briefly reports its last contact from before it
		// led.
		if ago, _ := b.LastContact(); ago < time.Since(heard) {
			heard = time.Now().Add(-ago)
		}
		if time.Since(heard) > b.Params().Stale()/2 { // well before the node releases its groups by itself
			stop(errAlone)
			return
		}
		if slices.ContainsFunc(groups, func(g string) bool { return !has(view, g, b.Name()) }) {
			stop(errMoves)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-news:
		case <-tick.C:
		}
	}
}
