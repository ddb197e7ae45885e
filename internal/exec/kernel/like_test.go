package kernel

import (
	"testing"
	"unicode/utf8"
)

// likeOracle matches by trying every length for each wildcard.
func likeOracle(s, p string) bool {
	if p == "" {
		return s == ""
	}
	r, n := utf8.DecodeRuneInString(p)
	switch r {
	case '%':
		for i := 0; ; {
			if likeOracle(s[i:], p[n:]) {
				return true
			}
			if i >= len(s) {
				return false
			}
			_, w := utf8.DecodeRuneInString(s[i:])
			i += w
		}
	case '_':
		if s == "" {
			return false
		}
		_, w := utf8.DecodeRuneInString(s)
		return likeOracle(s[w:], p[n:])
	}
	return len(s) >= n && s[:n] == p[:n] && likeOracle(s[n:], p[n:])
}

func FuzzLike(f *testing.F) {
	for _, p := range []string{"", "%", "a%", "%a", "%a%b%", "_%a_", "a_b", "__", "%_%", "a%_c", "é_%"} {
		f.Add("abacab", p)
		f.Add("é_a", p)
	}
	var c LikePattern // Nothing of an earlier pattern may remain.
	f.Fuzz(func(t *testing.T, s, p string) {
		if len(s) > 40 || len(p) > 12 || !utf8.ValidString(s) || !utf8.ValidString(p) {
			return
		}
		if err := c.Compile([]byte(p), 0); err != nil {
			t.Fatal(err)
		}
		if got, want := c.Match([]byte(s)), likeOracle(s, p); got != want {
			t.Fatalf("%q like %q: got %v, want %v", s, p, got, want)
		}
	})
}
