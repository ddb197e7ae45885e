package semantics

import (
	"strings"

	"skein/catalog"
)

// A definition stores its Set in two places. A field of its descriptor has the numeric rules. A comment before its
// text names the other switches that are on, and the compatibility version, if the text depends on them.
const (
	CommentOpen  = "/* skein: "
	CommentClose = " */"
)

// Switch is a group of behaviors that is set and stored as one.
type Switch struct {
	Behaviors Set
	// Name, Off and On spell it in a comment.
	Name, Off, On string
}

// Switches cover Text and OwnScales. They are in the order of a stored comment. The list is never written to.
var Switches = []Switch{
	{NumericRules, catalog.NumericRulesSetting, "skein", "postgresql"},
	{FloatDivision, "integer_division", "on", "off"},
	{PreserveNames, "column_names", "fold", "preserve"},
	{DuckDBDialect, "dialect", "postgresql", "duckdb"},
	{DuckDBExpressions, "expressions", "skein", "duckdb"},
	{ValueRules, "value_rules", "skein", "postgresql"},
	{OwnScales, "scales", "fixed", "own"},
}

// Words spells the switches of some behaviors, with the values that they have in s.
func (s Set) Words(behaviors Set) (words []string) {
	for _, w := range Switches {
		switch {
		case !behaviors.Has(w.Behaviors):
		case s.Has(w.Behaviors):
			words = append(words, w.Name+"="+w.On)
		default:
			words = append(words, w.Name+"="+w.Off)
		}
	}
	return words
}

// WithWord applies one of Words. It returns s and false for any other word.
func (s Set) WithWord(word string) (_ Set, known bool) {
	name, value, _ := strings.Cut(word, "=")
	for _, w := range Switches {
		if name == w.Name && (value == w.On || value == w.Off) {
			return s.With(w.Behaviors, value == w.On), true
		}
	}
	return s, false
}

// Comment returns the comment with some words and a space after it, or "" for no words.
func Comment(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return CommentOpen + strings.Join(words, " ") + CommentClose + " "
}

func (s Set) storedComment() string {
	words := s.Words(s &^ NumericRules)
	if version := s.Version(); version != 0 && (version != DefaultVersion || s.Has(recorded)) {
		words = append(words, VersionWord(version))
	}
	return Comment(words)
}

// Mark returns SQL in its stored form, whose comment names the switches of the behaviors in s.
func Mark(text string, s Set) string {
	text, _ = Cut(text)
	return s.storedComment() + text
}

// Cut reverses Mark. The result lacks the numeric rules. A comment that Mark cannot have written stays in the text.
func Cut(stored string) (text string, s Set) {
	words, found := strings.CutPrefix(stored, CommentOpen)
	if !found {
		return stored, Skein
	}
	words, _, _ = strings.Cut(words, CommentClose)
	for word := range strings.FieldsSeq(words) {
		if version, ok := ParseVersion(word); ok {
			s = s.WithRecordedVersion(version)
		}
		s, _ = s.WithWord(word)
	}
	if text, found = strings.CutPrefix(stored, s.storedComment()); !found {
		return stored, Skein
	}
	return text, s &^ NumericRules
}

// Marked returns what the comment says of a stored query, of a stored expression, or of the SELECT of one.
func Marked(stored string) Set {
	_, s := Cut(strings.TrimPrefix(stored, "SELECT "))
	return s
}

// Of returns the behaviors of a definition.
func Of(stored string, rules catalog.NumericRules) Set { return Marked(stored).WithNumerics(rules) }

// Shown returns stored SQL for a message. Its comment has only the switches that a user can set.
func Shown(stored string) string {
	text, s := Cut(stored)
	return Mark(text, s&Text)
}
