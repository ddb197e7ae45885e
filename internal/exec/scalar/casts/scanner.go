package casts

import (
	"math"

	"skein/internal/base/i128"
)

// Scanner reads the parts of a date, time or interval from text.
type Scanner struct {
	// Rest is the text that has not been read.
	Rest []byte
}

// IsDigit reports whether c is an ASCII digit.
func IsDigit(c byte) bool { return c-'0' < 10 }

// IsLetter reports whether c is an ASCII letter.
func IsLetter(c byte) bool { return (c|0x20)-'a' < 26 }

// IsSpace reports whether c is ASCII white space.
func IsSpace(c byte) bool { return c == ' ' || c-'\t' < 5 }

// Done reports whether the text is used up.
func (s *Scanner) Done() bool { return len(s.Rest) == 0 }

// Peek returns the byte at an offset, or 0 past the end.
func (s *Scanner) Peek(offset int) byte {
	if offset >= len(s.Rest) {
		return 0
	}
	return s.Rest[offset]
}

// Skip consumes up to n bytes.
func (s *Scanner) Skip(n int) { s.Rest = s.Rest[min(n, len(s.Rest)):] }

// Accept consumes c if it is next.
func (s *Scanner) Accept(c byte) bool {
	if s.Done() || s.Rest[0] != c {
		return false
	}
	s.Rest = s.Rest[1:]
	return true
}

// AcceptWord consumes a word in any case if it is next.
func (s *Scanner) AcceptWord(word string) bool {
	for i := range len(word) {
		if c := s.Peek(i); c != word[i] && !(IsLetter(c) && c^0x20 == word[i]) {
			return false
		}
	}
	s.Skip(len(word))
	return true
}

// Spaces consumes white space and returns its length.
func (s *Scanner) Spaces() (n int) {
	for IsSpace(s.Peek(n)) {
		n++
	}
	s.Skip(n)
	return n
}

// Sign consumes an optional sign and returns 1 or -1.
func (s *Scanner) Sign() int64 {
	if s.Accept('-') {
		return -1
	}
	s.Accept('+')
	return 1
}

// Digits consumes up to limit digits and returns their value and count. The value
// saturates at math.MaxInt64.
func (s *Scanner) Digits(limit int) (n int64, width int) {
	for ; width < limit && IsDigit(s.Peek(width)); width++ {
		if n >= math.MaxInt64/10 {
			n = math.MaxInt64
		} else {
			n = n*10 + int64(s.Rest[width]-'0')
		}
	}
	s.Rest = s.Rest[width:]
	return n, width
}

func (s *Scanner) number() (n int64, width int) { return s.Digits(len(s.Rest)) }

// fraction reads an optional decimal point and its digits, scaled to so many places.
// It drops further digits.
func (s *Scanner) fraction(places int) int64 {
	if !s.Accept('.') {
		return 0
	}
	n, width := s.Digits(places)
	s.number()
	return n * i128.Pow10Int64[places-width]
}

// wordBuffer is longer than any keyword.
type wordBuffer [16]byte

// word consumes letters and returns as many as buf holds, in lower case.
func (s *Scanner) word(buf *wordBuffer) []byte {
	n := 0
	for ; IsLetter(s.Peek(0)); s.Skip(1) {
		if n < len(buf) {
			buf[n] = s.Rest[0] | 0x20
			n++
		}
	}
	return buf[:n]
}

// clock is a time as it was written.
type clock struct{ hour, minute, second, nanos int64 }

// clock reads the rest of h:m[:s[.f]] after its first number. Two numbers are minutes
// and seconds if they have a fraction or if minutesFirst is set.
func (s *Scanner) clock(first int64, minutesFirst bool) clock {
	s.Accept(':')
	c := clock{hour: first}
	c.minute, _ = s.number()
	if s.Accept(':') {
		c.second, _ = s.number()
	} else if minutesFirst || s.Peek(0) == '.' {
		c = clock{minute: c.hour, second: c.minute}
	}
	c.nanos = s.fraction(9)
	return c
}

// Offset reads a signed offset from UTC, as hh[:mm[:ss]] or hhmm, in seconds.
func (s *Scanner) Offset() (seconds int64, inRange bool) {
	sign := s.Sign()
	s.Spaces()
	h, width := s.number()
	var m, sec int64
	if width > 2 {
		h, m = h/100, h%100
	} else if s.Accept(':') {
		m, _ = s.number()
	}
	if s.Accept(':') {
		sec, _ = s.number()
	}
	return sign * (h*3600 + m*60 + sec), width > 0 && h < MaxZoneOffset/3600 && m < 60 && sec < 60
}
