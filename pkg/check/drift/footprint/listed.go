package footprint

import (
	"bytes"
	"cmp"
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// A configuration may name a directory in place of its files, as haproxy's does for certificates.

var (
	// placeKey matches the end of a key that names a place to work in or to search, whose files are not read as a whole.
	placeKey = regexp.MustCompile(`(?i)(base|root|prefix|home|alias|location|directory(match)?|\b(ch)?dir|` +
		`(data|log|spool|queue|te?mp|cache|work|upload|state|store|storage|backup|archive|session)[\w.-]*|(\b|_|ssl)ca[\w-]*(path|dir))[\s"'=:>(]*$`)
	// ofTheSystem matches the system's store of authorities, and the files that a package makes for each node.
	ofTheSystem = regexp.MustCompile(`^/etc/(ssl/certs|pki/ca-trust)/|/[[:xdigit:]]{8}\.r?\d$|snakeoil|/localhost\.\w+$|/\.`)
)

// A listing is a path that a text names, with the pattern of the files that are meant if it is a directory.
type listing struct{ dir, pattern string }

var wildcard = regexp.MustCompile(`^\*[\w.*-]*`)

// patternAt reads the text around a path. It returns "" if the files of such a directory are not meant.
func patternAt(before, after []byte) string {
	const longest = 40 // of a key, or a pattern
	key := before[max(0, len(before)-longest):]
	if placeKey.Match(key[bytes.LastIndexByte(key, '\n')+1:]) || len(after) > 0 && strings.ContainsRune("$%{<[?", rune(after[0])) {
		return ""
	}
	return cmp.Or(string(wildcard.Find(after[:min(len(after), longest)])), "*")
}

// inForce leaves out notes, and the sites that Debian keeps beside the enabled ones.
func inForce(path string) bool {
	return !strings.Contains(path, "-available/") && !document.MatchString(path)
}

// addListed adds the certificates, keys, lists and settings in a directory that the configuration names, as if it named
// each. It leaves out a directory that the application writes to.
func (d *describer) addListed(ctx context.Context, a *drift.Application, x listing, user string) {
	dir, e := x.dir, d.at(x.dir)
	if e.place != onSystem || !e.is(unix.S_IFDIR) || shellscript.Fleeting(e.real+"/") || shellscript.OfSystem(e.real+"/") ||
		ofTheSystem.MatchString(dir+"/") || ownOutput.MatchString(dir+"/") || d.files[dir].Role == drift.Output ||
		e.uid != 0 && slices.Contains(a.Running.Users, e.uid) && !below(e.real, "/etc") {
		return
	}
	names := d.names(e)
	if len(names) > maxTreeFiles {
		d.unchecked(dir + ", which has too many files")
		return
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		if isLeftover(name) || document.MatchString(path) || ofTheSystem.MatchString(path) || string(d.anonymous([]byte(name))) != name {
			continue
		}
		meant, _ := filepath.Match(x.pattern, name) // the pattern has only stars
		if meant && (listName.MatchString(name) || keyName.MatchString(name)) && d.at(path).is(unix.S_IFREG) {
			d.inListed[path] = true
			d.named(ctx, a, path, user)
		}
	}
}

// keyName matches certificates and keys, and listName settings and lists. Any other file is left unread, because it may be data.
var keyName, listName = regexp.MustCompile(`\.(pem|crt|cer|cert|key)(\.(rsa|ecdsa))?$`), regexp.MustCompile(`\.(conf|cnf|cfg|ini|properties|env|map|lst|list|acl)$`)
