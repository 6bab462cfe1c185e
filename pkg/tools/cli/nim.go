package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// Unlike all others, these commands act on the machine on which clmgr runs, or through an outpost, because a NIM master
// is seldom a cluster member. They ask the cluster only whether a client holds groups.

var (
	endAttr    = grammar.Argument{"TIMEOUT", "SECONDS", "how long to wait for the end (default: as long as it takes)"}
	memberAttr = grammar.Argument{"MEMBER", "yes|no", "no: the machine belongs to no cluster, so do not ask a cluster about its groups (default yes)"}
	nodeAttr   = grammar.Argument{"NODE", "node", "which node of the cluster the machine is, if clmgr does not recognise it by its name or address"}
)

// nimCommands are the commands for the resources and clients of a NIM master.
func nimCommands() commands {
	on := ". Run it on the NIM master, or on a peer of its outpost"
	anywhere := "Run it on the NIM master, a peer of its outpost, or a NIM client"
	one, list := grammar.NamesOne, grammar.NamesList
	return commands{
		"verify": {
			{Class: "nim", Names: grammar.NamesNone, Run: verifyNIM, Attrs: []grammar.Argument{grammar.TimeoutAttr,
				{"CLIENT", "name", "on the master: check only this client, and let NIM find out whether it runs"}},
				Doc: "check whether AIX machines can be installed over the network: daemons, ports, names, levels, free room, a real read by TFTP. It also lists what it cannot check. " +
					anywhere + ". The exit status is 1 if there is an error"},
		},
		"query": {
			{Class: "nim_resource", Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: queryNIM,
				Doc: "the resources of a NIM master: images, SPOTs, installation sources. " +
					"With -v or -a, all their attributes. " + anywhere},
			{Class: "nim_client", Usage: "[NAME[,NAME]]", Names: grammar.NamesListOpt, Run: queryNIM,
				Doc: "the machines that a NIM master can install, and what is done on them now. " +
					"With -v or -a, all their attributes. " + anywhere},
		},
		"add": {
			{Class: "nim_resource", Usage: "NAME FROM=AIX.iso | NAME TYPE=type LOCATION=path [SOURCE=source]", Names: one, Run: addNIMResource,
				Doc: "define a resource. FROM= makes an lpp_source and a SPOT (NAME_spot) of installation media, after checking their level and the free room. If a step fails, nothing is left" + on,
				Attrs: []grammar.Argument{{"FROM", "path[,path]", "ISO files of AIX, the first volume first"},
					{"TYPE", "lpp_source|spot|" + strings.Join(slices.Concat(nim.FileTypes, nim.DisklessTypes), "|"), "the type of a resource that is made of something else. Those from root on are directories for diskless clients"},
					{"LOCATION", "path", "the file or directory (for diskless clients, by default " + nim.DefaultDir + "/TYPE/NAME). With FROM= or TYPE=spot, the directory below which new ones are made (default " + nim.DefaultDir + ")"},
					{"SOURCE", "path|name", "for an lpp_source: a directory or ISO file whose images are copied to LOCATION. For a SPOT: an lpp_source or mksysb. For a shared_root: a SPOT"},
					{"COMMENTS", "text", "a remark, which NIM shows"}, endAttr}},
			{Class: "nim_client", Usage: "NAME [HOST=name] [MAC=address] [TYPE=diskless]", Names: one, Run: addNIMClient,
				Doc: "define a machine that NIM can install. Its host name must resolve in both directions" + on,
				Attrs: []grammar.Argument{{"HOST", "name", "its host name (default: NAME)"}, {"MAC", "address", "of its network adapter, for example 0A1B2C3D4E5F; only needed if it boots by broadcast"},
					{"TYPE", "standalone|diskless", "diskless: it mounts all its file systems from the master (default standalone)"}, endAttr}},
		},
		"modify": {
			{Class: "nim_resource", Usage: "NAME SOURCE=directory | LPP_SOURCE=name [FILESETS=name,...] | COMMENTS=text", Names: one, Run: modifyNIMResource,
				Doc: "add installation images to an lpp_source, or install updates in a SPOT. Refused while a client uses the resource" + on,
				Attrs: []grammar.Argument{{"SOURCE", "directory", "for an lpp_source: add the installation images in this directory or ISO file"},
					{"LPP_SOURCE", "name", "for a SPOT: install the updates of this lpp_source"}, {"FILESETS", "name,...", "only these filesets or interim fixes"},
					{"COMMENTS", "text", "a remark, which NIM shows"}, endAttr}},
		},
		"delete": {
			{Class: "nim_resource", Usage: "NAME[,NAME] [FILES=yes]", Names: list, Run: deleteNIMResources,
				Doc:   "delete resources (asks, or needs -f). Refused while a client uses them, and for the last SPOT that can restore an image" + on,
				Attrs: []grammar.Argument{{"FILES", "yes|no", "also delete the images on the disk (default no; the files of a SPOT always go)"}, endAttr}},
			{Class: "nim_client", Usage: "NAME[,NAME]", Names: list, Run: deleteNIMClients, Attrs: []grammar.Argument{endAttr},
				Doc: "remove machines from NIM (asks, or needs -f). The machines themselves keep running" + on},
		},
		"clear": {
			{Class: "nim_client", Usage: "NAME", Names: one, Run: clearNIMClient, Attrs: []grammar.Argument{nodeAttr, memberAttr, endAttr},
				Doc: "end what NIM believes to run on a machine, and free its resources. Also takes back a prepared installation. " +
					"For a diskless client, this deletes its root and its other directories (asks, or needs --yes). Refused if the machine holds resource groups" + on},
		},
		"update": {
			{Class: "nim_client", Usage: "NAME LPP_SOURCE=name [FILESETS=name,...] [DISK=hdiskN]", Names: one, Run: updateNIMClient,
				Doc: "install updates on a machine, and wait for the end. With DISK=, update a copy of its system on a free disk. Refused if the machine holds resource groups" + on,
				Attrs: []grammar.Argument{{"LPP_SOURCE", "name", "the lpp_source with the updates"}, {"FILESETS", "name,...", "only these filesets (default: all updates)"},
					{"DISK", "hdiskN", "copy the system to this free disk and update the copy. The boot list stays as it is"}, nodeAttr, memberAttr, endAttr}},
		},
		"install": {
			{Class: "nim_client", Usage: "NAME IMAGE=mksysb | LPP_SOURCE=name [SPOT=name] [BOSINST_DATA=name] ... | NAME SPOT=name ROOT=name PAGING=name ...", Names: one, Run: installNIMClient,
				Doc: "prepare the installation of a machine. It begins when the machine next boots from the network, and overwrites its system disk. Refused if the machine holds resource groups, " +
					"or if the SPOT is older than the image (asks, or needs -f)" + on + ". With ROOT=, initialise a diskless client, on the master only",
				Attrs: append([]grammar.Argument{{"IMAGE", "name", "restore this mksysb"}, {"LPP_SOURCE", "name", "install a new system from this lpp_source"},
					{"SPOT", "name", "boot with this SPOT (default: the oldest that is new enough)"},
					{"BOSINST_DATA", "name", "the answers for the installer. A node of the cluster needs it, and it must name the disk by PVID or SAN_DISKID"}, {"RESOLV_CONF", "name", "the name servers"},
					{"SCRIPT", "name", "a script that runs after the installation"}, {"FB_SCRIPT", "name", "a script that runs at the first boot"},
					{"DISK", "hdiskN", "restore the image to this free disk of the running machine instead. The boot list stays as it is"}, nodeAttr, memberAttr, endAttr}, disklessAttrs...)},
		},
	}
}

// nimOptions are changed by tests, which have an emulated master.
var nimOptions nim.Options

// withNIM calls f with this machine's NIM master. If master is set, a NIM client is not enough.
func withNIM(ctx context.Context, s *session.Session, t *grammar.Target, master bool,
	f func(ctx context.Context, m nim.Master) error) error {
	return withNIMOptions(ctx, s, t, func(ctx context.Context, o nim.Options) error {
		m, err := findMaster(o, master)
		if err != nil {
			return err
		}
		return f(ctx, m)
	})
}

// withNIMOptions lets f run commands on this machine and show progress, and gives its error an exit status.
func withNIMOptions(ctx context.Context, s *session.Session, t *grammar.Target,
	f func(context.Context, nim.Options) error) error {
	ctx, cancel := patient(ctx, s)
	defer cancel()
	p := s.Progress()
	defer p.End()
	o := nimOptions
	o.Tell = func(text string) { p.Show(console.Printable(text)) }
	if o.Runner == nil {
		dir, err := os.MkdirTemp("", "clmgr-")
		if err != nil {
			return exit.Fail(exit.Failed, "%s: %w", t.What(), err)
		}
		defer os.RemoveAll(dir)
		defer interrupt.BeforeExit(func() { _ = os.RemoveAll(dir) })()
		r, err := executor.NewRunner(executor.RunnerOptions{Dir: dir, BootID: "clmgr", CgroupRoot: "none"})
		if err != nil {
			return exit.Fail(exit.Failed, "%s: %w", t.What(), err)
		}
		defer r.Close()
		o.Runner = r
	}
	err := f(ctx, o)
	p.End()
	return nimError(t, err)
}

// nimError gives an error of NIM its exit status.
func nimError(t *grammar.Target, err error) error {
	status := exit.Failed
	switch {
	case err == nil || errors.Is(err, exit.ErrSilent) || exit.StatusOf(err) != exit.Failed:
		return err
	case errors.Is(err, nim.ErrNotFound):
		status = exit.NotFound
	case errors.Is(err, nim.ErrInput):
		status = exit.Incorrect
	case errors.Is(err, nim.ErrInUse):
		status = exit.Dependency
	}
	return exit.Fail(status, "%s: %w", t.WhatOf(""), err)
}

func verifyNIM(ctx context.Context, s *session.Session, t *grammar.Target) error {
	began, client := time.Now(), take(s, "CLIENT")
	return withNIM(ctx, s, t, client != "", func(ctx context.Context, m nim.Master) error {
		verify := m.Verify
		if client != "" {
			here, err := onMaster(t, m, "CLIENT=")
			if err != nil {
				return err
			}
			verify = func(ctx context.Context) (api.VerifyReport, error) { return here.VerifyClient(ctx, client) }
		}
		r, err := verify(ctx)
		if err != nil {
			return err
		}
		r.TookSeconds = time.Since(began).Seconds()
		return s.Verdict(r, session.Shown{All: true}) // include what could not be checked
	})
}

func queryNIM(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return withNIM(ctx, s, t, false, func(ctx context.Context, m nim.Master) error {
		all, err := m.Objects(ctx)
		if err != nil {
			return err
		}
		clients := t.Operation.Class == "nim_client"
		all = slices.DeleteFunc(all, func(o nim.Object) bool {
			return clients && !o.IsClient() || !clients && o.Get("class") != nim.ClassResources
		})
		var names []string
		for i := range all {
			names = append(names, all[i].Name)
		}
		for _, n := range t.Names {
			if !slices.Contains(names, n) {
				return exit.Fail(exit.NotFound, "there is no %s %q%s", t.Operation.Class, n, cluster.DidYouMean(n, names))
			}
		}
		if len(t.Names) > 0 {
			all = slices.DeleteFunc(all, func(o nim.Object) bool { return !slices.Contains(t.Names, o.Name) })
		}
		if s.Form != session.FormText || s.Verbose || len(s.Attrs) > 0 {
			return s.PrintChosen(t.Operation.Class, nimRecords(all))
		}
		rows := [][]string{{"NAME", "TYPE", "LEVEL", "STATE", "LOCATION"}}
		if clients {
			rows = [][]string{{"NAME", "HOST", "STATE", "LAST RESULT", "TYPE"}}
		}
		for i := range all {
			o := &all[i]
			if clients {
				rows = append(rows, []string{o.Name, o.Host(), cmp.Or(o.Get("info"), o.Get("Cstate")), cmp.Or(o.Get("Cstate_result"), "-"), o.Get("type")})
				continue
			}
			level := "-"
			if l := o.Level(); l.Known() {
				level = l.String()
			}
			rows = append(rows, []string{o.Name, o.Get("type"), level, cmp.Or(o.Get("Rstate"), "-"), cmp.Or(o.Get("location"), "-")})
		}
		_, err = fmt.Fprint(s.Out, console.Columns(rows, s.Wrap))
		return err
	})
}

// nimRecords returns records that all have the same attributes, so that they fit into one table.
func nimRecords(list []nim.Object) []session.Record {
	var attrs []string
	for _, o := range list {
		for _, a := range o.Attrs {
			if !slices.Contains(attrs, a.Name) {
				attrs = append(attrs, a.Name)
			}
		}
	}
	var out []session.Record
	for _, o := range list {
		r := session.Record{{"NAME", o.Name}}
		for _, a := range attrs {
			r = append(r, session.Pair{Name: strings.ToUpper(a), Value: o.Get(a)})
		}
		out = append(out, r)
	}
	return out
}

// take reads attributes that are text.
func take(s *session.Session, name string) string {
	v, _ := s.Take(name)
	return strings.TrimSpace(v)
}

func takeBool(s *session.Session, name string, value bool) (bool, error) {
	v, ok := s.Take(name)
	if !ok {
		return value, nil
	}
	b, err := cluster.ParseBool(v)
	if err != nil {
		return value, exit.Fail(exit.Incorrect, "%s=%s: use yes or no", name, v)
	}
	return b, nil
}

func done(s *session.Session, t *grammar.Target, format string, args ...any) error {
	return s.Say(session.Result{What: t.WhatOf(""), Result: "done", Sentence: fmt.Sprintf(format, args...), Changed: true})
}

func addNIMResource(ctx context.Context, s *session.Session, t *grammar.Target) error {
	from := take(s, "FROM")
	media, err := mediaOf(from)
	if err != nil {
		return err
	}
	r := nim.NewResource{Name: t.Name(), Type: strings.ToLower(take(s, "TYPE")), Location: take(s, "LOCATION"), Source: take(s, "SOURCE"), Comments: take(s, "COMMENTS")}
	switch {
	case from != "" && (r.Type != "" || r.Source != "" || r.Comments != ""):
		return exit.Fail(exit.Incorrect, "%s: FROM= makes an lpp_source and a SPOT; only LOCATION= can stand beside it", t.What())
	case from == "" && r.Type == "":
		return exit.Fail(exit.Missing, "%s needs FROM= (installation media) or TYPE= (anything else)", t.What())
	case r.Type == nim.TypeSPOT && r.Source == "":
		return exit.Fail(exit.Missing, "%s: a SPOT needs SOURCE=, an lpp_source or a mksysb", t.What())
	case r.Location == "" && slices.Contains(nim.DisklessTypes, r.Type):
		r.Location = nim.DefaultDir + "/" + r.Type + "/" + r.Name
	case from == "" && r.Location == "" && r.Type != nim.TypeSPOT:
		return exit.Fail(exit.Missing, "%s: TYPE=%s needs LOCATION=; usage: %s", t.What(), r.Type, t.Usage())
	case r.Location == "" && r.Type == nim.TypeSPOT:
		r.Location = nim.DefaultDir + "/spot"
	}
	return withNIM(ctx, s, t, true, func(ctx context.Context, m nim.Master) error {
		if from == "" {
			o, err := m.Define(ctx, r)
			if err != nil {
				return err
			}
			return done(s, t, "%s %s is ready for use", o.Get("type"), o.Name)
		}
		source, spot, err := m.Import(ctx, nim.Import{Name: r.Name, Images: media, Dir: r.Location})
		if err != nil {
			return err
		}
		return done(s, t, "lpp_source %s and SPOT %s of level %s are ready for use", source.Name, spot.Name, spot.Level())
	})
}

func modifyNIMResource(ctx context.Context, s *session.Session, t *grammar.Target) error {
	c := nim.Change{Add: take(s, "SOURCE"), From: take(s, "LPP_SOURCE"), Filesets: strings.Join(cluster.SplitList(take(s, "FILESETS")), " ")}
	if v, ok := s.Take("COMMENTS"); ok {
		c.Comments = &v
	}
	switch {
	case c.Add == "" && c.From == "" && c.Comments == nil:
		return exit.Fail(exit.Missing, "%s needs SOURCE= (for an lpp_source), LPP_SOURCE= (for a SPOT) or COMMENTS=", t.What())
	case c.Add != "" && c.From != "":
		return exit.Fail(exit.Incorrect, "%s: SOURCE= is for an lpp_source, and LPP_SOURCE= for a SPOT; give one of them", t.What())
	case c.Filesets != "" && c.From == "":
		return exit.Fail(exit.Missing, "%s: FILESETS= needs LPP_SOURCE=", t.What())
	}
	return withNIM(ctx, s, t, true, func(ctx context.Context, m nim.Master) error {
		if err := m.Modify(ctx, t.Name(), c); err != nil {
			return err
		}
		return done(s, t, "%s is changed and ready for use", t.Name())
	})
}

func deleteNIMResources(ctx context.Context, s *session.Session, t *grammar.Target) error {
	files, err := takeBool(s, "FILES", false)
	if err != nil {
		return err
	}
	return withNIM(ctx, s, t, true, func(ctx context.Context, m nim.Master) error {
		var list []*nim.Object
		what := ""
		for _, name := range t.Names {
			o, err := m.Deletable(ctx, name)
			if err != nil {
				return err
			}
			list = append(list, o)
			what += fmt.Sprintf("%s %s (%s)\n", o.Get("type"), o.Name, o.Get("location"))
		}
		if files {
			what += "Their files are deleted too."
		} else {
			what += "Their files stay, except those of a SPOT."
		}
		if slices.ContainsFunc(list, func(o *nim.Object) bool { return slices.Contains(nim.DisklessTypes, o.Get("type")) }) {
			what += " NIM may also delete a directory for diskless clients, with its files."
		}
		if err := s.Sure("These are deleted:\n"+what, t.What()); err != nil {
			return err
		}
		for _, o := range list {
			if err := m.Delete(ctx, o, files); err != nil {
				return err
			}
		}
		return done(s, t, "deleted: %s", strings.Join(t.Names, ", "))
	})
}

func addNIMClient(ctx context.Context, s *session.Session, t *grammar.Target) error {
	host, mac := cmp.Or(take(s, "HOST"), t.Name()), strings.ToUpper(strings.ReplaceAll(take(s, "MAC"), ":", ""))
	if len(mac) != 12 && mac != "" || strings.Trim(mac, "0123456789ABCDEF") != "" {
		return exit.Fail(exit.Incorrect, "%s: MAC= must have 12 hexadecimal digits, for example 0A1B2C3D4E5F", t.What())
	}
	if strings.ContainsAny(host, " \t'\"") || strings.HasPrefix(host, "-") {
		return exit.Fail(exit.Incorrect, "%s: HOST=%s is not a host name", t.What(), host)
	}
	kind := strings.ToLower(cmp.Or(take(s, "TYPE"), nim.TypeStandalone))
	if kind != nim.TypeStandalone && kind != nim.TypeDiskless {
		return exit.Fail(exit.Incorrect, "%s: TYPE=%s: use standalone or diskless", t.What(), kind)
	}
	return withNIM(ctx, s, t, true, func(ctx context.Context, m nim.Master) error {
		add, next := m.AddClient, "IMAGE=name"
		if kind == nim.TypeDiskless {
			here, err := onMaster(t, m, "diskless clients")
			if err != nil {
				return err
			}
			add, next = here.AddDiskless, "SPOT=name ROOT=name PAGING=name MEMBER=no"
		}
		if err := add(ctx, t.Name(), host, mac); err != nil {
			return err
		}
		return done(s, t, "%s is defined. To install it, run: clmgr install nim_client %[1]s %s", t.Name(), next)
	})
}

func deleteNIMClients(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return withNIM(ctx, s, t, true, func(ctx context.Context, m nim.Master) error {
		for _, name := range t.Names {
			if _, err := m.Client(ctx, name); err != nil {
				return err
			}
		}
		if err := s.Sure("NIM will no longer know "+strings.Join(t.Names, ", "), t.What()); err != nil {
			return err
		}
		for _, name := range t.Names {
			if err := m.DeleteClient(ctx, name); err != nil {
				return err
			}
		}
		return done(s, t, "deleted: %s", strings.Join(t.Names, ", "))
	})
}

func clearNIMClient(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return onNIMClient(ctx, s, t, false, func(ctx context.Context, m nim.Master, _ *api.Node) error {
		c, err := m.Client(ctx, t.Name())
		if err != nil {
			return err
		}
		if c.Diskless() {
			err = uninitialiseNIMClient(ctx, s, t, m)
		} else {
			err = m.Reset(ctx, c.Name)
		}
		if err != nil {
			return err
		}
		return done(s, t, "%s is ready for a NIM operation, and has no resources", t.Name())
	})
}

func updateNIMClient(ctx context.Context, s *session.Session, t *grammar.Target) error {
	u := nim.Update{Client: t.Name(), Source: take(s, "LPP_SOURCE"), Filesets: strings.Join(cluster.SplitList(take(s, "FILESETS")), " "), Disk: take(s, "DISK")}
	if u.Source == "" {
		return exit.Fail(exit.Missing, "%s needs LPP_SOURCE=; usage: %s", t.What(), t.Usage())
	}
	if err := goodDisk(t, u.Disk); err != nil {
		return err
	}
	return onNIMClient(ctx, s, t, u.Disk == "", func(ctx context.Context, m nim.Master, node *api.Node) error {
		if err := checkTargetDisk(ctx, s, t, node, u.Disk); err != nil {
			return err
		}
		if err := m.Update(ctx, u); err != nil {
			return err
		}
		if u.Disk != "" {
			return done(s, t, "%s has an updated copy of its system on %s. To use it, run there: bootlist -m normal %s, and reboot", t.Name(), u.Disk, u.Disk)
		}
		next := ""
		if node != nil {
			next = ", then run: clmgr start node " + node.Name
		}
		return done(s, t, "%s is updated. Reboot it if its kernel was updated%s", t.Name(), next)
	})
}

// checkTargetDisk keeps NIM away from the cluster's disks: to AIX, a repository disk looks free.
func checkTargetDisk(ctx context.Context, s *session.Session, t *grammar.Target, node *api.Node, disk string) error {
	if node == nil || disk == "" {
		return nil
	}
	return cspoc.CheckOwnDisk(ctx, s, t.What(), node.Name, disk)
}

func goodDisk(t *grammar.Target, disk string) error {
	if n, ok := strings.CutPrefix(disk, "hdisk"); disk != "" && (!ok || n == "" || strings.Trim(n, "0123456789") != "") {
		return exit.Fail(exit.Incorrect, "%s: DISK=%s must be one disk, for example hdisk1", t.What(), disk)
	}
	return nil
}

func installNIMClient(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if i := takeInitialisation(s); i != nil {
		return initialiseNIMClient(ctx, s, t, *i)
	}
	i := nim.Installation{Client: t.Name(), Image: take(s, "IMAGE"), Source: take(s, "LPP_SOURCE"), SPOT: take(s, "SPOT"), Disk: take(s, "DISK")}
	for _, kind := range []string{"bosinst_data", "resolv_conf", "script", "fb_script"} {
		if v := take(s, strings.ToUpper(kind)); v != "" {
			i.Configuration = append(i.Configuration, nim.Attr{Name: kind, Value: v})
		}
	}
	switch {
	case (i.Image == "") == (i.Source == ""):
		return exit.Fail(exit.Missing, "%s needs either IMAGE= (restore a mksysb) or LPP_SOURCE= (install a new system). A diskless client needs SPOT=, ROOT= and PAGING=", t.What())
	case i.Disk != "" && (i.Image == "" || i.SPOT != ""):
		return exit.Fail(exit.Incorrect, "%s: DISK= restores an IMAGE= to a disk of the running machine, without a SPOT", t.What())
	}
	if err := goodDisk(t, i.Disk); err != nil {
		return err
	}
	return onNIMClient(ctx, s, t, i.Disk == "", func(ctx context.Context, m nim.Master, node *api.Node) error {
		if err := checkTargetDisk(ctx, s, t, node, i.Disk); err != nil {
			return err
		}
		i.Shares = node != nil
		if i.Shares && i.Disk == "" {
			var err error
			if i.Foreign, err = cspoc.ForeignDisks(ctx, s, t.What(), node.Name); err != nil {
				return err
			}
		}
		if i.Disk == "" {
			if err := s.Sure("When "+t.Name()+" next boots from the network, the installation overwrites its system disk.", t.What()); err != nil {
				return err
			}
		}
		spot, err := m.Install(ctx, i)
		if err != nil {
			return err
		}
		if i.Disk != "" {
			return done(s, t, "%s has %s on %s. To use it, run there: bootlist -m normal %s, and reboot", t.Name(), i.Image, i.Disk, i.Disk)
		}
		return done(s, t, "%s can be installed, with the SPOT %s. Now boot it from the network, for example with lpar_netboot on the HMC. "+
			"clmgr query nim_client %s shows how far it is; clmgr clear nim_client %s takes it back", t.Name(), spot, t.Name(), t.Name())
	})
}

// onNIMClient works on a machine that holds no groups of the cluster; node is nil if it is not a node. With stopped, cluster services must be stopped there too, so that no group can come meanwhile.
func onNIMClient(ctx context.Context, s *session.Session, t *grammar.Target, stopped bool,
	f func(ctx context.Context, m nim.Master, node *api.Node) error) error {
	member, err := takeBool(s, "MEMBER", true)
	if err != nil {
		return err
	}
	name := take(s, "NODE")
	if name != "" && !member {
		return exit.Fail(exit.Incorrect, "%s: a machine with NODE= belongs to the cluster, so MEMBER=no is wrong", t.What())
	}
	return withNIM(ctx, s, t, true, func(ctx context.Context, m nim.Master) error {
		c, err := m.Client(ctx, t.Name())
		if err != nil {
			return err
		}
		var node *api.Node
		if member {
			if node, err = holdsNothing(ctx, s, t, m, c, name, stopped); err != nil {
				return err
			}
		}
		return f(ctx, m, node)
	})
}

func holdsNothing(ctx context.Context, s *session.Session, t *grammar.Target, m nim.Master, c *nim.Object,
	node string, stopped bool) (*api.Node, error) {
	s.Client = s.Client.Confirmed() // an old copy would not do
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("clmgr cannot find out whether %s holds resource groups: %w. On a NIM master outside the cluster, use an access file (--access). "+
			"If the machine belongs to no cluster, set MEMBER=no", c.Name, err)
	}
	n := st.Node(node)
	if node == "" {
		address, err := m.Addresses(ctx, c)
		if err != nil {
			return nil, err
		}
		n = nodeOfClient(st, c, address)
	}
	if n == nil { // -f does not help: a node may have another name and address in NIM
		return nil, exit.Fail(exit.NotFound, "%s: clmgr does not recognise %s as a node of the cluster %s, whose nodes are %s. If it is one of them, set NODE=. If it belongs to no cluster, set MEMBER=no",
			t.What(), cmp.Or(node, c.Name), st.Cluster.Name, strings.Join(goal.NodeNames(st), ", "))
	}
	var held []string
	for i := range st.Groups {
		if x := st.Groups[i].On(n.Name); x != nil && x.State != api.GroupOffline {
			held = append(held, st.Groups[i].Name+" is "+x.Text())
		}
	}
	if len(held) > 0 {
		return nil, exit.Fail(exit.Dependency, "%s: the node %s holds resource groups: %s. Move them away first: clmgr stop node %s MANAGE=move", t.What(), n.Name, strings.Join(held, ", "), n.Name)
	}
	if stopped && !n.Witness && n.State != api.NodeOffline && n.State != api.NodeDead {
		return nil, exit.Fail(exit.Dependency, "%s: the node %s is %s, and could get a resource group meanwhile. Stop its cluster services first: clmgr stop node %s MANAGE=move", t.What(), n.Name, n.State, n.Name)
	}
	return n, nil
}

// nodeOfClient finds the node that matches a NIM client's address or names. It returns nil if there is none.
func nodeOfClient(st *api.Status, c *nim.Object, address string) *api.Node {
	want, _ := netip.ParseAddr(address)
	host, _, _ := strings.Cut(c.Host(), ".")
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if strings.EqualFold(n.Name, c.Name) || strings.EqualFold(n.Name, host) {
			return n
		}
		for _, a := range n.Addresses {
			if got, err := netip.ParseAddr(a.Address); err == nil && got == want {
				return n
			}
		}
	}
	return nil
}

// mediaOf reads the paths in FROM=, which may have blanks.
func mediaOf(from string) ([]string, error) {
	paths, err := backup.SplitPaths(from)
	if err != nil {
		return nil, exit.Fail(exit.Incorrect, "FROM: %v", err)
	}
	return paths, nil
}
