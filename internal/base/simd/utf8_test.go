package simd

import (
	"bytes"
	"testing"
	"unicode/utf8"
)

// The bytes are the first and the last of each class, in all sequences of four, across each border of the kernel's steps.
func TestValidUTF8AgreesWithTheLibrary(t *testing.T) {
	classes := []byte{0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0, 0xc1, 0xc2, 0xdf, 0xe0, 0xe1, 0xed, 0xef, 0xf0, 0xf1, 0xf4, 0xf5, 0xff}
	n := len(classes)
	for _, place := range []struct{ at, length int }{{0, 64}, {29, 64}, {30, 97}, {31, 97}, {60, 64}, {62, 130}, {61, 65}, {91, 95}} {
		text := bytes.Repeat([]byte{'a'}, place.length)
		for i := range n * n * n * n {
			copy(text[place.at:], []byte{classes[i%n], classes[i/n%n], classes[i/n/n%n], classes[i/n/n/n]})
			if got := ValidUTF8(text); got != utf8.Valid(text) {
				t.Fatalf("ValidUTF8(%q) = %t", text, got)
			}
		}
	}
}

func TestValidUTF8OfLongText(t *testing.T) {
	text := bytes.Repeat([]byte("aж€😀"), 300_000)
	if !ValidUTF8(text) {
		t.Fatal("valid text is refused")
	}
	for _, at := range []int{1 << 20, 1<<20 + 31, 1<<20 + 32, 2<<20 + 40, len(text) - 1} {
		if damaged := append(append(bytes.Clone(text[:at]), 0xff), text[at+1:]...); ValidUTF8(damaged) {
			t.Errorf("the error at %d is missed", at)
		}
	}
}
