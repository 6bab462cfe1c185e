package nim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// A Candidate is this machine while it is being set up as a NIM master.
type Candidate struct{ *Machine }

// NewCandidate returns a Candidate.
func NewCandidate(o Options) Candidate { return Candidate{New(o)} }

// A Setup says how this machine becomes a NIM master.
type Setup struct {
	Media     Import // has the master's filesets, and becomes its first lpp_source and SPOT
	Interface string // the interface through which it reaches its clients
	Network   string // NIM's name for the network of that interface
}

// A SetupStep is one step of a Setup.
type SetupStep struct {
	Title   string
	Command string // the equivalent manual command
	Done    bool

	isDone func(context.Context) (bool, error)
	do     func(context.Context) error
}

// PlanSetup checks what it can, and lists the steps. Its only side effect is to mount the media briefly.
func (m Candidate) PlanSetup(ctx context.Context, s Setup) ([]SetupStep, error) {
	s.Media.Dir = cmp.Or(s.Media.Dir, DefaultDir)
	if err := m.checkSetup(ctx, s); err != nil {
		return nil, advised(err, tryAgain)
	}
	steps := m.setupSteps(s)
	for i := range steps {
		var err error
		if steps[i].Done, err = steps[i].isDone(ctx); err != nil {
			return nil, advised(err, tryAgain)
		}
	}
	if resources := steps[len(steps)-1]; resources.Done {
		return steps, nil
	}
	if err := m.roomFor(ctx, s.Media); err != nil {
		return nil, advised(err, tryAgain)
	}
	image := s.Media.Images[0]
	if err := m.mounted(ctx, image, func(dir string) error { return m.checkMedia(ctx, image, dir) }); err != nil {
		return nil, advised(err, tryAgain)
	}
	return steps, nil
}

// SetUp runs the steps that are not done yet. Completed steps are kept after a failure, so that the next attempt
// resumes there.
func (m Candidate) SetUp(ctx context.Context, steps []SetupStep) error {
	for i := range steps {
		s := &steps[i]
		name := fmt.Sprintf("step %d of %d (%s)", i+1, len(steps), s.Title)
		done, err := s.isDone(ctx) // an earlier step may have done it
		if err == nil && !done {
			m.o.Tell(name)
			if err = s.do(ctx); err == nil {
				done, err = s.isDone(ctx)
			}
		}
		if err == nil && !done {
			err = fmt.Errorf("the command reported success, but had no effect. Try it by hand: %s", s.Command)
		}
		if err != nil {
			return fmt.Errorf("%s failed: %w. To go on with this step, run the same clmgr command again", name,
				advised(err, "Correct the cause"))
		}
		s.Done = true
	}
	return nil
}

var (
	interfaceName = regexp.MustCompile(`^en\d+$`)
	firstAddress  = regexp.MustCompile(`\binet (\S+)`)
	roleLine      = regexp.MustCompile(`(?m)^export NIM_CONFIGURATION="?(\w+)`) // IBM: the file /etc/niminfo
)

func (m Candidate) checkSetup(ctx context.Context, s Setup) error {
	names := []string{s.Network, s.Media.Name, s.Media.Name + "_spot"}
	for i, name := range names {
		if !objectName.MatchString(name) || name == "master" || slices.Contains(names[:i], name) {
			return bad("%q cannot be the name of a new NIM object. Use at most 39 letters, digits, hyphens and "+
				"underlines, and each name once", name)
		}
	}
	role, err := m.role()
	switch {
	case err != nil:
		return err
	case m.find("installp") == "":
		return errors.New("only a machine with AIX can be a NIM master. Run the command there")
	case role != "" && role != TypeMaster:
		return because(ErrInUse, "this machine is a client of another NIM master. Delete the client on that master, "+
			"and remove /etc/niminfo here")
	case len(s.Media.Images) == 0:
		return bad("FROM= must name the ISO files of AIX")
	case !filepath.IsAbs(s.Media.Dir):
		return bad("LOCATION=%s must be an absolute path", s.Media.Dir)
	case !interfaceName.MatchString(s.Interface):
		return bad("INTERFACE=%s must be an Ethernet interface, for example en0", s.Interface)
	}
	return m.checkInterface(ctx, s.Interface)
}

// checkInterface requires a host name for the interface, because NIM identifies machines by name.
func (m Candidate) checkInterface(ctx context.Context, name string) error {
	text, err := m.query(ctx, "ifconfig", name)
	address := firstAddress.FindStringSubmatch(text)
	if err != nil || address == nil {
		return bad("INTERFACE=%s has no IPv4 address. ifconfig -a shows the interfaces", name)
	}
	if names := m.resolve(ctx, address[1]).Back; len(names) == 0 || m.resolve(ctx, names[0]).Address != address[1] {
		return bad("the address %s of %s has no name that resolves in both directions. Correct /etc/hosts or the "+
			"name server first", address[1], name)
	}
	return nil
}

// role returns this machine's configured role: master, standalone, or "".
func (m Candidate) role() (string, error) {
	text, err := os.ReadFile(filepath.Join(m.o.Root, "/etc/niminfo"))
	if line := roleLine.FindSubmatch(text); line != nil {
		return string(line[1]), nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return "", err
}
