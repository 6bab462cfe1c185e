package redact

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestName(t *testing.T) {
	for want, names := range map[bool]string{
		true: "password passwd PGPASSWORD MYSQL_PWD test_pass passphrase hexadecimal_kg private_key erlang_cookie " +
			"access_key AWS_SECRET_ACCESS_KEY apiKey api-key token community snmp_priv_passwd client_secret",
		false: "ip login key passive use_cookies password_script token_file erlang_cookie_file public_key private_ip",
	} {
		for name := range strings.FieldsSeq(names) {
			if Name(name) != want || want && !Mentioned("a "+name+"=b") {
				t.Errorf("%s: secret is %v, want %v", name, Name(name), want)
			}
		}
	}
}

// suspect is much wider than the list, and does not depend on it.
var suspect = regexp.MustCompile(`(?i)pass|pw|secret|token|key|kg|cookie|cred|auth|communit|phrase`)

// harmless lists the suspect parameters in the packages fence-agents and resource-agents that, by their descriptions,
// hold no secret.
var harmless = strings.Fields(`
	snmpwalk_path auth auth_url snmp_auth_prot use_cookies smb_passdb_backend ARP_BACKGROUND background diskgroup
	key key_value tlskey replication_master_ssl_key`) // a SCSI reservation, a value in etcd, and two paths

// Every parameter of an installed agent that sounds like a secret is either masked or has been reviewed as harmless.
func TestListCoversInstalledAgents(t *testing.T) {
	found := map[string]string{}
	collect := func(pattern string, parameter *regexp.Regexp) {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			for _, m := range parameter.FindAllSubmatch(contentOf(t, file), -1) {
				found[string(m[1])] = filepath.Base(file)
			}
		}
	}
	// The manual pages are made from the metadata. Asking each agent would start Python a hundred times.
	collect("/usr/share/man/man8/fence_*.8.gz", regexp.MustCompile(`(?m)^\.B (\w+)$`))
	collect("/usr/share/man/man8/fence_*.8.gz", regexp.MustCompile(`Obsoletes: (\w+)`))
	collect("/usr/lib/ocf/resource.d/heartbeat/*", regexp.MustCompile(`<parameter\s+name="(\w+)"`))
	if len(found) < 100 {
		t.Skip("the packages fence-agents and resource-agents are not installed")
	}
	for name, agent := range found {
		place := strings.HasSuffix(name, "file") || strings.HasSuffix(name, "script")
		if want := !place && !slices.Contains(harmless, name); suspect.MatchString(name) && Name(name) != want {
			t.Errorf("parameter %s of %s: secret is %v", name, agent, Name(name))
		}
	}
}

func contentOf(t *testing.T, file string) []byte {
	f, err := os.Open(file)
	if err != nil {
		return nil // a link to a package that is not installed
	}
	defer f.Close()
	var r io.Reader = f
	if strings.HasSuffix(file, ".gz") {
		if r, err = gzip.NewReader(f); err != nil {
			t.Fatal(err)
		}
	}
	b, _ := io.ReadAll(r) // a directory has no parameters
	return b
}
