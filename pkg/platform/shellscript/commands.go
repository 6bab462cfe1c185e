package shellscript

import (
	"path/filepath"
	"slices"
	"strings"
)

// wrappers run the rest of their words as a command.
var wrappers = []string{"command", "env", "exec", "nice", "nohup", "setsid", "time", "timeout"}

// command notes what one simple command does. input is its here-document.
func (r *reader) command(words []string, input string) {
	for len(words) > 1 && slices.Contains(wrappers, filepath.Base(words[0])) {
		r.named(words[0])
		for words = words[1:]; len(words) > 1 && isOptionOrSetting(words[0]); {
			words = words[1:]
		}
	}
	name := filepath.Base(words[0])
	note(&r.Commands, name)
	switch name {
	case ".", "source":
		if path, ok := pathIn(words[min(1, len(words)-1)]); ok {
			if note(&r.Sources, path); r.depth == 0 {
				note(&r.OwnSources, path)
			}
		}
	case "mkdir", "install":
		r.makes(name, words[1:])
	case "su", "runuser", "sudo":
		r.become(name, words[1:], input)
		return
	case "sh", "bash", "dash", "ksh", "ksh93":
		if at := slices.Index(words, "-c"); at > 0 && at+1 < len(words) {
			input, words = words[at+1], words[:at]
		}
		r.otherShell(r.user, input)
	}
	for _, word := range words {
		r.named(word)
	}
}

func isOptionOrSetting(word string) bool {
	return word == "" || word[0] == '-' || word[0] >= '0' && word[0] <= '9' || strings.Contains(word, "=")
}

func (r *reader) makes(command string, args []string) {
	if command == "install" && !slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(a, "-") && strings.ContainsAny(a, "dD") }) {
		return
	}
	known := false
	for _, word := range args {
		if path, ok := pathIn(word); ok {
			note(&r.Makes, path)
			known = true
		} else if strings.Contains(word, "$") {
			note(&r.Makes, "")
		}
	}
	if !known {
		note(&r.Makes, "")
	}
}

// become reads the words of su, runuser or sudo.
func (r *reader) become(tool string, args []string, input string) {
	var user string
	var login bool
	var command []string
	for i := 0; i < len(args); i++ {
		switch word, last := args[i], i+1 == len(args); {
		case word == "-c" && !last && tool != "sudo":
			i++
			input = args[i]
		case (word == "-u" || word == "-iu") && !last && tool != "su":
			i++
			user, login = args[i], login || word == "-iu"
		case (word == "-g" || word == "-s" && tool != "sudo") && !last:
			i++
		case word == "-", word == "-l", word == "--login", word == "-i":
			login = true
		case strings.HasPrefix(word, "-"):
		case user == "" && tool != "sudo":
			user = word
		default:
			command, i = args[i:], len(args)
		}
	}
	if strings.ContainsAny(user, "$/ ") {
		user = ""
	}
	if user != "" {
		if note(&r.Users, user); login {
			note(&r.Logins, user)
		}
	}
	if r.otherShell(user, input); len(command) > 0 && r.depth < maxNesting {
		(&reader{r.Script, r.values, r.depth + 1, user}).command(command, "")
	}
}

func (r *reader) otherShell(user, text string) {
	if text != "" && r.depth < maxNesting {
		(&reader{r.Script, map[string]string{}, r.depth + 1, user}).read([]byte(text))
	}
}
