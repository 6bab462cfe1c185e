package importer

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/config"
	"github.com/holdfast-ha/holdfast/pkg/scrub"
	"github.com/holdfast-ha/holdfast/pkg/secret"
	"github.com/holdfast-ha/holdfast/pkg/shorten"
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
	for _, f := range d.FenceDevices {
		b.hideParams(Object{"fence_device", f.Name}, f.Params)
	}
	for _, c := range d.Conditions {
		b.hideArgs(Object{"condition", c.Name}, "args", c.Script, c.Args)
	}
	for i := range d.FileSystems {
		if f := &d.FileSystems[i]; holdsSecret(f.Options) {
			f.Options = b.FillIn(Object{"file_system", f.Name}, "defaults", "the options, which hold a secret")
		}
	}
}

func (b *Builder) hideParams(in Object, params map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(params)) {
		value := params[name]
		if _, marked := config.Marked(value); !marked && value != "" && (isSecret(name, value) || holdsSecret(value)) {
			params[name] = b.FillIn(in, "secret", "the parameter %s, which holds a secret", name)
		}
	}
}

func (b *Builder) hideArgs(in Object, key, program string, args []string) {
	for _, i := range secretArgs(append([]string{program}, args...)) {
		args[i-1] = b.FillIn(in, "secret", "argument %d of %s, which holds a secret; copy it from the source", i, key)
	}
}

// passwordOptions lists the short options by which common clients take a password, by the start of the program's name.
var passwordOptions = map[string][]string{
	"mysql": {"-p"}, "mariadb": {"-p"}, "mongo": {"-p"}, "sshpass": {"-p"}, "redis-cli": {"-a"}, "valkey-cli": {"-a"},
	"curl": {"-u", "--user", "-U", "--proxy-user"}, "ldap": {"-w"}, "ipmitool": {"-P"}, "snmp": {"-c", "-A", "-X"},
	"check_": {"-p", "-a"}, "sqlcmd": {"-P"}, "nsupdate": {"-y"}, "dig": {"-y"},
	"smbclient": {"-U", "--user"}, "rpcclient": {"-U", "--user"}, "mosquitto_": {"-P"}, "etcdctl": {"--user"},
}

// leadingFlags matches the flags without a value that curl and the LDAP clients take in one word with a password option.
var leadingFlags = regexp.MustCompile(`^-(?:[sSfkLIivgq46]+([uU].*)|[xLZv]+(w.*))$`)

// secretArgs returns the indexes of the words of a command that hold a secret. The first word is the program.
func secretArgs(words []string) []int {
	var found []int
	var options []string
	follows := false
	for i, word := range words {
		word = strings.Trim(word, `"'`)
		option := leadingFlags.ReplaceAllString(word, "-$1$2")
		attached := slices.ContainsFunc(options, func(o string) bool {
			return len(o) == 2 && len(option) > 2 && option[:2] == o || strings.HasPrefix(option, o+"=")
		})
		if i > 0 && (follows || attached || holdsSecret(word)) {
			found = append(found, i)
		}
		follows = slices.Contains(options, option) || strings.HasPrefix(word, "-") && !strings.Contains(word, "=") && isSecret(word, "")
		for program, own := range passwordOptions {
			if strings.HasPrefix(path.Base(word), program) {
				options = append(options, own...)
			}
		}
	}
	return found
}

var (
	// unnamedSecret matches the secrets that only their position gives away.
	unnamedSecret = regexp.MustCompile(strings.Join([]string{
		`://[^/\s:@]*:[^/\s]+@`,
		`jdbc:oracle:\w+:[^/\s@]+/\S+@`,
		`\w:\S+@(tcp|unix)\(`,        // the data source of a MySQL client
		`(^|\s)-y\s*hmac[\w-]*:\S+:`, // a TSIG key
		`://hooks\.slack\.com/|://\S+/(webhooks?|webhookb2|hooks?)/\S{16}|/bot\d+:|://\S+[?&](key|sig)=`,
	}, "|"))
	assignment = regexp.MustCompile(`([\w.-]+)=[^\s,;&]`)
)

const shortestKey = 9

// isSecret reports whether a named value is a secret. It is wider than secret.Name, because the file and the report
// are passed around, and a needless marked place costs little.
func isSecret(name, value string) bool {
	lower := strings.ToLower(name)
	if lower == "key" || lower == "auth" { // unless it is a file, a URL, a switch or the name of a method
		return len(value) >= shortestKey && !strings.HasPrefix(value, "/") && !strings.Contains(value, "://") ||
			lower == "auth" && isSecret("user_auth", value)
	}
	return secret.Name(name) || strings.HasSuffix(lower, "psk") || strings.HasSuffix(lower, "pw") ||
		strings.HasSuffix(lower, "auth") && strings.Contains(value, ":") && !strings.Contains(value, "://")
}

// holdsSecret reports whether a value, which may be a whole command or a list of options, seems to contain a secret.
func holdsSecret(value string) bool {
	if scrub.Line(value) != value || unnamedSecret.MatchString(value) {
		return true
	}
	for _, match := range assignment.FindAllStringSubmatchIndex(value, -1) {
		assigned := value[match[3]+1:]
		assigned, _, _ = strings.Cut(assigned[:min(len(assigned), maxText)], " ")
		if isSecret(value[match[2]:match[3]], assigned) {
			return true
		}
	}
	words := strings.Fields(value)
	return len(words) > 1 && len(secretArgs(words)) > 0
}

// maxText limits one text of the report, which may quote the source.
const maxText = 1000

// clean makes a text fit for the report or a comment: one line of limited length, without secrets.
func clean(text string) string { return printable(scrub.Sentence(text)) }

func printable(text string) string {
	return shorten.Middle(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, text), maxText)
}
