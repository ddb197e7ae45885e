package regex

import "strings"

// MatchesAlike reports whether a pattern matches the same texts in all dialects. It may report false for one that does.
func MatchesAlike(pattern string) bool {
	if strings.Contains(pattern, "[:") || strings.Contains(pattern, "[.") || strings.Contains(pattern, "[=") ||
		strings.Contains(strings.ReplaceAll(pattern, "(?:", ""), "(?") {
		return false
	}
	for {
		_, rest, found := strings.Cut(pattern, `\`)
		if !found || rest == "" {
			return true
		}
		if isWord(rune(rest[0])) && !strings.Contains("dDnrt_", rest[:1]) {
			return false
		}
		pattern = rest[1:]
	}
}

// FindsAlike is MatchesAlike for the positions of the matches and of their groups.
func FindsAlike(pattern string) bool {
	for _, choice := range []string{"|", ")*", ")+", ")?", "){", "*?", "+?", "??", "}?"} {
		if strings.Contains(pattern, choice) {
			return false
		}
	}
	return MatchesAlike(pattern)
}
