package pgserver

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
)

// A ClientSetup has what decides whether a client can connect, besides the settings: the certificate, and the addresses of the hosts in pg_hba.conf.
type ClientSetup struct {
	// Hosts has the addresses that each host name of pg_hba.conf stands for on this node.
	Hosts map[string]string `json:"hosts,omitempty"`
	// Certificate is the one that the server shows, or nil.
	Certificate *Certificate `json:"certificate,omitempty"`
	// Unreloaded means that its file has another by now. WrongKey means that the key's file does not fit that file.
	Unreloaded bool `json:"-"`
	WrongKey   bool `json:"-"`
	// RoleEnds has, on a primary, the end of the password of each role that the cluster connects as.
	RoleEnds map[string]time.Time `json:"-"`

	loaded string // when the server last read its configuration
}

type door struct {
	Hosts       []string         `json:"hosts"`
	Loaded      string           `json:"loaded"`
	Certificate string           `json:"certificate"`
	Key         string           `json:"key"`
	Ends        map[string]int64 `json:"ends"`
}

// An address with a mask is no name, and neither is a suffix.
const doorQuery = `select json_build_object('loaded', extract(epoch from pg_conf_load_time())::text,
	'certificate', case when current_setting('ssl')::bool then current_setting('ssl_cert_file') end, 'key', current_setting('ssl_key_file'),
	'ends', (select json_object_agg(rolname, greatest(0, extract(epoch from least(rolvaliduntil, now() + '1 year')))::bigint) from pg_authid
		where rolvaliduntil is not null and rolpassword is not null and not pg_is_in_recovery()),
	'hosts', array(select distinct lower(address) from pg_hba_file_rules where netmask is null and error is null
		and database <> '{replication}' and address !~* '^(\.|(all|samehost|samenet|localhost)$)' order by 1 limit 64))`

const (
	lookupLimit  = 2 * time.Second
	lookupsLimit = 5 * time.Second
)

// ClientSetup looks at the running server. last is the result of the look before.
func (s Server) ClientSetup(ctx context.Context, nodes []string, last ClientSetup) (ClientSetup, error) {
	d, err := queryObject[door](ctx, s, doorQuery)
	if err != nil {
		return last, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupsLimit)
	defer cancel()
	w := ClientSetup{Hosts: map[string]string{}, RoleEnds: map[string]time.Time{}, loaded: d.Loaded}
	for _, role := range []string{cmp.Or(s.Params["repuser"], "postgres"), s.Params["monitor_user"]} {
		if end, ends := d.Ends[role]; ends {
			w.RoleEnds[role] = time.Unix(end, 0)
		}
	}
	if d.Certificate != "" {
		w.Certificate, w.WrongKey = s.readCertificate(ctx, s.inData(d.Certificate), s.inData(d.Key), nodes)
		// The server reads the file only at a start and at a reload.
		if old := last.Certificate; old != nil && last.loaded == w.loaded && (w.Certificate == nil || !w.Certificate.Until.Equal(old.Until)) {
			w.Certificate, w.Unreloaded = old, w.Certificate != nil
		}
	}
	for _, name := range d.Hosts {
		if namesNode(name, nodes) { // each node sees itself in its own way
			continue
		}
		if addresses := admitted(ctx, name); ctx.Err() == nil {
			w.Hosts[name] = addresses
		}
	}
	return w, nil
}

func namesNode(name string, nodes []string) bool {
	host, _ := os.Hostname()
	short := func(s string) string { s, _, _ = strings.Cut(strings.ToLower(s), "."); return s }
	return slices.ContainsFunc(append([]string{host, "localhost"}, nodes...), func(node string) bool { return short(node) == short(name) })
}

// admitted lists the addresses that a rule with the name matches: the server looks up a client's name, and then that
// name's addresses. A lookup that fails would fail the server too.
func admitted(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	found, _ := resolve(ctx, name)
	slices.SortFunc(found, netip.Addr.Compare)
	var out []string
	for _, address := range slices.Compact(found) {
		names, _ := net.DefaultResolver.LookupAddr(ctx, address.String())
		if !address.IsLoopback() && len(names) > 0 && strings.EqualFold(strings.TrimSuffix(names[0], "."), name) {
			out = append(out, address.String())
		}
	}
	return strings.Join(out, ", ")
}

// OtherHosts lists the names that stand for other addresses at another server.
func (w ClientSetup) OtherHosts(other ClientSetup) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Hosts)), func(name string) bool {
		theirs, known := other.Hosts[name]
		return !known || theirs == w.Hosts[name]
	})
}
