package redact

import (
	"slices"
	"strings"
	"testing"
)

// command takes a command whose words are separated by |.
func command(text string) Setting {
	words := strings.Split(text, "|")
	return Command(words[0], words[1:])
}

func TestArgumentsAreMaskedAndRestored(t *testing.T) {
	for in, want := range map[string]string{
		"/bin/mysqladmin|--password=MARK|ping":               "/bin/mysqladmin|--password=***|ping",
		"/bin/mysqladmin|-uroot|-pMARK|ping":                 "/bin/mysqladmin|-uroot|-p***|ping",
		"/bin/mysqladmin|-p1234":                             "/bin/mysqladmin|-p***",
		"/bin/mysqladmin|-ppassword":                         "/bin/mysqladmin|-p***",
		"/ha/check|-pMARK2|https://app:MARK@localhost/x":     "/ha/check|-p***|https://app:***@localhost/x",
		"/bin/redis-cli|-p|6379|-a|MARK|ping":                "/bin/redis-cli|-p|6379|-a|***|ping",
		"/bin/sshpass|-p|1234|ssh|-p|22|db":                  "/bin/sshpass|-p|***|ssh|-p|22|db",
		"/ha/start|--password|MARK and MARK|--port|1":        "/ha/start|--password|***|--port|1",
		"/ha/start|-password|MARK|-dbpassword|MARK":          "/ha/start|-password|***|-dbpassword|***",
		"/ha/start|--password=MARK MARK;MARK,a=MARK":         "/ha/start|--password=***",
		"/ha/start|--password=;MARK'MARK":                    "/ha/start|--password=***",
		"/bin/env|PGPASSWORD=MARK MARK|psql":                 "/bin/env|PGPASSWORD=***|psql",
		"/bin/curl|-sfu|me:MARK|localhost":                   "/bin/curl|-sfu|me:***|localhost",
		"/bin/curl|-H|Authorization: Bearer MARK":            "/bin/curl|-H|Authorization: Bearer ***",
		"/bin/sh|-c|redis-cli -a 'MARK MARK' ping":           "/bin/sh|-c|redis-cli -a '***' ping",
		"/bin/sh|-c|mysql -p'MARK MARK' -e 'select 1'":       "/bin/sh|-c|mysql -p'***' -e 'select 1'",
		"/bin/su|-|db|-c|psql 'user=a password=MARK host=b'": "/bin/su|-|db|-c|psql 'user=a password=*** host=b'",
		"/ha/start|postgres://a:MARK/MARK@MARK@db/x":         "/ha/start|postgres://a:***@db/x",
		`/ha/start|{"user": "a", "password": "MARK\"MARK"}`:  `/ha/start|{"user": "a", "password": "***"}`,
	} {
		stored := command(in)
		if got := strings.Join(stored.Masked(), "|"); got != want {
			t.Errorf("%s becomes %s, want %s", in, got, want)
		}
		for _, added := range []string{"", "|--verbose"} {
			words, complete := command(want + added).Unmasked(stored)
			if got := strings.Join(words, "|"); got != in+added || !complete {
				t.Errorf("%s is restored as %s (complete: %v)", want+added, got, complete)
			}
		}
	}
}

func TestHarmlessArgumentsStay(t *testing.T) {
	for _, in := range []string{"/bin/pg_isready|-p|5432", "/bin/pg_isready|-p5432", "/sbin/haproxy|-p|/run/x.pid", "/sbin/haproxy|-p/run/X.pid",
		"/lib/check_tcp|-p|5432", "/lib/check_disk|-p|/var", "/lib/check_procs|-a|nginx", "/ha/mysql_start|-p|3306", "/ha/mysql_start|-p|/run/x.pid",
		"/bin/find|/x|-print|-perm|600", "/bin/docker|run|-p8080:80|-p|443:443|-u|1000:1000", "/bin/psql|--no-password|-h|db",
		"/bin/systemctl|--no-ask-password|start|db", "/ha/start|--password-file|/etc/x|--password-file=/etc/y", "/bin/mkdir|-p|x|-pv",
		"/ha/start|secretdb:5432|http://db:80/a@b|--key=/etc/x.key|--auth=md5", "/bin/echo|***", "/bin/sh|-c|mysql -e x && mkdir -p x"} {
		if got := strings.Join(command(in).Masked(), "|"); got != in {
			t.Errorf("%s becomes %s", in, got)
		}
		if words, complete := command(in).Unmasked(Setting{}); !complete || strings.Join(words, "|") != in {
			t.Errorf("%s is not taken as it stands: %q", in, words)
		}
	}
}

func TestEditsAroundAMask(t *testing.T) {
	for _, tc := range []struct{ stored, edited, want string }{
		{"/x|user=a password=OLD", "/x|user=b password=*** port=1", "/x|user=b password=OLD port=1"},
		{"/x|--password=OLD", "/x|--password=NEW", "/x|--password=NEW"},
		{"/x|--password=OLD", "/x|--password=***NEW", "/x|--password=***NEW"},
		{"/x|--password=ONE|--token=TWO", "/y|--token=***|--password=***", "/y|--token=TWO|--password=ONE"},
		{"/x|--password=ONE|--password=TWO", "/x|--password=NEW|--password=***", "/x|--password=NEW|--password=TWO"},
		{"/x|--password=ONE|--password=TWO", "/x|--password=***", ""},
		{"/x|--password=OLD", "/x|--token=***", ""},
		{"/x", "/x|--password=***", ""},
		{"/redis-cli|-a|OLD", "/wrapper|-a|***", ""},
	} {
		words, complete := command(tc.edited).Unmasked(command(tc.stored))
		if got := strings.Join(words, "|"); complete != (tc.want != "") || complete && got != tc.want {
			t.Errorf("%s, edited to %s: %s (complete: %v), want %q", tc.stored, tc.edited, got, complete, tc.want)
		}
	}
}

func TestSecretsInsideAParameter(t *testing.T) {
	for in, want := range map[string]string{
		"user=rep password=MARK":                 "user=rep password=***",
		"user=rep password='MARK MARK' host=a":   "user=rep password='***' host=a",
		"username=a,password=MARK,MARK,vers=3.0": "username=a,password=***,vers=3.0",
		"Server=a;Pwd=MARK;Database=b":           "Server=a;Pwd=***;Database=b",
		"-u root -pMARK2":                        "-u root -p***",
	} {
		s := Parameter("options", in)
		if got := s.Masked()[0]; got != want || !slices.ContainsFunc(s.Secrets(), func(v string) bool { return strings.HasPrefix(v, "MARK") }) {
			t.Errorf("%s becomes %s, want %s; its secrets are %q", in, got, want, s.Secrets())
		}
	}
}

func TestCommandsInLogsAreMasked(t *testing.T) {
	for in, want := range map[string]string{
		"clmgr add resource_group web CHECK=/ha/redis-cli -a MARK ping": "clmgr add resource_group web CHECK=/ha/redis-cli -a *** ping",
		`cause="+ mysqladmin -pMARK" exit=1`:                            `cause="+ mysqladmin -p***" exit=1`,
		"pg_isready -p 5432 has failed":                                 "pg_isready -p 5432 has failed",
	} {
		for _, style := range []Style{Prose, Output} {
			if got, _ := Mask(in, style); got != want {
				t.Errorf("%s becomes %s", in, got)
			}
		}
	}
}

// No text makes the search fail, and a masked setting always leads back to the stored one.
func FuzzMaskedSettingIsRestored(f *testing.F) {
	for _, seed := range []string{"mysql -p'a b' --password=\"", "curl --user=' -u a: -", "password=\n", "a://b:c@d -p"} {
		f.Add(seed, "-p")
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		Mask(a+b, Prose)
		stored := Command("/bin/curl", []string{b, a})
		if words, complete := Command("/bin/curl", stored.Masked()[1:]).Unmasked(stored); !complete || words[1] != b || words[2] != a {
			t.Errorf("%q and %q become %q", b, a, words)
		}
	})
}

func TestSecretsAreFoundByPositionAndShortName(t *testing.T) {
	for want, values := range map[bool][]string{
		true: {"curl -sfu me:x localhost", "curl -sume:x localhost", "curl --user=me:x localhost", "ldapsearch -xw x", "smbclient -U me%x",
			"--wsrep_sst_auth=root:x", "-y hmac-sha256:name:x", "bindpw=x", "connect --psk x", "jdbc:oracle:thin:me/x@db", "me:x@tcp(db)/shop",
			"https://hooks.slack.com/services/T/B/x", "https://api.telegram.org/bot1:x/send", "https://chat.example/send?key=x"},
		false: {"curl -sf localhost", "mysql -uapp shop", "auth=md5 host=db:5432", "auth=https://login.example",
			"jdbc:oracle:thin:@db:1521/shop", "/etc/hooks/start-the-application"},
	} {
		for _, value := range values {
			if Text(value).Holds() != want {
				t.Errorf("%q: secret is %v, want %v", value, !want, want)
			}
		}
	}
}

func TestPlainKeyIsSecretUnlessItIsFileOrMethod(t *testing.T) {
	for value, want := range map[string]bool{"c2VjcmV0c2VjcmV0": true, "/etc/ssl/server.key": false, "md5": false, "password": false} {
		for _, name := range []string{"key", "AUTH"} {
			if got := Parameter(name, value).Holds(); got != want {
				t.Errorf("%s=%s: %v", name, value, got)
			}
		}
	}
	if !Parameter("auth", "a:b").Holds() {
		t.Error("a user with a short password is no secret")
	}
}
