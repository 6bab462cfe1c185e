package importer

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// hideSecrets replaces each parameter, option and argument that holds a secret with a marked place.
func (b *Builder) hideSecrets() {
	d := b.Def
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		in := Object{"application_controller", a.Name}
		b.hideParams(in, a.Params)
		b.hideArgs(in, "start_args", a.StartScript, a.StartArgs)
		b.hideArgs(in, "stop_args", a.StopScript, a.StopArgs)
	}
	for _, s := range d.ServiceIPs {
		b.hideParams(Object{"service_ip", s.Name}, s.Params)
	}
	for _, f := range d.FenceDevices {
		b.hideParams(Object{"fence_device", f.Name}, f.Params)
	}
	for _, c := range d.Conditions {
		b.hideArgs(Object{"condition", c.Name}, "args", c.Script, c.Args)
	}
	for i := range d.FileSystems {
		if f := &d.FileSystems[i]; redact.Text(f.Options).Holds() {
			f.Options = b.FillIn(Object{"file_system", f.Name}, "defaults", "the options, which hold a secret")
		}
	}
}

func (b *Builder) hideParams(in Object, params map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(params)) {
		value := params[name]
		if _, marked := config.Marked(value); !marked && value != "" && redact.Parameter(name, value).Holds() {
			params[name] = b.FillIn(in, "secret", "the parameter %s, which holds a secret", name)
		}
	}
}

func (b *Builder) hideArgs(in Object, key, program string, args []string) {
	for _, i := range redact.Command(program, args).SecretWords() {
		args[i-1] = b.FillIn(in, "secret", "argument %d of %s, which holds a secret; copy it from the source", i, key)
	}
}

// maxText limits one text of the report, which may quote the source.
const maxText = 1000

// clean makes a text fit for the report or a comment: one line of limited length, without secrets.
func clean(text string) string { return printable(redact.Sentence(text)) }

func printable(text string) string {
	return phrase.ShortenMiddle(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text), maxText)
}
