package linux

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"strings"
	"uuid"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// The code in exportfs*.go reads the output of exportfs(8) and writes its arguments.

// An exportEntry is one line of exportfs -s: a directory and one client.
type exportEntry struct {
	Directory, Client string
	Options           []string
}

// parseExports reads exportfs -s.
func parseExports(text string) ([]exportEntry, error) {
	var out []exportEntry
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		f := strings.Fields(line)
		if len(f) != 2 || !strings.HasPrefix(f[0], "/") || !strings.HasSuffix(f[1], ")") {
			return nil, fmt.Errorf("exportfs printed a line that Holdfast cannot read: %q", line)
		}
		client, options, ok := strings.Cut(strings.TrimSuffix(f[1], ")"), "(")
		if !ok || client == "" {
			return nil, fmt.Errorf("exportfs printed a line that Holdfast cannot read: %q", line)
		}
		out = append(out, exportEntry{Directory: mtab.Unescape(f[0]), Client: client, Options: strings.Split(options, ",")})
	}
	return out, nil
}

// clientsOf lists the clients of an export, with * for everybody.
func clientsOf(e *cluster.NFSExport) []string {
	if len(e.Clients) == 0 {
		return []string{"*"}
	}
	return e.Clients
}

// clientArg formats a client for exportfs. An IPv6 address is put in brackets.
func clientArg(client string) string {
	if address, bits, cut := strings.Cut(client, "/"); strings.Count(address, ":") > 1 && !strings.HasPrefix(address, "[") {
		if cut {
			return "[" + address + "]/" + bits
		}
		return "[" + address + "]"
	}
	return client
}

// fileSystemID returns the ID that identifies the export in clients' file handles. It must be the same on every node,
// or a move makes all handles stale. If the options set none, it is derived from the export's name and directory, so
// that it depends on no device number or file system UUID.
func fileSystemID(e *cluster.NFSExport) string {
	h := sha256.Sum256([]byte("holdfast nfs_export\x00" + e.Name + "\x00" + e.Directory))
	return uuid.UUID(h[:16]).String()
}

// exportOptions lists the options with which the directory is exported.
func exportOptions(e *cluster.NFSExport) []string {
	var out []string
	for o := range strings.SplitSeq(e.Options, ",") {
		if o != "" {
			out = append(out, o)
		}
	}
	has := func(prefix string) bool {
		for _, o := range out {
			if o == prefix || strings.HasPrefix(o, prefix+"=") {
				return true
			}
		}
		return false
	}
	if !has("rw") && !has("ro") {
		out = append(out, "rw")
	}
	if !has("fsid") {
		out = append(out, "fsid="+fileSystemID(e))
	}
	return out
}

// opposites pairs mutually exclusive options. One of each pair always applies, and exportfs shows the other if that
// applies instead.
var opposites = map[string]string{"rw": "ro", "ro": "rw", "sync": "async", "async": "sync", "root_squash": "no_root_squash",
	"no_root_squash": "root_squash", "all_squash": "no_all_squash", "no_all_squash": "all_squash"}

// Lacks lists the wanted options that an export does not have, as far as exportfs shows; exportfs omits defaults.
func (x exportEntry) Lacks(want []string) []string {
	shown := map[string]bool{}
	for _, o := range x.Options {
		shown[o] = true
	}
	var out []string
	for _, o := range want {
		if id, ok := strings.CutPrefix(o, "fsid="); ok && id == "root" {
			o = "fsid=0"
		}
		if strings.HasPrefix(o, "fsid=") && !shown[o] || shown[opposites[o]] && !shown[o] {
			out = append(out, o)
		}
	}
	return out
}

// missingClients lists the clients that have no export. exportfs shows a host by its full name, which may be quite
// different.
func missingClients(want []string, have []exportEntry) []string {
	left := map[string]bool{}
	for _, x := range have {
		left[sameClient(x.Client)] = true
	}
	var missing, hosts []string
	for _, c := range want {
		switch {
		case left[sameClient(c)]:
			delete(left, sameClient(c))
		case isHost(c):
			hosts = append(hosts, c)
		default:
			missing = append(missing, c)
		}
	}
	for _, c := range hosts {
		found := ""
		for l := range left {
			if isHost(l) && (found == "" || strings.HasPrefix(l, c+".")) {
				found = l
			}
		}
		if found == "" {
			missing = append(missing, c)
		}
		delete(left, found)
	}
	return missing
}

// sameClient normalises a client.
func sameClient(c string) string {
	c = strings.ToLower(strings.NewReplacer("[", "", "]", "").Replace(c))
	if c == "<world>" {
		return "*"
	}
	if p, err := netip.ParsePrefix(c); err == nil {
		return p.Masked().String()
	}
	if a, err := netip.ParseAddr(c); err == nil {
		return a.String()
	}
	return c
}

// isHost reports whether a client is a single host name.
func isHost(c string) bool {
	if strings.ContainsAny(c, "*?@/:") || c == "" {
		return false
	}
	_, err := netip.ParseAddr(c)
	return err != nil
}
