package repodisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk/voter"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// The agent's handling of the repository volume: it keeps this node's voter process running. Nothing here affects
// safety, because the volume itself decides which process may act as the voter.

// repoState is the agent's state for the repository voter.
//
// There is one process for each volume: usually one, but two while a volume is being replaced, because the old one
// votes until the new one does.
type repoState struct {
	changed chan struct{} // the volumes in use may have changed
	known   atomic.Pointer[knownVolume]
	mu      sync.Mutex
	runs    map[string]*voterRun    // running processes, by volume id
	ends    map[string]voter.Report // why each volume's last run ended, until a later run finds the volume healthy
}

// A voterRun is one run of a voter's process.
type voterRun struct {
	volume cluster.Repository
	since  time.Time
	proc   voter.Proc
	report atomic.Pointer[voter.Report] // nil before its first report
}

// running returns a copy of the list of processes.
func (r *repoState) running() map[string]*voterRun {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.runs)
}

// reportOf returns the newest report of the volume's process on this node, or nil if it is not running or has not
// reported.
func (r *repoState) reportOf(uuid string) *voter.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	if run := r.runs[uuid]; run != nil {
		return run.report.Load()
	}
	return nil
}

// keepEnd remembers why a run ended, until a later run finds the volume healthy.
func (r *repoState) keepEnd(uuid string, rep voter.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case rep.State == voter.Ended:
		r.ends[uuid] = rep
	case rep.State == voter.Running:
		delete(r.ends, uuid)
	}
}

// lastEnd returns why the volume's voter last exited on this node, or nothing if it has run since.
func (r *repoState) lastEnd(uuid string) voter.Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ends[uuid]
}

// A voterPacer spaces the starts of one volume's process.
type voterPacer struct {
	notBefore time.Time
	pause     time.Duration
}

const (
	reconcileInterval = 200 * time.Millisecond
	quietInterval     = time.Second            // while all processes run and no network is lost
	voterPause        = 500 * time.Millisecond // before an exited process is restarted
	voterPauseMax     = 8 * time.Second        // the longest such pause, while no run stays healthy
	voterSteady       = 10 * time.Second       // how long a run must find the volume healthy
	voterEndLimit     = 2 * time.Second
)

// keepVoter keeps the processes of the voting volumes running, until ctx is done.
func (vo *Volume) keepVoter(ctx context.Context) {
	tick := time.NewTicker(reconcileInterval)
	defer tick.Stop()
	moves := &mover{Volume: vo}
	pacers := map[string]*voterPacer{}
	for {
		select {
		case <-ctx.Done():
			vo.EndVoter()
			return
		case <-vo.repo.changed:
		case <-tick.C:
		}
		want, running := vo.wantedVolumes(), vo.repo.running()
		if len(running) == 0 && len(want) == 0 {
			if vo.Used() == nil {
				tick.Stop() // no wake-ups in a cluster without a volume
			}
			continue
		}
		if moves.noteLoss(); moves.downAt == 0 && len(running) == len(want) {
			tick.Reset(quietInterval)
		} else {
			tick.Reset(reconcileInterval)
		}
		for uuid, run := range running {
			if !slices.Contains(want, run.volume) {
				run.proc.Stop(voterEndLimit)
				delete(pacers, uuid)
			}
		}
		vo.Spares.noteUse(want, running)
		if vo.closing.Load() {
			continue
		}
		for _, v := range want {
			vo.reconcileVoter(ctx, v, running[v.UUID], pacers)
		}
		moves.look(running)
	}
}

// reconcileVoter starts the volume's process if it does not run and its pause is over.
func (vo *Volume) reconcileVoter(ctx context.Context, v cluster.Repository, run *voterRun, pacers map[string]*voterPacer) {
	p := pacers[v.UUID]
	if p == nil {
		p = &voterPacer{pause: voterPause}
		pacers[v.UUID] = p
	}
	if run != nil {
		if rep := run.report.Load(); rep != nil && (rep.State == voter.Running || rep.Host != "") && time.Since(run.since) >= voterSteady {
			p.pause = voterPause
		}
		return
	}
	if time.Now().After(p.notBefore) {
		p.notBefore = time.Now().Add(p.pause)
		p.pause = min(2*p.pause, voterPauseMax) // back off until a run reports on the volume
		vo.beginVoter(ctx, v)
	}
}

// wantedVolumes returns the volumes whose voters must run: the one in use, and those that still vote while they are
// being replaced.
func (vo *Volume) wantedVolumes() []cluster.Repository {
	first := vo.Used()
	if first == nil {
		return nil
	}
	out := []cluster.Repository{*first}
	var others []cluster.Repository
	if known := vo.repo.known.Load(); known != nil {
		others = known.Others
	}
	if view := vo.View(); view.Definition != nil {
		others = append(slices.Clone(others), view.Definition.FormattedRepositories()...)
	}
	servers := vo.Servers()
	for _, v := range others {
		known := slices.ContainsFunc(out, func(o cluster.Repository) bool { return o.UUID == v.UUID })
		if !known && member.Votes(servers, member.RepositoryPrefix+v.UUID) {
			out = append(out, v)
		}
	}
	return slices.DeleteFunc(out, func(v cluster.Repository) bool { return vo.renewal.hasLeft(v.UUID) })
}

// Used returns the volume in use according to the definition or, until the log has reached the newest definition that
// this node has ever seen, the volume that was in use then. A node that starts alone needs the voter to bring its log
// up to date, but the definition is in that log, and replaying it passes through older definitions.
func (vo *Volume) Used() *cluster.Repository {
	view, known := vo.View(), vo.repo.known.Load()
	d := view.Definition
	switch {
	case vo.needs.Node.Witness:
		return nil
	case known != nil && (d == nil || view.DefinitionVersion < known.Version):
		return known.Volume
	case d == nil || d.Node(vo.Name()) == nil:
		return nil
	}
	return d.Repository()
}

// A knownVolume is a node's record of the volume in use, kept across restarts.
type knownVolume struct {
	Version uint64              `json:"version"` // of the definition that named it
	Volume  *cluster.Repository `json:"volume,omitempty"`
	// Others are formatted too: one of them may still vote while it is being replaced.
	Others []cluster.Repository `json:"others,omitempty"`
}

func volumeFile(dir string) string { return filepath.Join(dir, "volume.json") }

func (vo *Volume) loadVolume() {
	var k knownVolume
	_, err := durable.Load(volumeFile(vo.needs.Node.StateDir), member.RecordFormat, &k)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		vo.Log().Warn("cannot read which repository volume was in use; this node learns it from the log", "error", err)
		return
	}
	vo.repo.known.Store(&k)
}

// Remember stores the volume in use, if the definition is newer than the stored one and names a different volume. It
// waits for the disk, so the loop must not call it directly.
func (vo *Volume) Remember(view *state.State) {
	defer vo.volumeMayHaveChanged()
	k := knownVolume{Version: view.DefinitionVersion}
	if used := view.Definition.Repository(); used != nil {
		v := *used
		k.Volume = &v
	}
	for _, v := range view.Definition.FormattedRepositories() {
		if k.Volume == nil || v.UUID != k.Volume.UUID {
			k.Others = append(k.Others, v)
		}
	}
	old := vo.repo.known.Load()
	switch {
	case old == nil && k.Volume == nil, old != nil && old.Version >= k.Version:
		return
	case old != nil && (old.Volume == nil) == (k.Volume == nil) && (k.Volume == nil || *old.Volume == *k.Volume) && slices.Equal(old.Others, k.Others):
		return
	}
	if err := durable.Save(volumeFile(vo.needs.Node.StateDir), member.RecordFormat, k); err != nil {
		vo.Log().Warn("cannot store which repository volume is in use", "error", err)
		return
	}
	vo.repo.known.Store(&k)
}

// Forget records that no volume is in use from this version of the definition on.
func (vo *Volume) Forget(version uint64) error {
	if err := durable.Save(volumeFile(vo.needs.Node.StateDir), member.RecordFormat, knownVolume{Version: version}); err != nil {
		return fmt.Errorf("store that no repository volume is in use: %w", err)
	}
	return nil
}

// volumeMayHaveChanged wakes keepVoter and keepDisk.
func (vo *Volume) volumeMayHaveChanged() {
	syncs.Wake(vo.repo.changed)
	syncs.Wake(vo.disk.changed)
}

func (vo *Volume) beginVoter(ctx context.Context, r cluster.Repository) {
	proc, err := vo.needs.StartVoter(ctx, voter.Options{Node: vo.needs.Node, Device: r.Device, UUID: r.UUID, Params: vo.Params(), Logger: vo.needs.Logger})
	if err != nil {
		vo.Log().Error("cannot start the repository voter's process", "error", err)
		return
	}
	run := &voterRun{volume: r, since: time.Now(), proc: proc}
	vo.repo.mu.Lock()
	vo.repo.runs[r.UUID] = run
	vo.repo.mu.Unlock()
	vo.Go(func(context.Context) {
		host := ""
		for rep := range proc.Reports() {
			if rep.Host != "" && rep.Host != host {
				// The voter has a new host, and connections to the old one may hang until they time out.
				host = rep.Host
				vo.needs.Links.Drop(member.RepositoryPrefix + r.UUID)
			}
			vo.Log().Info("repository voter", "volume", r.Name, "state", rep.State, "host", rep.Host, "text", rep.Text)
			run.report.Store(&rep)
			vo.repo.keepEnd(r.UUID, rep)
			if used := vo.Used(); rep.Older != "" && used != nil && used.UUID == r.UUID {
				vo.renewal.note(r.UUID, rep.Older)
			}
			if rep.State == voter.Running && vo.cut.farFromLeader() && vo.Term() == nil {
				// This node has a majority from now on, and need not wait for the log's next attempt to find it.
				if err := vo.needs.Log.Stand(voting.VoterArrived); err != nil {
					vo.Log().Debug("hurry the election", "error", err)
				}
			}
			vo.OnLoop(func() {})
		}
		vo.repo.mu.Lock()
		if vo.repo.runs[r.UUID] == run {
			delete(vo.repo.runs, r.UUID)
		}
		vo.repo.mu.Unlock()
		syncs.Wake(vo.repo.changed)
		vo.OnLoop(func() {})
	})
}

// EndVoter gives the voter to another node and waits until it runs there, so that stopping the daemon costs no vote.
func (vo *Volume) EndVoter() {
	var all sync.WaitGroup
	for _, run := range vo.repo.running() {
		all.Go(func() { run.proc.Stop(voterEndLimit) })
	}
	all.Wait()
}

// Alive reports whether the voter answers, as far as this node knows.
func (vo *Volume) Alive(server string) bool {
	if r := vo.Hearsay.of(strings.TrimPrefix(server, member.RepositoryPrefix)); r != nil {
		return r.Alive
	}
	if vo.Term() != nil {
		f := vo.needs.Log.Followers()[server]
		return f.Contact != 0 && vo.Now().Sub(f.Contact) < time.Second
	}
	rep := vo.repo.reportOf(strings.TrimPrefix(server, member.RepositoryPrefix))
	return rep != nil && rep.Host != ""
}

// Hosts reports whether the voter runs on this node.
func (vo *Volume) Hosts(server string) bool {
	rep := vo.repo.reportOf(strings.TrimPrefix(server, member.RepositoryPrefix))
	return rep != nil && rep.State == voter.Running
}

// Formatting is a separate step, because it destroys the data on the device. Only a renewal is automatic (renew.go).

// serveMemberCert returns this node's certificate, to which the volume's key is sealed.
func (vo *Volume) serveMemberCert(context.Context, string, []byte) ([]byte, error) {
	return vo.needs.Identity.MemberCert(), nil
}

// The capacity that a volume needs, relative to the size of the state when it is formatted: the snapshot, the log after
// it, and room for both to grow.
const (
	roomBase   = 256 << 10
	roomFactor = 4
)

// lastFormat is the newest volume that this node has formatted, kept for repeated requests.
type lastFormat struct {
	id    string
	reply api.Reply
}

// Format formats a volume of the definition and writes its new id into the definition. Only one runs at a time, because
// a second would overwrite the volume whose id the first has committed. A request that is repeated because its answer
// was late gets the first answer.
//
// One race remains: a leader may be deposed between the check and the end of the write, while its successor formats the
// same device. The volume then has a different id than the definition says, and is not used. Nothing worse can happen,
// because a volume with another id is another voter.
func (vo *Volume) Format(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	select {
	case vo.formatting <- struct{}{}:
		defer func() { <-vo.formatting }()
	case <-ctx.Done():
		return api.Reply{}, api.Errorf(api.CodeUncertain, "another repository is still being formatted; run the command again when that has ended")
	}
	if last := vo.formatted; last != nil && r.ID != "" && last.id == r.ID {
		return last.reply, nil
	}
	view := vo.View()
	if view.Definition == nil {
		return api.Reply{}, api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	}
	d := view.Definition.Clone()
	repo := repositoryOf(d, r.Repository)
	switch {
	case repo == nil:
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no repository %q in the definition", r.Repository)
	case repo.Lost && member.Votes(vo.Servers(), member.RepositoryPrefix+repo.UUID):
		return api.Reply{Refused: "repository " + repo.Name + " still votes, until the volume that takes its place does"}, nil
	case repo.UUID != "" && !repo.Lost:
		return api.Reply{Refused: "repository " + repo.Name + " is formatted already (" + repo.UUID + "). To use another device in its place: clmgr add " +
			"repository, clmgr format repository, clmgr replace repository"}, nil
	}
	if owner := ownerOf(d, repo.Device, vo.Alive); owner != "" {
		return api.Reply{Refused: fmt.Sprintf("%s is the device of %s. Use another, after: clmgr delete repository %s", repo.Device, owner, repo.Name)}, nil
	}
	members := []repository.Member{}
	for _, name := range d.ServingNodes() {
		memberCert := vo.needs.Identity.MemberCert()
		if name != vo.Name() {
			var err error
			if memberCert, err = member.Ask[[]byte](ctx, vo.Member, name, rpcMemberCert, nil); err != nil {
				joined := "Start its daemon, or repair the network"
				if n := view.Node(name); n == nil || n.Incarnation == 0 {
					joined = "It has not joined the cluster yet: run clmgr join cluster there"
				}
				return api.Reply{Refused: fmt.Sprintf("node %s must be reachable when a repository is formatted. %s (%v)", name, joined, err)}, nil
			}
		}
		members = append(members, repository.Member{Name: name, MemberCert: memberCert})
		// On AIX only the node that has imported a volume group knows that the disk belongs to it.
		if name != vo.Name() {
			why, err := member.Ask[string](ctx, vo.Member, name, rpcDiskFits, repo.Device)
			if err != nil {
				why = fmt.Sprintf("it did not say whether it uses the disk, so nothing was changed. Repeat the command (%v)", err)
			}
			if why != "" {
				return api.Reply{Refused: "node " + name + ": " + why}, nil
			}
		}
	}
	led := vo.Term()
	if led == nil {
		return api.Reply{}, consensus.ErrNotLeader
	}
	if err := led.Confirm(ctx); err != nil { // a leader that was deposed without noticing must destroy nothing
		return api.Reply{}, fmt.Errorf("format the repository: this node could not confirm that it leads, so nothing was changed: %w", err)
	}
	o, err := vo.formatOptions(view, repo.Device, members)
	if err != nil {
		return api.Reply{}, err
	}
	o.Force = r.Overwrite
	created := false
	if r.Create > 0 {
		if created, err = repository.CreateFile(repo.Device, r.Create, o.Lab); err != nil {
			return api.Reply{Refused: fmt.Sprintf("node %s: %v", vo.Name(), err)}, nil
		}
	}
	uuid, err := vo.needs.Format(o)
	if err != nil && created { // the file system cannot hold a volume, or the cluster's state needs more space
		_ = os.Remove(repo.Device)
	}
	if errors.Is(err, repository.ErrInUse) {
		return api.Reply{Refused: err.Error()}, nil
	}
	if err != nil {
		return api.Reply{}, fmt.Errorf("node %s: %w", vo.Name(), err)
	}
	repo.UUID, repo.Lost = uuid.String(), false
	res, err := vo.Commit(ctx, &state.Command{ID: r.ID, By: who.Signature(), SetDefinition: &state.SetDefinition{Base: view.DefinitionVersion, Definition: d, Keep: true}})
	if err != nil {
		return api.Reply{}, err
	}
	reply := api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: vo.View().DefinitionVersion,
		Sentence: fmt.Sprintf("repository %s (%s) is formatted on node %s: %s", repo.Name, repo.Device, vo.Name(), repo.UUID)}
	if created {
		reply.Sentence += fmt.Sprintf("; created its file of %d MiB", r.Create>>20)
	}
	if used := d.Repository(); used.UUID != repo.UUID {
		reply.Sentence += fmt.Sprintf("; %s stays in use, and %s is a backup of it (to use it: clmgr replace repository %s)", used.Name, repo.Name, repo.Name)
	}
	if res.Refused == "" {
		vo.formatted = &lastFormat{r.ID, reply}
	}
	return reply, nil
}

func (vo *Volume) formatOptions(view *state.State, device string, members []repository.Member) (repository.FormatOptions, error) {
	encoded, err := view.Encode()
	return repository.FormatOptions{Path: device, Room: roomBase + roomFactor*int64(len(encoded)), Cluster: vo.needs.Identity.ClusterUUID, Node: vo.Name(),
		Members: members, Authority: vo.needs.Identity, Timings: repository.TimingsFor(vo.Params().HostTimeout),
		Lab: vo.needs.Node.Deadman.Backend == config.BackendLab, Conceal: true}, err
}

func repositoryOf(d *cluster.Definition, name string) *cluster.Repository {
	for i := range d.Repositories {
		if d.Repositories[i].Name == name {
			return &d.Repositories[i]
		}
	}
	return nil
}

// Replace puts another formatted volume to use by moving it to the front of the definition's list. The leader then
// gives it a vote, and removes the old volume's vote only after that (followRepository in package voters); until then
// both are voters' stores with a process each. This also works in a cluster that has lost its volume, as long as both
// nodes are up, because their two votes are enough for each step.
func (vo *Volume) Replace(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	view := vo.View()
	if view.Definition == nil {
		return api.Reply{}, api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	}
	d := view.Definition.Clone()
	used := d.Repository()
	if used == nil {
		return api.Reply{Refused: "no repository volume is in use. To use the first one: clmgr format repository"}, nil
	}
	fresh := repositoryOf(d, r.Repository)
	if spares := d.SpareRepositories(); r.Repository == "" && len(spares) > 0 {
		fresh = repositoryOf(d, spares[0].Name)
	}
	switch {
	case fresh == nil && r.Repository != "":
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no repository %q in the definition: clmgr add repository %s DEVICE=..., then clmgr format repository %s",
			r.Repository, r.Repository, r.Repository)
	case fresh == nil:
		return api.Reply{Refused: "there is no other formatted repository to take the place of " + used.Name +
			": clmgr add repository NAME DEVICE=..., then clmgr format repository NAME"}, nil
	case fresh.UUID == "":
		return api.Reply{Refused: "repository " + fresh.Name + " is not formatted: clmgr format repository " + fresh.Name + " (what is on its device is lost)"}, nil
	case fresh.UUID == used.UUID:
		return api.Reply{Already: true, Index: view.Index, DefinitionVersion: view.DefinitionVersion,
			Sentence: "repository " + used.Name + " is the one in use"}, nil
	}
	chosen := *fresh
	chosen.Lost = false // the operator says that it is back
	if why := vo.cannotReach(ctx, view, chosen); why != "" && !r.Force {
		return api.Reply{Refused: why}, nil
	}
	d.Repositories = slices.DeleteFunc(d.Repositories, func(o cluster.Repository) bool { return o.UUID == chosen.UUID })
	d.Repositories = append([]cluster.Repository{chosen}, d.Repositories...)
	res, err := vo.Commit(ctx, &state.Command{ID: r.ID, By: who.Signature(), SetDefinition: &state.SetDefinition{Base: view.DefinitionVersion, Definition: d, Keep: true}})
	if err != nil {
		return api.Reply{}, err
	}
	return api.Reply{Index: res.Index, Refused: res.Refused, DefinitionVersion: vo.View().DefinitionVersion,
		Sentence: fmt.Sprintf("repository %s (%s) takes the place of %s", chosen.Name, chosen.Device, used.Name)}, nil
}

// cannotReach asks each node that is up whether it can open the volume, and returns a sentence about the first that
// cannot.
func (vo *Volume) cannotReach(ctx context.Context, view *state.State, v cluster.Repository) string {
	look := volumeLook{Device: v.Device, UUID: v.UUID}
	for _, name := range view.Definition.ServingNodes() {
		if !view.Node(name).Alive() {
			continue
		}
		var err error
		if name == vo.Name() {
			_, err = vo.serveLook(ctx, name, look)
		} else {
			_, err = member.Ask[[]byte](ctx, vo.Member, name, rpcLook, look)
		}
		if err != nil {
			return fmt.Sprintf("node %s cannot use repository %s: %v. The present volume stays in use (-f replaces it anyway)", name, v.Name, err)
		}
	}
	return ""
}

// serveDiskFits returns why this node objects to a disk as the repository, or "" if it does not.
func (vo *Volume) serveDiskFits(ctx context.Context, _, device string) (string, error) {
	if d := vo.View().Definition; d != nil { // a name may lead to another disk here than on the leader
		if owner := ownerOf(d, device, vo.Alive); owner != "" {
			return fmt.Sprintf("%s is the device of %s. Use another device", device, owner), nil
		}
	}
	if err := repository.CheckDisk(ctx, device); err != nil {
		return err.Error(), nil
	}
	return "", nil
}

// A volumeLook asks whether a node can open a volume.
type volumeLook struct {
	Device string `json:"device"`
	UUID   string `json:"uuid"`
}

func (vo *Volume) serveLook(ctx context.Context, _ string, l volumeLook) ([]byte, error) {
	done := make(chan error, 1)
	go func() { // opening a file on an unreachable server can hang for ever
		done <- vo.openAndClose(l.Device, l.UUID)
	}()
	select {
	case err := <-done:
		return nil, err
	case <-ctx.Done():
		return nil, errors.New("the device does not answer")
	}
}

// openAndClose checks that this node can read the volume and is one of its members. It writes nothing.
func (vo *Volume) openAndClose(device, uuid string) error {
	vol, err := vo.needs.Open(repository.Options{Path: device, Cluster: vo.needs.Identity.ClusterUUID, Node: vo.Name(), Authority: vo.needs.Identity,
		Role: repository.RoleReader, Lab: vo.needs.Node.Deadman.Backend == config.BackendLab})
	if err != nil {
		return err
	}
	if got := vol.UUID().String(); got != uuid {
		err = fmt.Errorf("the volume %s has the id %s, the definition says %s", device, got, uuid)
	}
	return errors.Join(err, vol.Close())
}

// KeepIDs fills in the ids of the volumes that a new definition takes over, and which of them are lost. It refuses any
// other id: an id comes from formatting and is part of a voter's name, so an invented one would put to use a volume
// that was never formatted for this cluster.
func KeepIDs(old, d *cluster.Definition) error {
	for i := range d.Repositories {
		r := &d.Repositories[i]
		var was *cluster.Repository
		if old != nil {
			was = repositoryOf(old, r.Name)
		}
		r.Lost = was != nil && was.Lost && (r.UUID == was.UUID || r.UUID == "" && was.Device == r.Device)
		switch {
		case was != nil && r.UUID == "" && was.Device == r.Device:
			r.UUID = was.UUID
		case r.UUID != "" && (was == nil || was.UUID != r.UUID):
			return api.Errorf(api.CodeRefused, "repository %s: you cannot set its UUID %s, because clmgr format repository writes it. Leave uuid out", r.Name, r.UUID)
		}
	}
	return nil
}
