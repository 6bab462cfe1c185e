package mtab

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// generic are the options that mount(8) handles itself or turns into flags. Most also exist with "no" in front.
var generic = strings.Fields(`defaults ro rw exec suid dev sync async dirsync remount bind rbind move sub silent loud mand
	atime diratime relatime strictatime lazytime iversion symfollow private rprivate slave rslave shared rshared unbindable
	runbindable auto user users owner group _netdev fail comment loop offset sizelimit encryption helper uhelper
	context fscontext defcontext rootcontext seclabel`)

func isGeneric(key string) bool {
	return slices.Contains(generic, key) || slices.Contains(generic, strings.TrimPrefix(key, "no")) ||
		strings.HasPrefix(strings.ToLower(key), "x-") || strings.HasPrefix(key, "verity.")
}

// CheckOptions returns an error only if the driver itself rejects an option as unknown or its value as bad. If the kernel or
// the driver cannot be queried, all options pass.
func CheckOptions(fsType, options string) error {
	fd, err := unix.Fsopen(fsType, unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	for _, option := range split(options) {
		key, value, hasValue := strings.Cut(option, "=")
		if key == "" || isGeneric(key) {
			continue
		}
		if hasValue {
			err = unix.FsconfigSetString(fd, key, value)
		} else {
			err = unix.FsconfigSetFlag(fd, key)
		}
		if said := complaint(fd); errors.Is(err, unix.EINVAL) && said != "" {
			return fmt.Errorf("the kernel refuses the option %q (%q)", option, said)
		}
	}
	return nil
}

// complaint reads the messages that the kernel has left on the descriptor, and returns one about a bad option.
func complaint(fd int) (found string) {
	buffer := make([]byte, 1024)
	for range 8 { // the kernel keeps no more
		n, err := unix.Read(fd, buffer)
		if err != nil || n <= 0 {
			break
		}
		text := strings.TrimSpace(strings.TrimPrefix(string(buffer[:n]), "e "))
		if strings.Contains(text, "Unknown parameter") || strings.Contains(text, "Bad value") {
			found = text
		}
	}
	return found
}

// split divides at commas outside double quotes, as mount(8) does for SELinux contexts.
func split(options string) []string {
	quoted := false
	return strings.FieldsFunc(options, func(r rune) bool {
		quoted = quoted != (r == '"')
		return r == ',' && !quoted
	})
}
