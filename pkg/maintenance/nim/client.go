package nim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Client finds a machine that NIM can install or initialise.
func (m *Machine) Client(ctx context.Context, name string) (*Object, error) {
	o, err := m.object(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case o == nil || o.Get("class") != ClassMachines:
		return nil, because(ErrNotFound, "NIM has no client called %s. clmgr query nim_client shows them, and clmgr add nim_client defines one", name)
	case !o.IsClient():
		return nil, bad("%s is a %s. Only standalone and diskless clients are supported", name, o.Get("type"))
	}
	return o, nil
}

// standalone finds a client that has its own disks.
func (m *Machine) standalone(ctx context.Context, name string) (*Object, error) {
	c, err := m.Client(ctx, name)
	if err == nil && c.Diskless() {
		err = bad("%s is diskless, and runs the software of its SPOT. On the NIM master, use clmgr install nim_client %[1]s SPOT=name ROOT=name PAGING=name", name)
	}
	return c, err
}

// idle refuses a client on which NIM is working.
func idle(c *Object) error {
	if c.Ready() {
		return nil
	}
	return fmt.Errorf("the state of %s is %q. Wait until that has ended, or end it with clmgr clear nim_client %[1]s", c.Name, c.Get("Cstate"))
}

// allocated returns the resources that a client has.
func (m *Machine) allocated(ctx context.Context, client string) ([]Object, error) {
	text, err := m.query(ctx, "lsnim", "-c", "resources", client)
	if err != nil {
		return nil, err
	}
	var has []Object
	for _, name := range firstWords(text) {
		r, err := m.Resource(ctx, name)
		if err != nil {
			return nil, err
		}
		has = append(has, *r)
	}
	return has, nil
}

// firstWords returns the names in a short listing of lsnim.
func firstWords(text string) (names []string) {
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 0 {
			names = append(names, f[0])
		}
	}
	return names
}

// Addresses returns the addresses of a client's host name, so that callers can identify the machine.
func (m *Machine) Addresses(ctx context.Context, c *Object) (string, error) {
	n := m.resolve(ctx, c.Host())
	return n.Address, n.Err
}

// AddClient defines a client. Its host name must resolve in both directions, because NIM exports to names.
func (m *Machine) AddClient(ctx context.Context, name, host, mac string) error {
	return m.addClient(ctx, TypeStandalone, "nimsh", name, host, mac)
}

// AddDiskless defines a diskless client, like AddClient.
func (m *Machine) AddDiskless(ctx context.Context, name, host, mac string) error {
	return m.addClient(ctx, TypeDiskless, "", name, host, mac)
}

func (m *Machine) addClient(ctx context.Context, kind, connect, name, host, mac string) error {
	if err := m.newName(ctx, name); err != nil {
		return err
	}
	f := &Facts{Names: map[string]Name{host: m.resolve(ctx, host)}}
	h := &found{check: &Checks[4]}
	if checkNames(f, h); len(h.list) > 0 {
		return bad("%s: %s. Correct /etc/hosts or the name server first", host, h.list[0].Saw)
	}
	mac = cmp.Or(mac, "0") // IBM: the address is needed only where a client is found by broadcast
	// IBM: defining clients; public notes use the same arguments (rbvppc).
	err := m.operate(ctx, append(append([]string{"-o", "define", "-t", kind}, words([]Attr{{"platform", "chrp"}, {"netboot_kernel", "64"},
		{"if1", "find_net " + host + " " + mac}, {"cable_type1", "N/A"}, {"connect", connect}})...), name)...)
	if err == nil {
		_, err = m.Client(ctx, name)
	}
	if err != nil {
		return errors.Join(err, m.takeBack(ctx, name, ""))
	}
	return nil
}

// DeleteClient removes a client's definition.
func (m *Machine) DeleteClient(ctx context.Context, name string) error {
	c, err := m.Client(ctx, name)
	if err == nil && c.Diskless() {
		err = m.uninitialised(ctx, name)
	}
	if err != nil {
		return err
	}
	return m.operate(ctx, "-o", "remove", name)
}

// An Installation describes what to install on a client: an image, or a new system from an lpp_source.
type Installation struct {
	Client        string
	Image, Source string   // set one of the two
	SPOT          string   // if empty, a suitable one is chosen
	Configuration []Attr   // further resources by type: bosinst_data, resolv_conf, script, ...
	Disk          string   // restore the image to this disk of the running client instead
	Shares        bool     // the client shares disks, so the installer must be told which is its own
	Foreign       []string // PVIDs of the disks that are not its own
}

// Install prepares a network installation, and returns the SPOT that it uses. The client installs itself when it next
// boots from the network. Install does not reboot it, although nim would by default reboot a running machine at once
// (IBM: the boot_client attribute).
func (m *Machine) Install(ctx context.Context, i Installation) (spot string, err error) {
	args, spot, err := m.installation(ctx, &i)
	if err != nil {
		return "", err
	}
	if err := m.operate(ctx, append(args, i.Client)...); err != nil {
		return "", m.release(ctx, i.Client, i.Disk == "", err)
	}
	if i.Disk != "" {
		return "", m.await(ctx, i.Client)
	}
	c, err := m.Client(ctx, i.Client)
	if err == nil && c.Ready() { // a prepared client would show that the installation is enabled (powercampus)
		err = fmt.Errorf("nim reported success, but no installation is prepared for %s. Read /var/adm/ras/nim.log", i.Client)
	}
	if err != nil {
		return "", m.release(ctx, i.Client, true, err)
	}
	return spot, nil
}

// installation checks everything and builds the command.
func (m *Machine) installation(ctx context.Context, i *Installation) (args []string, spot string, err error) {
	c, err := m.standalone(ctx, i.Client)
	if err == nil {
		err = idle(c)
	}
	if err != nil {
		return nil, "", err
	}
	from, kind := i.Image, TypeImage
	if i.Source != "" {
		from, kind = i.Source, TypeSource
	}
	source, err := m.usableResource(ctx, from, kind)
	if err == nil && kind == TypeSource && source.Get("simages") != "yes" {
		err = bad("the lpp_source %s does not have all images that an installation needs (simages=yes)", from)
	}
	if err != nil {
		return nil, "", err
	}
	var answers *Object
	for _, a := range i.Configuration {
		r, err := m.usableResource(ctx, a.Value, a.Name)
		if err != nil {
			return nil, "", err
		}
		if a.Name == "bosinst_data" {
			answers = r
		}
	}
	if i.Shares && i.Disk == "" {
		if err := safeAnswers(answers, i.Foreign); err != nil {
			return nil, "", err
		}
	}
	if i.Disk != "" { // IBM: alt_disk_install. The boot list stays as it is
		attrs := append([]Attr{{"source", TypeImage}, {TypeImage, i.Image}, {"disk", i.Disk}, {"set_bootlist", "no"}, {"boot_client", "no"}}, i.Configuration...)
		return append([]string{"-o", "alt_disk_install"}, words(attrs)...), "", nil
	}
	level := source.Level()
	if kind == TypeSource {
		if level, err = m.sourceLevel(ctx, from); err != nil {
			return nil, "", err
		}
	}
	s, err := m.chooseSPOT(ctx, i.SPOT, level, from)
	if err != nil {
		return nil, "", err
	}
	// IBM: bos_inst. Without accept_licenses it waits at a question on the console.
	attrs := []Attr{{"source", TypeImage}, {TypeImage, i.Image}}
	if kind == TypeSource {
		attrs = []Attr{{"source", "rte"}, {TypeSource, i.Source}}
	}
	attrs = append(append(attrs, Attr{"spot", s.Name}, Attr{"accept_licenses", "yes"}, Attr{"boot_client", "no"}), i.Configuration...)
	return append([]string{"-o", "bos_inst"}, words(attrs)...), s.Name, nil
}

// chooseSPOT returns the named SPOT, or else the oldest one that is new enough, because that is closest to the level
// being installed.
func (m *Machine) chooseSPOT(ctx context.Context, name string, level Level, from string) (*Object, error) {
	if name != "" {
		s, err := m.usableResource(ctx, name, TypeSPOT)
		if err == nil && level.Newer(s.Level()) {
			err = bad("%s has level %s, but the SPOT %s has only %s. The installation would fail after the disk was overwritten", from, level, name, s.Level())
		}
		return s, err
	}
	all, err := m.Objects(ctx)
	if err != nil {
		return nil, err
	}
	var best *Object
	for i := range all {
		if s := &all[i]; s.Get("type") == TypeSPOT && s.Ready() && s.Level().Known() && !level.Newer(s.Level()) && (best == nil || best.Level().Newer(s.Level())) {
			best = s
		}
	}
	if best == nil {
		return nil, fmt.Errorf("there is no SPOT of level %s or later for %s. Make one: clmgr add nim_resource NAME FROM=/path/to/AIX.iso", level, from)
	}
	return best, nil
}

// sourceLevel returns the level of the base system in an lpp_source.
func (m *Machine) sourceLevel(ctx context.Context, name string) (Level, error) {
	text, err := m.query(ctx, "nim", "-o", "showres", "-a", "installp_flags=L", name) // a colon-separated list (ansible-power-aix)
	if err != nil {
		return Level{}, err
	}
	return baseLevel(text), nil
}

// An Update describes what to install on a running client.
type Update struct {
	Client, Source, Filesets string
	Disk                     string // a copy of the system on this disk is updated instead
}

// Update updates a client, or a copy of its system on another disk, and waits for it to finish.
func (m *Machine) Update(ctx context.Context, u Update) error {
	c, err := m.standalone(ctx, u.Client)
	if err == nil {
		err = idle(c)
	}
	if err != nil {
		return err
	}
	if _, err := m.usableResource(ctx, u.Source, TypeSource); err != nil {
		return err
	}
	args := append([]string{"-o", "cust"}, words(append(fixes(u.Source, u.Filesets), licences))...)
	if u.Disk != "" {
		args = append([]string{"-o", "alt_disk_install"}, words(append([]Attr{{"source", "rootvg"}, {"disk", u.Disk}, {"set_bootlist", "no"}, {"boot_client", "no"}, licencesOnCopy},
			fixes(u.Source, u.Filesets)...))...)
	}
	if err := m.operate(ctx, append(args, u.Client)...); err != nil {
		return m.release(ctx, u.Client, false, err)
	}
	return m.await(ctx, u.Client)
}

// await waits until NIM has finished an operation on a client, and reports the outcome. It does not abort an operation
// that takes too long, because the client may be halfway through.
func (m *Machine) await(ctx context.Context, client string) error {
	said := ""
	for {
		c, err := m.Client(ctx, client)
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%s is not ready yet. NIM goes on with it: clmgr query nim_client %s shows how far it is. If nothing runs there any more, end it with clmgr clear nim_client %s",
				client, client, client)
		case err != nil:
			return err
		case c.Ready() && c.Get("Cstate_result") == "failure":
			return fmt.Errorf("the operation on %s has failed: %s. Read /var/adm/ras/nim.log on the master, and nimsh.log on the client", client, firstOf(c.Get("err_info"), c.Get("info"), "NIM does not say why"))
		case c.Ready() && c.Get("Cstate_result") == "reset":
			return fmt.Errorf("the operation on %s was reset before its end. Check the machine, then try again", client)
		case c.Ready():
			return nil
		}
		if now := firstOf(c.Get("info"), c.Get("Cstate")); now != said {
			said = now
			m.o.Tell(client + ": " + now)
		}
		_ = sleep.For(ctx, m.o.Pace) // the next command reports a cancellation
	}
}

func firstOf(list ...string) string {
	return list[slices.IndexFunc(list, func(s string) bool { return s != "" })]
}

// release frees a client after a failure, so that nothing stays prepared for it. It does not touch a client that
// another operation holds, nor anything that may still be running there unless the operation has not started.
func (m *Machine) release(ctx context.Context, client string, unstarted bool, cause error) error {
	if t, ok := errors.AsType[*Trouble](cause); ok && t.busy() {
		return cause
	}
	end, cancel := cleanup(ctx)
	defer cancel()
	c, err := m.Client(end, client)
	switch {
	case err != nil:
	case c.Ready():
		err = m.operate(end, "-o", "deallocate", "-a", "subclass=all", client)
	case unstarted:
		err = m.Reset(end, client)
	default:
		err = fmt.Errorf("its state is %q", c.Get("Cstate"))
	}
	if err != nil {
		return errors.Join(cause, fmt.Errorf("%s is not free. When nothing runs there any more, run clmgr clear nim_client %s: %w", client, client, err))
	}
	return cause
}

// Reset ends the operation that NIM believes is running on a client. It also frees the client's resources, which a
// reset alone does not do (IBM: reset). A diskless client would lose its files, so it needs Uninitialise.
func (m *Machine) Reset(ctx context.Context, client string) error {
	if _, err := m.standalone(ctx, client); err != nil {
		return err
	}
	return m.deallocate(ctx, client)
}

func (m *Machine) deallocate(ctx context.Context, client string) error {
	if err := m.operate(ctx, "-F", "-o", "reset", client); err != nil {
		return err
	}
	if err := m.operate(ctx, "-F", "-o", "deallocate", "-a", "subclass=all", client); err != nil {
		return err
	}
	left, err := m.allocated(ctx, client)
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("nim reported success, but %s still has %s. Read /var/adm/ras/nim.log", client, left[0].Name)
	}
	return err
}
