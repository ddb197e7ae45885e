package vectest

import (
	"slices"
	"testing"

	"skein/internal/exec/mem"
)

// MustBeEmpty fails the test if any memory of b is still reserved.
func MustBeEmpty(t *testing.T, b *mem.Budget) {
	t.Helper()
	if used := b.Used(); used != 0 {
		t.Errorf("%d bytes of the budget were not given back", used)
	}
}

// Must returns v, or panics if err is not nil.
func Must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// EqualTexts fails the test at the first row in which got and want differ.
func EqualTexts(t *testing.T, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		return
	}
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			var g, w string
			if i < len(got) {
				g = got[i]
			}
			if i < len(want) {
				w = want[i]
			}
			t.Fatalf("%d rows instead of %d; row %d is %q instead of %q", len(got), len(want), i, g, w)
		}
	}
}
