package executor

import (
	"os"
	"strconv"
	"strings"
	"sync"
)

// ownerOutside reports whether uid is the ID that a user namespace shows for all users outside it. In such a namespace
// (an ordinary user's lab), root's own directories have that owner, and outside users cannot be told apart.
func ownerOutside(uid int) bool {
	overflow, inside := userNamespace()
	return inside && uid == overflow
}

var userNamespace = sync.OnceValues(func() (overflow int, inside bool) {
	m, err := os.ReadFile("/proc/self/uid_map")
	if err != nil {
		return 0, false
	}
	if f := strings.Fields(string(m)); len(f) == 3 && f[0] == "0" && f[1] == "0" && f[2] == "4294967295" {
		return 0, false
	}
	text, err := os.ReadFile("/proc/sys/kernel/overflowuid")
	if err != nil {
		return 0, false
	}
	overflow, err = strconv.Atoi(strings.TrimSpace(string(text)))
	return overflow, err == nil
})
