package powerha

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// A flag says how one of PowerHA's attributes becomes a flag of an AIX command.
type flag struct {
	name, letter string
	prefix       string // of the value
	// words maps PowerHA's values to the command's, where "" leaves the flag out. Without it, the value must fit the form.
	words map[string]string
	form  *regexp.Regexp
}

// flags are those of one command.
type flags struct {
	command string
	list    []flag
}

var (
	number, word = regexp.MustCompile(`^\d+$`), regexp.MustCompile(`^\w[\w.,-]*$`)
	yesNo        = map[string]string{"yes": "y", "no": "n"}

	groupFlags = flags{"mkvg", []flag{
		{name: "PPART_SIZE", letter: "s", form: number},
		{name: "LTG_SIZE", letter: "L", form: number},
		{name: "MAX_PHYSICAL_PARTITIONS", letter: "P", form: number},
		{name: "MAX_LOGICAL_VOLUMES", letter: "v", form: number},
		{name: "STRICT_MIRROR_POOLS", letter: "M", words: map[string]string{"yes": "y", "super": "s", "no": ""}},
		{name: "MIRROR_POOL_NAME", letter: "p", form: word},
	}}
	volumeFlags = flags{"mklv", []flag{
		{name: "TYPE", letter: "t", form: word},
		{name: "POSITION", letter: "a", words: map[string]string{"outer_middle": "m", "outer_edge": "e", "center": "c", "inner_middle": "im", "inner_edge": "ie"}}, //nolint:misspell // PowerHA's word
		{name: "PV_RANGE", letter: "e", words: map[string]string{"minimum": "m", "maximum": "x"}},
		{name: "MAX_PVS_FOR_NEW_ALLOC", letter: "u", form: number},
		{name: "LPART_COPIES", letter: "c", form: number},
		{name: "WRITE_CONSISTENCY", letter: "w", words: map[string]string{"active": "y", "passive": "p", "off": "n"}},
		{name: "LPARTS_ON_SEPARATE_PVS", letter: "s", words: map[string]string{"yes": "y", "no": "n", "superstrict": "s"}},
		{name: "RELOCATE", letter: "r", words: yesNo},
		{name: "LABEL", letter: "L", form: word},
		{name: "MAX_LPARTS", letter: "x", form: number},
		{name: "BAD_BLOCK_RELOCATION", letter: "b", words: yesNo},
		{name: "SCHEDULING_POLICY", letter: "d", words: map[string]string{"parallel": "p", "sequential": "s", "parallel_sequential": "ps", "parallel_round_robin": "pr"}},
		{name: "VERIFY_WRITES", letter: "v", words: yesNo},
		{name: "STRIPE_SIZE", letter: "S", form: word},
		{name: "SERIALIZE_IO", letter: "o", words: yesNo}, //nolint:misspell // PowerHA's word
		{name: "FIRST_BLOCK_AVAILABLE", letter: "T", words: map[string]string{"yes": "O", "no": ""}},
		{name: "FIRST_COPY_MIRROR_POOL", letter: "p", prefix: "copy1=", form: word},
		{name: "SECOND_COPY_MIRROR_POOL", letter: "p", prefix: "copy2=", form: word},
		{name: "THIRD_COPY_MIRROR_POOL", letter: "p", prefix: "copy3=", form: word},
		{name: "OWNER", letter: "U", form: word},
		{name: "GROUP", letter: "G", form: word},
		{name: "PERMISSIONS", letter: "P", form: number},
	}}
	quotas          = map[string]string{"no": "", "user": "userquota", "group": "groupquota", "all": "userquota,groupquota"}
	fileSystemFlags = flags{"crfs", []flag{
		{name: "PERMISSIONS", letter: "p", words: map[string]string{"rw": "rw", "ro": "ro"}},
		{name: "DISK_ACCOUNTING", letter: "t", words: map[string]string{"yes": "yes", "no": ""}},
		{name: "BLOCK_SIZE", letter: "a", prefix: "agblksize=", form: number},
		{name: "LV_FOR_LOG", letter: "a", prefix: "logname=", form: word},
		{name: "INLINE_LOG_SIZE", letter: "a", prefix: "logsize=", form: number},
		{name: "EXT_ATTR_FORMAT", letter: "a", prefix: "ea=", words: map[string]string{"v1": "v1", "v2": "v2"}},
		{name: "QUOTA", letter: "a", prefix: "quota=", words: quotas},
		{name: "ENABLE_QUOTA_MGMT", letter: "a", prefix: "quota=", words: quotas},
	}}
)

func (f *flag) values() string {
	switch {
	case f.words != nil:
		return strings.Join(slices.Sorted(maps.Keys(f.words)), "|")
	case f.form == number:
		return "n"
	}
	return "name"
}

func (fs flags) arguments() (list []grammar.Argument) {
	for _, f := range fs.list {
		list = append(list, grammar.Argument{f.name, f.values(), strings.TrimSpace("AIX: " + fs.command + " -" + f.letter + " " + f.prefix)})
	}
	return list
}

func (fs flags) given(s *session.Session) bool {
	return slices.ContainsFunc(fs.list, func(f flag) bool { return has(s, f.name) })
}

// take moves the attributes out of the command. An empty value means the system's default.
func (fs flags) take(s *session.Session) (out []lvm.VolumeFlag, err error) {
	for _, f := range fs.list {
		typed, _ := s.Take(f.name)
		if typed = strings.TrimSpace(typed); typed == "" {
			continue
		}
		value, ok := f.words[strings.NewReplacer("true", "yes", "false", "no").Replace(strings.ToLower(typed))]
		if f.words == nil {
			value, ok = typed, f.form.MatchString(typed)
		}
		switch {
		case !ok:
			return nil, exit.Fail(exit.Incorrect, "%s=%s: use %s=%s; nothing was done", f.name, console.Printable(typed), f.name, f.values())
		case f.name == "LV_FOR_LOG" && strings.EqualFold(value, "inline"):
			value = "INLINE"
		}
		if value != "" {
			out = append(out, lvm.VolumeFlag{Letter: f.letter, Value: f.prefix + value})
		}
	}
	return out, nil
}
