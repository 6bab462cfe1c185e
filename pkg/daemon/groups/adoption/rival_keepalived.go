package adoption

import (
	"io/fs"
	"net/netip"
	"path"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// readKeepalived reads the addresses that keepalived moves. Those that it only balances are not its own.
func readKeepalived(root fs.FS, file string) (finder, error) {
	words, err := wordsOf(root, file, map[string]bool{})
	if err != nil {
		return nil, err
	}
	var addresses []string
	inside := false
	for i, word := range words {
		switch {
		case word == "virtual_ipaddress" || word == "virtual_ipaddress_excluded":
			inside = true
		case word == "}":
			inside = false
		case inside && words[i-1] != "brd" && words[i-1] != "peer":
			addresses = append(addresses, word)
		}
	}
	return func(d *cluster.Definition, g *cluster.ResourceGroup) (string, bool) {
		for _, address := range addresses {
			if resource := addressIn(d, g, address); resource != "" {
				return resource, false
			}
		}
		return "", false
	}, nil
}

var braces = strings.NewReplacer("{", " { ", "}", " } ")

// wordsOf returns the words of a file and of those that it includes, without comments.
func wordsOf(root fs.FS, file string, seen map[string]bool) ([]string, error) {
	seen[file] = true
	data, err := fs.ReadFile(root, file)
	if err != nil {
		return nil, err
	}
	var out []string
	for line := range strings.Lines(string(data)) {
		if i := strings.IndexAny(line, "#!"); i >= 0 {
			line = line[:i]
		}
		words := strings.Fields(braces.Replace(line))
		if len(words) != 2 || !strings.HasPrefix(words[0], "include") {
			out = append(out, words...)
			continue
		}
		pattern := strings.Trim(words[1], `"`)
		if !path.IsAbs(pattern) {
			pattern = path.Join("/", path.Dir(file), pattern)
		}
		files, _ := fs.Glob(root, path.Clean(pattern)[1:]) // keepalived too skips what it cannot include
		for _, f := range files {
			if !seen[f] {
				more, _ := wordsOf(root, f, seen)
				out = append(out, more...)
			}
		}
	}
	return out, nil
}

// addressIn names the address if it is one of the group's, and otherwise returns "". Prefix lengths do not count.
func addressIn(d *cluster.Definition, g *cluster.ResourceGroup, address string) string {
	theirs := addressOf(address)
	for _, name := range g.ServiceIPs {
		if ip := d.ServiceIP(name); ip != nil && theirs.IsValid() && addressOf(ip.Address) == theirs {
			return "address " + theirs.String()
		}
	}
	return ""
}

func addressOf(text string) netip.Addr {
	text, _, _ = strings.Cut(text, "/")
	a, _ := netip.ParseAddr(text) // the caller checks it
	return a
}
