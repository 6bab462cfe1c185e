package host

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// ResidentSize returns how many bytes of this process are in memory, including the files that it has mapped.
func ResidentSize() (int, error) {
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return 0, err
	}
	var size, resident int
	if _, err := fmt.Sscan(string(statm), &size, &resident); err != nil {
		return 0, fmt.Errorf("read /proc/self/statm: %w", err)
	}
	return resident * os.Getpagesize(), nil
}

// ShedProgram unmaps the pages of this program's code and constants. Those that are still needed come back from the page
// cache when they are next used. Most were touched only once, by the initialisation of a package or a rare request, or
// are the neighbours that the kernel maps with each page.
func ShedProgram() error {
	areas, err := programAreas()
	for _, a := range areas {
		if _, _, errno := unix.Syscall(unix.SYS_MADVISE, a.start, a.end-a.start, unix.MADV_DONTNEED); errno != 0 {
			return fmt.Errorf("give back the program's pages: %w", errno)
		}
	}
	return err
}

type area struct{ start, end uintptr }

// programAreas lists the read-only mappings of the program's file that have no changed page, which would be lost. A
// loader leaves such pages where it has relocated constants.
var programAreas = sync.OnceValues(func() ([]area, error) {
	self, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return nil, err
	}
	f, err := os.Open("/proc/self/smaps")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var out []area
	var next area
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		switch words := strings.Fields(lines.Text()); {
		case len(words) < 2:
		case !strings.HasSuffix(words[0], ":"): // a new mapping
			next = area{}
			if strings.HasSuffix(lines.Text(), " "+self) && !strings.Contains(words[1], "w") {
				if _, err := fmt.Sscanf(words[0], "%x-%x", &next.start, &next.end); err != nil {
					return nil, fmt.Errorf("read /proc/self/smaps: %w", err)
				}
			}
		case words[0] == "Anonymous:" && words[1] == "0" && next.end != 0:
			out = append(out, next)
		}
	}
	return out, lines.Err()
})
