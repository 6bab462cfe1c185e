package nim

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// setupSteps follows administrators' public notes and xCAT's manual on configuring a master from the command line.
func (m Candidate) setupSteps(s Setup) []SetupStep {
	steps := []SetupStep{m.filesetsStep(s.Media.Images[0]), m.tftpStep(), m.configureStep(s)}
	for _, d := range daemons {
		steps = append(steps, m.startStep("-s", d))
	}
	for _, d := range subservers {
		steps = append(steps, m.startStep("-t", d))
	}
	return append(steps, m.resourcesStep(s.Media))
}

func (m Candidate) commandStep(title, name string, args ...string) SetupStep {
	return SetupStep{Title: title, Command: typed(name, args), do: func(ctx context.Context) error {
		_, err := m.work(ctx, name, args...)
		return err
	}}
}

func (m Candidate) filesetsStep(image string) SetupStep {
	filesets := []string{"bos.sysmgt.nim.master", "bos.sysmgt.nim.spot"}
	from := func(dir string) SetupStep {
		return m.commandStep("install NIM's filesets", "installp",
			append([]string{"-agXY", "-d", filepath.Join(dir, "installp", "ppc")}, filesets...)...)
	}
	step := from("MEDIA")
	step.do = func(ctx context.Context) error {
		err := m.mounted(ctx, image, func(dir string) error { return from(dir).do(ctx) })
		return advised(err, "Clean up with installp -C, and use media of this machine's level")
	}
	step.isDone = func(ctx context.Context) (bool, error) {
		text, _ := m.query(ctx, "lslpp", append([]string{"-Lqc"}, filesets...)...) // it fails if one is missing
		return strings.Contains(text, ":"+filesets[0]+":") && strings.Contains(text, ":"+filesets[1]+":"), ctx.Err()
	}
	return step
}

// tftpStep must run before tftpd starts, because without this file tftpd serves every world-readable file (IBM: tftpd).
func (m Candidate) tftpStep() SetupStep {
	const file, line = "/etc/tftpaccess.ctl", "allow:/tftpboot"
	path := filepath.Join(m.o.Root, file)
	return SetupStep{Title: "limit TFTP to /tftpboot", Command: "echo " + line + " >" + file,
		isDone: func(context.Context) (bool, error) {
			_, err := os.Stat(path)
			if errors.Is(err, fs.ErrNotExist) {
				return false, nil
			}
			return true, err
		},
		do: func(context.Context) error {
			if err := os.WriteFile(path, []byte(line+"\n"), 0o644); err != nil {
				return err
			}
			return os.Chmod(path, 0o644) // regardless of the umask: tftpd runs as nobody
		}}
}

func (m Candidate) configureStep(s Setup) SetupStep {
	step := m.commandStep("configure the master", "nimconfig", words([]Attr{{"netname", s.Network},
		{"pif_name", s.Interface}, {"netboot_kernel", "64"}, {"cable_type", "tp"}})...)
	step.isDone = m.configured
	return step
}

func (m Candidate) configured(context.Context) (bool, error) {
	role, err := m.role()
	return role == TypeMaster && m.IsMaster(), err
}

func (m Candidate) startStep(kind, name string) SetupStep {
	step := m.commandStep("start "+name, "startsrc", kind, name)
	step.isDone = func(ctx context.Context) (bool, error) {
		f := newFacts()
		m.daemon(ctx, f, name, kind, name)
		return f.Daemons[name], ctx.Err()
	}
	return step
}

func (m Candidate) resourcesStep(i Import) SetupStep {
	return SetupStep{Title: "make an lpp_source and a SPOT",
		Command: "clmgr add nim_resource " + i.Name + " FROM=" + strings.Join(i.Images, ",") + " LOCATION=" + i.Dir,
		isDone: func(ctx context.Context) (bool, error) {
			if master, err := m.configured(ctx); !master {
				return false, err
			}
			spot, err := m.object(ctx, i.Name+"_spot")
			return spot != nil && spot.Ready(), err
		},
		do: func(ctx context.Context) error {
			_, _, err := m.Import(ctx, i)
			return err
		}}
}
