package sqllex

import "regexp"

var (
	// The words are those of PostgreSQL and of the dialects that users mistake for it.
	passwordWord = regexp.MustCompile(`(?is)\b(pas+wo?r?d|pwd|identified|secret)\b|\b(create|alter)\s+(or\s+replace\s+)?(user|role|group|login)\b`)
	stringText   = regexp.MustCompile(`(?s)'(?:\\.|''|[^'])*'?|\$(?:[A-Za-z_]\w*)?\$.*`)
)

// MayHoldPassword reports whether a text may set a password. The text need not be valid SQL.
func MayHoldPassword(text string) bool { return passwordWord.MatchString(text) }

// MaskStrings replaces the string constants in a text, which need not be valid SQL. Where the end
// of a string is in doubt, it masks the rest of the text.
func MaskStrings(text string) string { return stringText.ReplaceAllLiteralString(text, "'***'") }
