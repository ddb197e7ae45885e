package aggregate

import (
	"slices"
	"strings"
	"testing"
)

func TestTextWordsKeepTheOrder(t *testing.T) {
	var keys []string
	pieces := []string{"", "\x00", "a", "\xff", strings.Repeat("\x00", 9), strings.Repeat("a", 1023)}
	for i := range 6 * 6 * 6 {
		keys = append(keys, pieces[i/36]+pieces[i/6%6]+pieces[i%6])
	}
	slices.Sort(keys)
	for _, pivot := range keys {
		var s topState
		s.textWord([]byte(pivot))
		for i, key := range keys[1:] {
			if s.textWord([]byte(keys[i])) > s.textWord([]byte(key)) {
				t.Fatalf("with the pivot %q, %q sorts after %q", pivot, keys[i], key)
			}
		}
	}
}
