package lock

import (
	"os"
	"testing"
)

// cron and systemd give /dev/null as the input, under the name /dev/stdin. Signals must then reach the whole job.
func TestOtherDevicesAreNoTerminal(t *testing.T) {
	f, err := os.Open("/dev/./null")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if isTerminal(f) {
		t.Error("it counts as a terminal")
	}
}
