package xlsxtable

import (
	"bytes"
	"regexp"
	"unicode"
	"unicode/utf8"
)

// A lone text below a table is either a note, or a row whose other values are missing.
// This file tells them apart by how the values above it are written.

// traits are the features of a text that are common in notes and rare in names.
type traits uint8

const (
	hasColon traits = 1 << iota
	startsWithSign
	isSentence
	endsSentence
	isPhraseWithNumber
)

// style describes how some texts are written.
type style struct {
	traits    traits // those of any text
	mostWords int
}

func (s *style) add(other style) {
	*s = style{s.traits | other.traits, max(s.mostWords, other.mostWords)}
}

func styleOf(text []byte) (s style) {
	lowerCaseWords := 0
	for word := range bytes.FieldsSeq(text) {
		first, _ := utf8.DecodeRune(word)
		if s.mostWords == 0 && !unicode.IsLetter(first) && !unicode.IsDigit(first) {
			s.traits |= startsWithSign
		}
		if unicode.IsLower(first) && !nameParticles[string(word)] {
			lowerCaseWords++
		}
		s.mostWords++
	}
	if bytes.IndexByte(text, ':') >= 0 {
		s.traits |= hasColon
	}
	if lowerCaseWords > 0 && len(bytes.TrimRight(text, ".!")) < len(text) {
		s.traits |= endsSentence
	}
	if lowerCaseWords > 0 && s.mostWords > 2 {
		s.traits |= isSentence
	}
	if s.mostWords > 1 && bytes.ContainsFunc(text, unicode.IsDigit) {
		s.traits |= isPhraseWithNumber
	}
	return s
}

// nameParticles are the words in lower case that names of people and places have.
var nameParticles = map[string]bool{
	"and": true, "of": true, "da": true, "de": true, "del": true, "den": true, "der": true, "di": true, "la": true, "van": true, "von": true,
}

// fits reports whether a text could be one more of the texts.
func (s style) fits(text []byte) bool {
	own := styleOf(text)
	const longName = 4 // words
	return own.traits&^s.traits == 0 && own.mostWords <= max(s.mostWords+1, longName)
}

// noteWording matches the usual words of notes.
var noteWording = regexp.MustCompile(`(?i)^\s*((foot)?notes?|sources?|remarks?|legend)\s*(:|$)|` +
	`^\s*(as (of|at)|end of|copyright|(generated|exported|printed|prepared|created|updated) (by|on|at|from|with))\b|` +
	`^\s*((all )?(amounts|data|figures|numbers|prices|values) (are|as|from|in|is|(ex|in)clude)|do not (copy|distribute|edit))\b|` +
	`\b(confidential|provisional|preliminary|unaudited|internal use)\b`)
