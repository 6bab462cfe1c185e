package redact

import (
	"strings"
	"testing"
)

func TestScrub(t *testing.T) {
	s := NewScrubber([]string{"hunter2secret", "hunter2", "abc", "", "hunter2secret"})
	for _, tc := range []struct{ in, want string }{
		{"nothing here", "nothing here"},
		{"a hunter2secret b hunter2 abc", "a *** b *** abc"}, // abc is too short to be searched for
		{"fence: passwd=Str0ng&x, ip=1", "fence: passwd=***&x, ip=1"},
		{`{"password": "a b c", "user": "x"}`, `{"password": ***", "user": "x"}`},
		{`detail="\"api_key\": \"k1\" ok"`, `detail="\"api_key\": ***\" ok"`},
		{"--password pw1 --ip 1", "--password *** --ip 1"},
		{"login_pass: pw2", "login_pass: ***"},
		{"the password is asked for; tokens are not", "the password is asked for; tokens are not"},
		{"password=*** token=none", "password=*** token=none"},
		{"TOKEN=holdfast-join-1.eyJjIjoi_-x9 end", "TOKEN=*** end"},
		{"see holdfast-join-1.eyJjIjoi_-x9.", "see ***."},
		{"-----BEGIN EC PRIVATE KEY-----\nAAA\nBBB\n-----END EC PRIVATE KEY-----\nnext", "***\nnext"},
		{`k="-----BEGIN PRIVATE KEY-----\nAAA\nBBB"`, `k="***`},
		{"AAA+/=\nBBB\n-----END PRIVATE KEY-----\nnext", "***\nnext"},
		{"-----BEGIN CERTIFICATE-----\nAAA\n-----END CERTIFICATE-----", "-----BEGIN CERTIFICATE-----\nAAA\n-----END CERTIFICATE-----"},
		{"GET https://root:pw@bmc.example/x", "GET https://root:***@bmc.example/x"},
		{"+ curl -s -u admin:pw3 bmc.example", "+ curl -s -u admin:*** bmc.example"},
		{"curl --user='admin:pw4' bmc.example", "curl --user='admin:***' bmc.example"},
		{"docker run -u 1000:1000 db", "docker run -u 1000:1000 db"},
		{"Authorization: Bearer xyz", "Authorization: Bearer ***"},
	} {
		before := s.Hits
		got := string(s.Clean([]byte(tc.in)))
		if got != tc.want {
			t.Errorf("%q becomes %q, want %q", tc.in, got, tc.want)
		}
		if (s.Hits > before) != (tc.in != tc.want) {
			t.Errorf("%q: %d hits", tc.in, s.Hits-before)
		}
		if again := string(NewScrubber(nil).Clean([]byte(got))); again != got {
			t.Errorf("%q, cleaned again, becomes %q", got, again)
		}
	}
}

// No part of a key survives, wherever the key is cut.
func FuzzScrubLeavesNoKey(f *testing.F) {
	f.Add("log ", 10)
	f.Fuzz(func(t *testing.T, around string, cut int) {
		const line = "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgsecretsecretsecr"
		text := around + "\n-----BEGIN PRIVATE KEY-----\n" + line + "\n" + line + "\n-----END PRIVATE KEY-----\n" + around
		if cut < 0 || cut > len(text) {
			return
		}
		rest := text[cut:]
		if i := strings.IndexByte(rest, '\n'); cut > 0 && i >= 0 {
			rest = rest[i+1:] // as the collector does it: from a line's beginning
		}
		if got := string(NewScrubber([]string{line}).Clean([]byte(rest))); strings.Contains(got, line) {
			t.Errorf("%q is left of %q", got, rest)
		}
	})
}

func BenchmarkScrub(b *testing.B) {
	line := `time=2026-11-23T02:23:47.605Z level=INFO msg=start component=agent node=node2 kind=application resource=app took=11ms detail="the start script ended"` + "\n"
	text := []byte(strings.Repeat(line, 1<<20/len(line)))
	s := NewScrubber([]string{"MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgsecretsecretsecr", "0123456789abcdef0123456789abcdef", "hunter2"})
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		s.Clean(text)
	}
}

func TestLine(t *testing.T) {
	for in, want := range map[string]string{
		"login failed: password=abc123":                "login failed: password=***",
		"cannot connect as app/secret@db":              "cannot connect as app/***@db",
		"/usr/lib/systemd/system/getty@tty1 not found": "/usr/lib/systemd/system/getty@tty1 not found",
		"mail to admin@example.com failed":             "mail to admin@example.com failed",
	} {
		if got := Line(in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

// A secret is masked in the same way in collected logs, in a line of program output and in a sentence.
func TestAllOutputsMaskSecretsAlike(t *testing.T) {
	for _, in := range []string{"AWS_SECRET_ACCESS_KEY=MARK", "as app/MARK@db", "PGPASSWORD=MARK", "--private-key MARK",
		`PARAMS="hexadecimal_kg:MARK,passphrase:MARK,private_key:MARK"`, `detail="erlang_cookie=MARK"`, "password: MARK",
		"api_key: MARK", `{"access_key": "MARK"}`, "postgres://u:MARK@db/x", "password = MARK",
		"ENCRYPT=AGE-SECRET-KEY-1MARK", "age-secret-key-1MARK is no recipient"} {
		for way, got := range map[string]string{"log": string(NewScrubber(nil).Clean([]byte(in))), "line": Line(in), "sentence": Sentence(in)} {
			if strings.Contains(got, "MARK") || Sentence(got) != got {
				t.Errorf("%s: %q becomes %q, and then %q", way, in, got, Sentence(got))
			}
		}
	}
}

func TestOwnMessagesAreNotMasked(t *testing.T) {
	for _, in := range []string{"read the token: permission denied", "TOKEN= is missing", "/etc/passwd: no such file",
		"group tokenizer: 3 starts have failed", "dial secretdb:5432: refused", "SECRET_FILE=/etc/holdfast/mail",
		"read the secret: /etc/x is empty", "clmgr join cluster TOKEN=..."} {
		if got := Sentence(in); got != in {
			t.Errorf("%q becomes %q", in, got)
		}
	}
}

func TestJSON(t *testing.T) {
	for in, want := range map[string]string{
		`{"sentence":"a \"token\": \"x\" \u003c","yaml":"password=y"}`: `{"sentence":"a \"token\": ***\" \u003c","yaml":"password=y"}`,
		`{"sentences":["pwd=1","b","pwd=2"],"names":["pwd=3"]}`:        `{"sentences":["pwd=***","b","pwd=***"],"names":["pwd=3"]}`,
		`[{"name":"\"reason\":\"pwd=1\\","reason":"pwd=2"},"pwd=3"]`:   `[{"name":"\"reason\":\"pwd=1\\","reason":"pwd=***"},"pwd=3"]`,
		`{"error":{"code":"pwd=1","message":"pwd=2"}}`:                 `{"error":{"code":"pwd=1","message":"pwd=***"}}`,
		`{"why":"cut \`: `{"why":"cut \`,
	} {
		if got := string(JSON([]byte(in))); got != want {
			t.Errorf("%s becomes %s", in, got)
		}
	}
}
