package aix

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// An installer installs and removes filesets below Config.Root. The order of the scripts is from memory of IBM's
// "Packaging software for installation". Where that leaves a choice, it takes the less friendly one:
//
//   - A new level removes the old one's files before pre_i, and runs none of its scripts.
//   - A file that no fileset owns is written in place, which fails for a running program.
//   - A failed installation is unconfigured and removed, without pre_d and without a return to the old level.
//   - Scripts get no arguments, no input, and none of the caller's environment.
type installer struct {
	cfg           Config
	dir           string
	installed     map[string]*fileset
	offered       []*fileset
	pull, preview bool // -g and -p
}

func installp(cfg Config, dir string, args []string) error {
	c, err := parse("installp", "aulpgXd:", args)
	if err != nil {
		return err
	}
	if cfg.Root == "" {
		return errors.New("the emulator installs only below Config.Root, which is empty")
	}
	in := &installer{cfg: cfg, dir: dir, pull: c.f['g'] != "", preview: c.f['p'] != "", installed: map[string]*fileset{
		"bos.rte": {Name: "bos.rte", Level: cmp.Or(cfg.Level, "7.3") + ".0.0"}}}
	inventory := filepath.Join(cfg.ODM, "filesets.json")
	if err := errors.Join(os.MkdirAll(cfg.ODM, 0o755), load(inventory, &in.installed)); err != nil {
		return err
	}
	act := in.remove
	if c.f['u'] == "" {
		act = in.apply
		if err := load(c.f['d'], &in.offered); err != nil || len(in.offered) == 0 {
			return errors.Join(fmt.Errorf("%q is not a package", c.f['d']), err)
		}
	}
	if c.f['l'] != "" {
		for _, f := range in.offered {
			fmt.Println(f.Name, f.Level)
		}
		return nil
	}
	if len(c.rest) == 0 || c.f['a'] == c.f['u'] {
		return errors.New("usage: installp -a [-pgX] -d Package Fileset... | -u [-pg] Fileset... | -l -d Package")
	}
	for _, name := range c.rest {
		if err = act(name); err != nil {
			break
		}
	}
	if in.preview {
		return err
	}
	return errors.Join(err, save(inventory, in.installed))
}

// has reports whether a fileset is installed at this level or a higher one.
func (in *installer) has(name, level string) bool {
	f := in.installed[name]
	return f != nil && slices.CompareFunc(strings.Split(f.Level, "."), strings.Split(level, "."), func(a, b string) int { return atoi(a) - atoi(b) }) >= 0
}

func (in *installer) apply(name string) error {
	at := slices.IndexFunc(in.offered, func(f *fileset) bool { return f.Name == name })
	if at < 0 {
		return fmt.Errorf("%s is not on the installation media", name)
	}
	f := in.offered[at]
	if in.has(name, f.Level) {
		fmt.Println(name, "is already installed")
		return nil
	}
	for needed, level := range f.Requisites {
		var err error
		if !in.has(needed, level) && in.pull {
			err = in.apply(needed)
		}
		if !in.has(needed, level) {
			return errors.Join(err, fmt.Errorf("%s requires %s %s", name, needed, level))
		}
	}
	if !in.preview {
		if err := in.replace(f); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	in.installed[name] = f
	fmt.Println(name, f.Level, "APPLY SUCCESS")
	return nil
}

func (in *installer) replace(f *fileset) error {
	if old := in.installed[f.Name]; old != nil {
		if err := in.run("pre_rm", f.Usr, f.Root); err != nil {
			return err
		}
		in.erase(old)
	}
	for _, p := range []part{f.Usr, f.Root} {
		if err := in.run("pre_i", p); err != nil {
			return err
		}
		err := in.restore(p)
		for _, suffix := range []string{"post_i", "config"} {
			if err == nil {
				err = in.run(suffix, p)
			}
		}
		if err != nil {
			err = errors.Join(err, in.run("unconfig", f.Root, f.Usr))
			in.erase(f)
			return err
		}
	}
	return nil
}

func (in *installer) remove(name string) error {
	f := in.installed[name]
	if f == nil {
		return fmt.Errorf("%s is not installed", name)
	}
	for _, other := range keys(in.installed) {
		if d := in.installed[other]; d == nil || d.Requisites[name] == "" {
			continue
		}
		if !in.pull {
			return fmt.Errorf("%s requires %s", other, name)
		}
		if err := in.remove(other); err != nil {
			return err
		}
	}
	if in.preview {
		delete(in.installed, name)
		return nil
	}
	if err := in.run("pre_d", f.Root, f.Usr); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	err := in.run("unconfig", f.Root, f.Usr) // only pre_d can prevent a removal
	in.erase(f)
	return err
}

func (in *installer) restore(p part) error {
	for _, file := range p.Files {
		path := filepath.Join(in.cfg.Root, file.Path)
		var err error
		if file.Mode.IsDir() {
			err = os.MkdirAll(path, 0o755)
		} else {
			err = os.WriteFile(path, file.Data, 0o600)
		}
		if err := errors.Join(err, os.Chmod(path, file.Mode.Perm())); err != nil {
			return err
		}
	}
	return nil
}

// erase removes a fileset's files, and those of its directories that are then empty.
func (in *installer) erase(f *fileset) {
	for _, file := range slices.Backward(slices.Concat(f.Usr.Files, f.Root.Files)) {
		_ = os.Remove(filepath.Join(in.cfg.Root, file.Path))
	}
	delete(in.installed, f.Name)
}

// run runs a script of each part that has it. /bin/sh is ksh88 on AIX, so posh is used where it is installed.
func (in *installer) run(suffix string, parts ...part) error {
	shell, err := exec.LookPath("posh")
	if err != nil {
		shell = "/bin/sh"
	}
	for _, p := range parts {
		if p.Scripts[suffix] == "" {
			continue
		}
		cmd := exec.Command(shell, "-c", p.Scripts[suffix], "./fileset."+suffix)
		cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = in.cfg.ODM, in.cfg.scriptEnvironment(in.dir), os.Stdout, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("its script %s failed: %w", suffix, err)
		}
	}
	return nil
}
