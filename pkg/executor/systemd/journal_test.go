package systemd

import "testing"

func TestFailureCauseIsReadFromJournal(t *testing.T) {
	const journal = `Starting nginx.service - A high performance web server and a reverse proxy server...
nginx: [emerg] unknown directive "htp" in /etc/nginx/nginx.conf:12
nginx: configuration file /etc/nginx/nginx.conf test failed
nginx.service: Control process exited, code=exited, status=1/FAILURE
nginx.service: Failed with result 'exit-code'.
Failed to start nginx.service - A high performance web server and a reverse proxy server.
`
	const want = `; its journal says: nginx: [emerg] unknown directive "htp" in /etc/nginx/nginx.conf:12; ` +
		`nginx: configuration file /etc/nginx/nginx.conf test failed`
	if got := causeIn(journal); got != want {
		t.Errorf("got %q", got)
	}
	if got := causeIn(""); got != "" {
		t.Errorf("an empty journal gives %q", got)
	}
}
