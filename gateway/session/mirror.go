package session

import (
	"strings"
	"unicode/utf8"

	"skein/catalog"
)

var mirror = stored(catalog.MirrorSetting, "id of the mirror whose tables the session changes", "", "string", func(id string) (string, string) {
	if len(id) > 256 || !utf8.ValidString(id) || strings.ContainsRune(id, 0) {
		return "", "it has at most 256 bytes of UTF-8"
	}
	return id, ""
})

// Mirror returns the id of the mirror that the session belongs to, or "".
func (s *Settings) Mirror() string { return s.text(catalog.MirrorSetting) }
