package redact

import (
	"regexp"
	"slices"
	"strings"
)

// A client is a family of programs that take a password by an option whose name does not say so.
type client struct {
	prefix  string // of the program's name
	options []string
	// sure means that the option means nothing else. Otherwise the family has servers and people's own scripts in it,
	// which take a port or a file by the same letter.
	sure bool
}

// clients is searched in order, so a longer prefix comes before a shorter one.
var clients = []client{
	{"check_mysql", []string{"-p"}, true}, {"check_pgsql", []string{"-p"}, true}, {"check_ldap", []string{"-P"}, true},
	{"check_snmp", []string{"-C", "-A", "-X"}, true}, {"check_procs", nil, true}, {"check_dns", nil, true},
	{"check_", []string{"-p", "-a"}, false},
	{"mysql", []string{"-p"}, false}, {"mariadb", []string{"-p"}, false}, {"mongo", []string{"-p"}, false},
	{"sshpass", []string{"-p"}, true}, {"redis-cli", []string{"-a"}, true}, {"valkey-cli", []string{"-a"}, true},
	{"curl", []string{"-u", "--user", "-U", "--proxy-user"}, true}, {"ldap", []string{"-w"}, true},
	{"ipmitool", []string{"-P"}, true}, {"snmp", []string{"-c", "-A", "-X"}, false}, {"sqlcmd", []string{"-P"}, true},
	{"nsupdate", []string{"-y"}, true}, {"dig", []string{"-y"}, true}, {"smbclient", []string{"-U", "--user"}, true},
	{"rpcclient", []string{"-U", "--user"}, true}, {"mosquitto_", []string{"-P"}, true}, {"etcdctl", []string{"--user"}, true},
}

var (
	// leadingFlags matches the flags without a value that curl and the LDAP clients take in one word with a password
	// option. Its group is the rest of the word.
	leadingFlags = regexp.MustCompile(`^-(?:[sSfkLIivgq46]+([uU].*)|[xLZv]+(w.*))$`)
	portOrPath   = regexp.MustCompile(`^(?:\d{1,5}|/.*)$`)
	// joinedPassword matches what follows -p in one word, as MySQL's clients take it and people's scripts pass it on. It
	// leaves -print, -p5432, -p80:80 and -p/run/x.pid alone.
	joinedPassword = regexp.MustCompile(`^(?:[^/=][^=]*[A-Z][^=]*|[A-Z][^=]{3,}|[a-z][^=]{2,}\d[^=]*|\d+[a-z][^=/]{3,}|\*\*\*)$`)
	userAndColon   = regexp.MustCompile(`^[\w.@-]+:`)
)

// takesSecret reports whether a word is an option with the name of a secret, and the next word is its value.
func takesSecret(option, next string) bool {
	name := strings.TrimLeft(option, "-")
	isSwitch := strings.HasSuffix(name, "-stdin") ||
		slices.ContainsFunc([]string{"no-", "skip-", "ask-"}, func(p string) bool { return strings.HasPrefix(name, p) })
	return name != option && !strings.Contains(name, "=") && likely(name, "") && !isSwitch && !strings.HasPrefix(next, "--")
}

// A commandReader follows the words of a command. Any word may name a client, because of wrappers such as env and su.
type commandReader struct {
	style   Style
	options map[string]bool // that carry a password from here on; the value is client.sure
	last    string          // the previous word, if it is an option whose value is still to come
}

// read takes the next word. If the word ends with a secret, read returns the place of that.
func (r *commandReader) read(word string) (span, bool) {
	option, from := r.last, 0
	r.last = ""
	sure, known := r.options[option]
	switch {
	case known:
	case r.style == setting && takesSecret(option, word) && !noSecret(word):
		return span{0, len(word), option}, true
	case !strings.HasPrefix(word, "-"):
		r.noteProgram(word)
		return span{}, false
	default:
		if option, from = splitOption(word); from == len(word) {
			r.last = option
			return span{}, false
		}
		if sure, known = r.options[option]; !known {
			return span{from, len(word), option}, r.style == setting && option == "-p" && joinedPassword.MatchString(word[from:])
		}
	}
	value := word[from:]
	// A port is seldom joined to its option, but a password of MySQL always is.
	if from == 0 && !sure && (portOrPath.MatchString(value) || strings.HasPrefix(value, "-")) {
		r.last, _ = splitOption(word)
		return span{}, false
	}
	if sure && option == "-p" {
		delete(r.options, option) // in sshpass -p x ssh -p 22, the second belongs to another program
	}
	if strings.EqualFold(option, "-u") || strings.HasSuffix(option, "-user") {
		from += len(userAndColon.FindString(value))
	}
	if end := closingQuote(word+" ", from); end > 0 {
		return span{from + 1, end, option}, true
	}
	return span{from, len(word), option}, true
}

// splitOption returns the option in a word, and where its value starts.
func splitOption(word string) (option string, from int) {
	if name, value, found := strings.Cut(word, "="); strings.HasPrefix(word, "--") && found {
		if value != "" && (value[0] == '"' || value[0] == '\'') {
			return name, len(name) + 2
		}
		return name, len(name) + 1
	}
	if strings.HasPrefix(word, "--") || len(word) <= 2 || word[0] != '-' || likely(word, "") && strings.ToLower(word) == word && word[1] != 'p' ||
		slices.Contains([]string{"-pass", "-passwd", "-password", "-passphrase", "-pw", "-pwd"}, word) {
		return word, len(word)
	}
	if m := leadingFlags.FindStringSubmatch(word); m != nil {
		rest := m[1] + m[2]
		return "-" + rest[:1], len(word) - len(rest) + 1
	}
	return word[:2], 2
}

func (r *commandReader) noteProgram(word string) {
	if word == "|" || word == ";" || word == "&&" || word == "||" {
		r.options = nil
	}
	name := word[strings.LastIndexAny(word, `/="'(`)+1:]
	if i := slices.IndexFunc(clients, func(c client) bool { return strings.HasPrefix(name, c.prefix) }); i >= 0 {
		if r.options == nil {
			r.options = map[string]bool{}
		}
		for _, option := range clients[i].options {
			r.options[option] = clients[i].sure
		}
	}
}

// inCommandLine finds the passwords of the commands that a line quotes.
func inCommandLine(line string, style Style) (found []span) {
	if !strings.Contains(line, " -") && !strings.HasPrefix(line, "-") {
		return nil
	}
	const blanks = " \t\r\n"
	r := commandReader{style: style}
	for at := 0; at < len(line); {
		rest := strings.TrimLeft(line[at:], blanks)
		from := len(line) - len(rest)
		if rest == "" {
			break
		}
		at = from + strings.IndexAny(rest[:min(len(rest), longestWord)]+" ", blanks)
		if quote := strings.IndexAny(line[from:at], `"'`); quote == 0 && r.awaits() || quote == 2 && rest[0] == '-' {
			at = max(at, closingQuote(line[:min(len(line), from+longestWord)], from+quote)+1) // a password with blanks
		}
		word := strings.TrimLeft(line[from:at], `"'`)
		from = at - len(word)
		if trimmed := strings.TrimRight(word, `"'\`); len(word) < 3 || word[2] != '"' && word[2] != '\'' {
			word = trimmed
		}
		if s, ok := r.read(word); ok {
			found = append(found, span{from + s.from, from + s.to, s.label})
		}
	}
	return found
}

// longestWord bounds the work for each word of a very long line.
const longestWord = 1024

// awaits reports whether the next word is the value of an option that carries a password.
func (r *commandReader) awaits() bool {
	_, known := r.options[r.last]
	return known || takesSecret(r.last, "")
}
