package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/fdstore"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/keeper"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/fencing/watchdog"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/buildinfo"
)

const (
	holderRetry    = time.Second           // interval between attempts to find a lost holder
	holderPatience = 20 * time.Millisecond // timeout of one such attempt
	resetRetry     = 100                   // milliseconds
	framesPerTurn  = 64
)

// daemon is the running process. Its loop allocates nothing except where an agent or a holder connects.
type daemon struct {
	o    options
	k    *keeper.Keeper
	a    *acquired
	dev  watchdog.Device
	kill *killTimer
	wait *waiter

	listen  int
	agent   int // -1 for none
	conn    uint64
	in      [wire.Size]byte
	have    int
	out     [4 * wire.Size]byte // frames are sent together because each write wakes the agent
	msg     wire.Message
	nonce   lease.Nonce
	wakeAt  lease.Instant
	retryAt lease.Instant   // when to look for a lost holder; 0 if it is not lost
	later   *watchdog.Later // the device while it awaits its first pet; nil once open
	stored  chan error      // systemd's answer about a device that was opened late
	record  *record
	word    lastWord
}

// serve runs the deadman: it acquires the device, reports readiness and enters the loop.
func serve(o options, warnings []wire.Warning) error {
	lock, err := lockSocket(o.socket)
	if errors.Is(err, errKept) {
		fmt.Fprintln(os.Stderr, "cldeadman:", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer unix.Close(lock)
	watchdog.Measured(o.fires)
	a, err := acquire(o)
	if err != nil {
		return err
	}
	d := &daemon{o: o, a: a, dev: a.device, agent: -1, word: startScribe(o)}
	d.later, _ = a.device.(*watchdog.Later)
	inForce, err := d.firstTimeout()
	if err != nil {
		return err
	}
	if d.kill, err = newKillTimer(); err != nil {
		warnings = append(warnings, trouble(wire.NoKillTimer, err))
	}
	if d.wait, err = newWaiter(); err != nil {
		return err
	}
	if d.listen, err = listen(o.socket); err != nil {
		return err
	}
	facts := a.device.Facts()
	warnings = slices.Concat(facts.Warnings, warnings) // first, because the proof needs them and a frame holds only a few
	if facts.Watches && !a.held && d.later == nil {
		warnings = append(warnings, trouble(wire.NotHeldTwice, a.heldError))
	}
	warnings = append(warnings, rehearse()...)
	options := keeper.Options{
		Class: facts.Class, TakenOver: a.takenOver, Watchdog: inForce, Held: a.held || d.later != nil && a.canHold(), NoWayOut: facts.NoWayOut, Fired: facts.Fired,
		Unopened: d.later != nil, Pid: os.Getpid(), Warnings: warnings,
	}
	if a.former != nil {
		options.Left = &a.former.left
	}
	d.k = keeper.New(options, now())
	if id := bootID(); id != "" {
		if d.record, err = newRecord(o.record(), id, o.label()); err != nil {
			return err
		}
		d.record.write(d.k.Left(), d.k.State())
	}
	announce(facts, d.k.State())
	if a.systemd != nil {
		_ = a.systemd.Ready() // the service manager then reports the start as failed
	}
	return d.loop()
}

// announce logs once, before the loop starts, which watchdog backs this deadman. The loop itself writes nothing that
// could block.
func announce(f watchdog.Facts, s wire.State) {
	how := "opened"
	if s.TakenOver {
		how = "taken over, so armed"
	}
	fmt.Fprintf(os.Stderr, "cldeadman %s: %s %s, class %s, timeout %v, held by a second process: %t\n",
		buildinfo.Version(version), f.Name, how, f.Class, s.Watchdog, s.Held)
	for _, w := range s.Warnings {
		if text := w.Text(); text != "" {
			fmt.Fprintln(os.Stderr, "cldeadman: warning:", text)
		}
	}
}

// firstTimeout sets the timeout of a newly opened device. For a device that was taken over it only reads the timeout,
// because setting it counts as a pet.
func (d *daemon) firstTimeout() (time.Duration, error) {
	var t time.Duration
	var err error
	if d.o.timeout > 0 && !d.a.takenOver {
		t, err = d.dev.SetTimeout(d.o.timeout)
	} else {
		t, err = d.dev.Timeout()
	}
	if err != nil {
		return 0, fmt.Errorf("read the timeout of the watchdog %s: %w", d.dev.Facts().Name, err)
	}
	return t, nil
}

// errKept means that systemd has taken back a deadman that refused to stop.
var errKept = errors.New("the running deadman was kept, because groups may run here. To replace it: systemctl kill --signal=KILL holdfast-deadman")

// keepPredecessor gives the service back to the deadman that has the lock. Without that, each start of the unit would
// wait in vain, and so hold up a restart of the daemon until the lease has ended. The device is not touched.
func keepPredecessor(lock int) bool {
	owner := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(uintptr(lock), unix.F_GETLK, &owner) == nil && owner.Type != unix.F_UNLCK &&
		fdstore.HandBack(int(owner.Pid), errKept.Error()) == nil
}

// lockSocket makes sure that this is the only deadman of the socket. The lock ends with the process.
func lockSocket(socket string) (int, error) {
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil {
		return -1, fmt.Errorf("create the directory of the deadman's socket: %w", err)
	}
	fd, err := unix.Open(socket+".lock", unix.O_RDWR|unix.O_CREAT|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return -1, fmt.Errorf("open the deadman's lock %s.lock: %w", socket, err)
	}
	how := unix.Flock_t{Type: unix.F_WRLCK, Whence: 0}
	for until := time.Now().Add(predecessorEnd); ; {
		err := unix.FcntlFlock(uintptr(fd), unix.F_SETLK, &how)
		if err == nil {
			return fd, nil
		}
		if keepPredecessor(fd) {
			unix.Close(fd)
			return -1, errKept
		}
		if time.Now().After(until) {
			unix.Close(fd)
			return -1, fmt.Errorf("another deadman uses %s: %w", socket, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// listen creates the agent's socket with mode 0600.
func listen(path string) (int, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return -1, fmt.Errorf("create the deadman's socket: %w", err)
	}
	unix.CloseOnExec(fd)
	_ = os.Remove(path) // left by a predecessor, which the lock proves is gone
	old := unix.Umask(0o177)
	err = unix.Bind(fd, &unix.SockaddrUnix{Name: path})
	unix.Umask(old)
	if err != nil {
		return -1, fmt.Errorf("bind the deadman's socket %s: %w", path, err)
	}
	if err := unix.Listen(fd, 4); err != nil {
		return -1, fmt.Errorf("listen on the deadman's socket %s: %w", path, err)
	}
	return fd, unix.SetNonblock(fd, true)
}

// loop runs until a clean stop.
func (d *daemon) loop() error {
	for {
		d.settle()
		d.lookForHolder()
		e := d.wait.wait(d.nextWake(), d.listen, d.agent, d.holderFD())
		if e.stop {
			if stopped, err := d.stop(); stopped {
				return err
			}
		}
		if e.holder {
			d.holderLost()
		}
		if e.listen {
			d.accept()
		}
		if e.agent {
			d.read()
		}
	}
}

// settle performs all actions that the keeper currently requests, and sends its messages.
func (d *daemon) settle() {
	for {
		a := d.k.Next(now())
		switch a.Op {
		case keeper.Wait:
			d.flush()
			d.wakeAt = d.word.follow(d.k.Left(), d.agent >= 0, a.At)
			return
		case keeper.Ask:
			random(&d.nonce)
			d.k.Asked(now().Boot, d.nonce)
		case keeper.Pet:
			d.pet(a)
		case keeper.SetTimeout:
			t, err := d.dev.SetTimeout(a.Timeout)
			if err != nil {
				t = 0
			}
			d.k.TimeoutSet(now(), t)
		case keeper.Reset:
			d.reset()
		}
	}
}

// pet runs the pet sequence. The timer that kills this process is armed before the pet starts, so that a process
// stopped anywhere in the sequence dies before it can pet late.
func (d *daemon) pet(a keeper.Action) {
	interrupt("before timer")
	if a.Kill != 0 {
		d.kill.arm(a.Kill)
	}
	if !d.k.MayPet(now()) {
		return
	}
	interrupt("before pet")
	var inForce time.Duration
	var err error
	if a.Timeout != 0 {
		if inForce, err = d.dev.SetTimeout(a.Timeout); err != nil {
			inForce = 0
		}
	}
	petted := a.PetsWith(inForce) && d.dev.Pet() == nil
	interrupt("after pet")
	if a.Kill != 0 {
		d.kill.disarm()
	}
	d.k.Petted(now(), petted, inForce)
	if d.later != nil && d.later.Opened() {
		d.openedLate()
	}
}

// openedLate looks for a second holder for a device that was opened by its first pet. The agent has been told that
// there is one, because it could not revoke anything it commits in the meantime before the next arming.
func (d *daemon) openedLate() {
	d.later = nil
	at := now().Boot
	switch {
	case d.a.process != nil: // it holds nothing yet: ask again, with a shorter timeout than at startup
		d.a.process.Close()
		d.a.process, d.retryAt = nil, at
		d.lookForHolder()
		d.k.SetHeld(at, d.a.held)
	case d.a.canHold():
		d.stored, d.retryAt = make(chan error, 1), now().Boot.Add(holderRetry)
		c := fdstore.Copy{Device: d.dev.Descriptor(), PidFD: d.a.pidfd, Label: d.o.label()}
		go func() { d.stored <- d.a.systemd.Hold(c) }() // waits for systemd's answer, which the loop must not do
	}
}

// lookForStore collects systemd's answer if it has arrived.
func (d *daemon) lookForStore(at lease.Instant) {
	select {
	case err := <-d.stored:
		d.stored, d.retryAt = nil, 0
		d.a.held = err == nil
		d.k.SetHeld(at, d.a.held)
		d.settle()
	default:
		d.retryAt = at.Add(holderRetry)
	}
}

// reset resets the node and never returns. If every method fails, the device, which is no longer petted, is the
// backstop.
func (d *daemon) reset() {
	d.kill.disarm()
	d.flush()
	for {
		d.dev.Reset()
		pause(resetRetry)
	}
}

// flush sends pending frames to the agent. An agent that has let the socket's buffer fill up is dropped.
func (d *daemon) flush() {
	d.record.note(d.k) // before anyone is notified
	used := 0
	for d.k.Out(&d.msg) {
		wire.Encode(&d.msg, (*[wire.Size]byte)(d.out[used:]))
		if used += wire.Size; used == len(d.out) {
			d.write(used)
			used = 0
		}
	}
	d.write(used)
}

// write sends the agent the first n bytes of out.
func (d *daemon) write(n int) {
	if d.agent < 0 || n == 0 {
		return
	}
	if sent, err := unix.Write(d.agent, d.out[:n]); err != nil || sent != n {
		d.hangUp()
	}
}

func (d *daemon) hangUp() {
	if d.agent >= 0 {
		unix.Close(d.agent)
		d.agent = -1
		d.k.Disconnected(d.conn)
	}
}

// accept accepts a new agent and drops the previous one.
func (d *daemon) accept() {
	fd, err := acceptPeer(d.listen)
	if err != nil {
		return
	}
	d.hangUp()
	d.agent, d.have = fd, 0
	d.conn++
	d.k.Connected(d.conn)
}

// read processes the agent's input frame by frame, performing the keeper's actions between frames.
func (d *daemon) read() {
	for range framesPerTurn {
		n, err := unix.Read(d.agent, d.in[d.have:])
		if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR) {
			return
		}
		if n <= 0 || err != nil {
			d.hangUp()
			return
		}
		if d.have += n; d.have < wire.Size {
			continue
		}
		d.have = 0
		if wire.Decode(&d.in, &d.msg) != nil {
			d.hangUp()
			return
		}
		d.k.Receive(now(), d.conn, &d.msg)
		d.settle()
		if d.agent < 0 {
			return
		}
	}
}

// nextWake returns when the keeper or the search for a holder next needs to run, or 0 for never.
func (d *daemon) nextWake() lease.Instant {
	if d.retryAt != 0 && (d.wakeAt == 0 || d.retryAt < d.wakeAt) {
		return d.retryAt
	}
	return d.wakeAt
}

func (d *daemon) holderFD() int {
	if d.a.process == nil || !d.a.held {
		return -1
	}
	return d.a.process.Descriptor()
}

// holderLost records that the holder process has exited. This process neither opens nor starts anything to replace it;
// that is the supervisor's job.
func (d *daemon) holderLost() {
	d.a.process.Close()
	d.a.process, d.a.held = nil, false
	at := now().Boot
	d.retryAt = at.Add(holderRetry)
	d.k.SetHeld(at, false)
}

// lookForHolder tries to find a new holder process from time to time after the old one was lost.
func (d *daemon) lookForHolder() {
	at := now().Boot
	if d.retryAt == 0 || at < d.retryAt {
		return
	}
	if d.stored != nil {
		d.lookForStore(at)
		return
	}
	d.retryAt = at.Add(holderRetry)
	p, left, err := fdstore.Connect(d.o.holder, holderPatience)
	if err != nil {
		return
	}
	if left != nil { // belongs to another deadman's device: not for us
		unix.Close(left.Device)
		unix.Close(left.PidFD)
		p.Close()
		return
	}
	if p.Hold(fdstore.Copy{Device: d.dev.Descriptor(), PidFD: d.a.pidfd, Label: d.o.label()}) != nil {
		p.Close()
		return
	}
	d.a.process, d.a.held, d.retryAt = p, true, 0
	d.k.SetHeld(at, true)
	d.settle()
}

// stop performs a clean stop, which is allowed only when disarmed. Closing with the magic character stops the watchdog
// only after the second holder has released its copy.
func (d *daemon) stop() (stopped bool, err error) {
	if !d.k.MayStop(now().Boot) {
		go fmt.Fprintln(os.Stderr, "cldeadman: not stopped because groups are running on this node, or may be. To replace the program: "+
			"systemctl start holdfast-deadman && systemctl kill --signal=KILL holdfast-deadman "+ // a stopped unit gets no next one
			"(the next one takes over). To stop it: clmgr offline node NAME MANAGE=move first") // not in the loop: it may block
		return false, nil
	}
	if err := d.a.release(d.o); err != nil {
		return false, nil
	}
	if d.dev.Facts().NoWayOut {
		leaveToRest(d.o, d.dev)
	} else if err := d.dev.Stop(); err != nil {
		return true, err
	} else {
		d.record.end()
	}
	_ = os.Remove(d.o.socket)
	return true, nil
}
