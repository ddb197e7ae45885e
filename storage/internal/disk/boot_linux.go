package disk

import (
	"os"
	"strings"
)

// BootID returns an id that changes when the machine restarts, or "" if there is
// none.
func BootID() string {
	b, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
