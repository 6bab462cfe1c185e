package aix

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The keywords come from IBM's README.MKINSTALLP and from published templates. The limits on names and levels, and the
// directories of each part, come from IBM's "Packaging software for installation". Whatever else a template has is
// refused, and so is another order of the keywords than the usual one.
var (
	validLevel = regexp.MustCompile(`^\d{1,2}\.\d{1,2}\.\d{1,4}\.\d{1,4}$`)
	validName  = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_+.-]{0,142}[A-Za-z0-9_+-]$`)
	usrPath    = regexp.MustCompile(`^/(usr|opt)/[^\s,:]+$`)
	rootPath   = regexp.MustCompile(`^/(etc|var|sbin|dev)/[^\s,:]+$`)

	scriptSuffixes = map[string]string{"Pre_rm Script": "pre_rm", "Pre-installation Script": "pre_i", "Post-installation Script": "post_i",
		"Configuration Script": "config", "Pre-deinstall Script": "pre_d", "Unconfiguration Script": "unconfig"}
)

// A template is the rest of a template file. It keeps the first error, and reads as empty after that.
type template struct {
	base  string
	lines []string
	err   error
}

func (t *template) refuse(format string, args ...any) {
	if t.err == nil {
		t.err, t.lines = fmt.Errorf(format, args...), nil
	}
}

func (t *template) at(keyword string) bool {
	return len(t.lines) > 0 && (t.lines[0] == keyword || strings.HasPrefix(t.lines[0], keyword+":"))
}

// take returns the value of the next line, which must have this keyword, and one of the allowed values if there are any.
func (t *template) take(keyword string, allowed ...string) string {
	if !t.at(keyword) {
		t.refuse("the template lacks %q before %q", keyword, t.lines[:min(1, len(t.lines))])
		return ""
	}
	value := strings.TrimSpace(strings.TrimPrefix(t.lines[0][len(keyword):], ":"))
	t.lines = t.lines[1:]
	if len(allowed) > 0 && !slices.Contains(allowed, value) {
		t.refuse("%s is %q, but the emulator knows only %q", keyword, value, allowed)
	}
	return value
}

func (t *template) matching(form *regexp.Regexp, value string) string {
	if !form.MatchString(value) {
		t.refuse("%q does not match %s", value, form)
	}
	return value
}

// section returns the lines between a keyword and its end.
func (t *template) section(keyword string) []string {
	t.take(keyword)
	end := slices.Index(t.lines, "EO"+keyword)
	if end < 0 {
		t.refuse("%s has no end", keyword)
		return nil
	}
	inside := t.lines[:end]
	t.lines = t.lines[end+1:]
	return inside
}

// scripts reads a section of scripts. Their paths are not relative to the base directory.
func (t *template) scripts(keyword string) map[string]string {
	scripts := map[string]string{}
	for _, line := range t.section(keyword) {
		key, path, _ := strings.Cut(line, ": ")
		text, err := os.ReadFile(path)
		if err != nil || scriptSuffixes[key] == "" || !filepath.IsAbs(path) {
			t.refuse("%q names no script", line)
		}
		scripts[scriptSuffixes[key]] = string(text)
	}
	return scripts
}

func (t *template) files(keyword string, form *regexp.Regexp) (files []packedFile) {
	for _, path := range t.section(keyword) {
		from := filepath.Join(t.base, t.matching(form, path))
		info, err := os.Stat(from)
		if err != nil {
			t.refuse("%w", err)
			return nil
		}
		file := packedFile{Path: path, Mode: info.Mode()}
		if !info.IsDir() {
			if file.Data, err = os.ReadFile(from); err != nil {
				t.refuse("%w", err)
			}
		}
		files = append(files, file)
	}
	return files
}

func (t *template) fileset() *fileset {
	t.take("Fileset")
	f := &fileset{Name: t.matching(validName, t.take("Fileset Name")), Requisites: map[string]string{}}
	f.Level = t.matching(validLevel, t.take("Fileset VRMF"))
	if text := t.take("Fileset Description"); text == "" || len(text) > 60 {
		t.refuse("the description of %s must have 1 to 60 characters", f.Name)
	}
	f.Usr.Scripts = t.scripts("USRLIBLPPFiles")
	t.take("Bosboot required", "N")
	t.take("License agreement acceptance required", "N")
	t.take("Include license files in this package", "N")
	for requisite := range strings.SplitSeq(t.take("Requisites"), ";") {
		if words := strings.Fields(requisite); len(words) == 3 && words[0] == "*prereq" {
			f.Requisites[words[1]] = t.matching(validLevel, words[2])
		} else if len(words) > 0 {
			t.refuse("%q is not a prerequisite", requisite)
		}
	}
	f.Usr.Files = t.files("USRFiles", usrPath)
	hasRoot := t.take("ROOT Part", "Y", "N") == "Y"
	if hasRoot {
		f.Root.Scripts = t.scripts("ROOTLIBLPPFiles")
	}
	if f.Root.Files = t.files("ROOTFiles", rootPath); hasRoot != (len(f.Root.Files) > 0) {
		t.refuse("ROOT Part and ROOTFiles of %s disagree", f.Name)
	}
	t.take("Relocatable", "N")
	t.take("EOFileset")
	return f
}

// mkinstallp writes BASE/tmp/NAME.LEVEL.bff.
func mkinstallp(_ Config, _ string, args []string) error {
	c, err := parse("mkinstallp", "d:T:", args)
	if err != nil {
		return err
	}
	if len(c.rest) > 0 || !filepath.IsAbs(c.f['d']) || !filepath.IsAbs(c.f['T']) {
		return errors.New("usage: mkinstallp -d BaseDirectory -T TemplateFile, with full paths")
	}
	text, err := os.ReadFile(c.f['T'])
	if err != nil {
		return err
	}
	t := &template{base: c.f['d']}
	for line := range strings.Lines(string(text)) {
		t.lines = append(t.lines, strings.TrimSpace(line))
	}
	name := t.matching(validName, t.take("Package Name"))
	level := t.matching(validLevel, t.take("Package VRMF"))
	t.take("Update", "N")
	var filesets []*fileset
	owned := map[string]bool{}
	for len(filesets) == 0 || len(t.lines) > 0 {
		f := t.fileset()
		if !strings.HasPrefix(f.Name+".", name+".") {
			t.refuse("the fileset %s is not named after its package %s", f.Name, name)
		}
		for _, file := range slices.Concat(f.Usr.Files, f.Root.Files) {
			if owned[file.Path] {
				t.refuse("%s is listed twice", file.Path)
			}
			owned[file.Path] = true
		}
		filesets = append(filesets, f)
	}
	if t.err != nil {
		return t.err
	}
	if err := os.MkdirAll(filepath.Join(t.base, "tmp"), 0o755); err != nil {
		return err
	}
	return save(filepath.Join(t.base, "tmp", name+"."+level+".bff"), filesets)
}
