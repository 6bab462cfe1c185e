package redact

import "testing"

func TestMaskConfiguration(t *testing.T) {
	for text, want := range map[string]string{
		"port 1\nrequirepass abc\nport 2":   "port 1\nrequirepass ***\nport 2",
		"  masterauth a b\r\n":              "  masterauth ***\r\n",
		"tls-key-file-pass abc":             "tls-key-file-pass ***",
		"user bob on >abc >def ~* +@all":    "user bob on >*** >*** ~* +@all",
		"DB_PW=abc":                         "DB_PW=***",
		"export PGPASSWORD='a b'":           "export PGPASSWORD=***",
		"URL=postgres://app:abc@db/x":       "URL=postgres://app:***@db/x",
		`al Clear-Password := "a b"`:        "al Clear-Password := ***",
		"al:$6$saltsalt$abcdefghijk:1":      "al:***:1",
		"proxy_pass http://backend;":        "",
		"password required pam_unix.so":     "",
		"PermitEmptyPasswords no":           "",
		"password_encryption scram-sha-256": "",
	} {
		if want == "" {
			want = text
		}
		if got := MaskConfiguration(text); got != want {
			t.Errorf("%q became %q", text, got)
		}
	}
}
