// Package consumername names the tables that skein consume keeps beside its target. Refreshes of rollups read them too.
package consumername

import (
	"fmt"
	"hash/crc32"
	"strings"
)

const (
	// OffsetsPrefix begins the name of a table of offsets.
	OffsetsPrefix = "skein_offsets_"
	// MaxBytes bounds a name.
	MaxBytes = 63
)

// Companion names a table that belongs to another. A hash stands for the end of a name that is too long.
func Companion(table, prefix, suffix string) string {
	if room := MaxBytes - len(prefix) - len(suffix); len(table) > room {
		hash := fmt.Sprintf("_%08x", crc32.ChecksumIEEE([]byte(table)))
		table = strings.ToValidUTF8(table[:room-len(hash)], "") + hash
	}
	return prefix + table + suffix
}
