package executor

import "testing"

func TestOnlyTheHostAndTheTimeOfALogAreLeftOut(t *testing.T) {
	host := namePattern("db1.example.test")
	for word, want := range map[string]string{
		"db1":                               "<host>",
		"--node=db1.example.test":           "--node=<host>",
		"/var/log/db1-2027-01-08_03:15.log": "/var/log/<host>-<time>log",
		"LOG=/run/v-031500.out":             "LOG=/run/v-<time>out",
		"db12":                              "db12",
		"/run/worker2.log":                  "/run/worker2.log",
		"/data/20270108":                    "/data/20270108",
		"/data/20270108/server.log":         "/data/20270108/server.log",
	} {
		if got := steadyWord(word, host); got != want {
			t.Errorf("%s becomes %s instead of %s", word, got, want)
		}
	}
}
