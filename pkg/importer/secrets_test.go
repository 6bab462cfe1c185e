package importer

import "testing"

func TestPlainKeyIsSecretUnlessItIsFileOrMethod(t *testing.T) {
	for value, want := range map[string]bool{"c2VjcmV0c2VjcmV0": true, "/etc/ssl/server.key": false, "md5": false, "password": false} {
		for _, name := range []string{"key", "AUTH"} {
			if got := isSecret(name, value); got != want {
				t.Errorf("%s=%s: %v", name, value, got)
			}
		}
	}
	if !isSecret("auth", "a:b") {
		t.Error("a user with a short password is no secret")
	}
}
