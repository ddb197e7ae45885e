// Package textcol infers the types of columns of text, and converts such columns.
//
// A Profile summarizes all values of a column. A type is inferred only if no value loses
// information by it. A Converter rewrites local spellings, such as decimal commas, and
// then calls the parser of the SQL cast from text.
package textcol

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/internal/files/textrows"
)

// Syntax is how messages write the options of a reader.
type Syntax uint8

// The syntaxes.
const (
	Flags     Syntax = iota // --date-format dmy
	Arguments               // date_format => 'dmy'
	Copy                    // date_format 'dmy'
)

// Empty stands for the empty text in a call of Option.
const Empty = "\x00"

// Option spells an option with an example value, or alone if value is "".
func (s Syntax) Option(name, value string) string {
	switch {
	case s == Copy:
		return strings.Replace(Arguments.Option(name, value), " => ", " ", 1)
	case value == Empty && s == Arguments:
		return name + " => ''"
	case value == Empty:
		return s.Option(name, "") + " ''"
	case s == Arguments && value == "":
		return "the option " + name
	case s == Arguments && (value == "true" || value == "false"):
		return name + " => " + value
	case s == Arguments:
		return name + " => " + sqllex.QuoteString(value)
	}
	flag := "--" + strings.ReplaceAll(name, "_", "-")
	switch {
	case value == "":
		return flag
	case value == "true" || value == "false":
		return flag + "=" + value
	case strings.Trim(value, "abcdefghijklmnopqrstuvwxyz0123456789-") == "":
		return flag + " " + value
	}
	return flag + " '" + strings.ReplaceAll(value, "'", `'\''`) + "'"
}

// Conventions are the user's options for the values of a file. Empty fields are detected.
type Conventions struct {
	// Nulls are the spellings of NULL, in every column. Without any, an unquoted empty
	// field is NULL, and so are the usual spellings in a column that cannot hold them.
	Nulls []string
	// QuotedNulls lets a quoted field of a text column match Nulls, unless it is empty.
	QuotedNulls bool
	// QuotedEmpty makes "" NULL if there are no Nulls. It is for a file that quotes even
	// its numbers, and so has no other way to spell NULL.
	QuotedEmpty bool
	// QuotedValues lets a quoted field that matches Nulls be a value, if its type has one.
	QuotedValues bool `json:",omitempty"`
	// Exported is set if COPY TO may have written the file with the same options.
	Exported bool `json:"-"`
	// True and False are spellings of booleans. They replace those that are detected.
	True, False []string
	Decimal     string // "." or ","
	Thousands   string // a mark, or None
	DateOrder   Order
	Patterns    Patterns `json:"-"` // a Spelling has the one that applies
	// DatePatternIsNested keeps the pattern of dates from applying to whole columns.
	DatePatternIsNested bool   `json:"-"`
	Zone                string // of timestamps without an offset; "" is UTC
	JSON                bool   // the values come from JSON, which has its own null
	Structs             bool   `json:"-"` // JSON objects are inferred as structs
	Times               bool   `json:"-"` // times of day are inferred
	Nested              Nested `json:"-"` // needs Structs
	Path                bool   // the values come from the names of folders, and are never NULL
	Sheet               bool   `json:",omitempty"` // the values come from the cells of a workbook
	Syntax              Syntax
	// DateHint replaces the hint that names the option date_format, for a reader that lacks the option.
	DateHint string `json:"-"`
}

// Nested selects the types that are inferred inside JSON values, besides structs and lists of scalars or structs.
type Nested struct {
	// Lists makes every array a list, and objects with very many or varying keys a map.
	Lists bool
	// Times infers the times of day in lists and structs, and the dates and timestamps in lists. It needs Lists.
	Times bool
}

// None is the value of an option that turns a feature off.
const None = "none"

// isNull reports whether a cell is NULL. If typed is set, the column cannot hold text.
func (c *Conventions) isNull(p []byte, kind textrows.Kind, typed bool) bool {
	switch {
	case c.JSON, c.Path:
		return kind == textrows.Null
	case c.Sheet:
		return c.isNullCell(p, kind, typed)
	case kind == textrows.Null:
		return true
	case c.Nulls == nil:
		return len(p) == 0 && (kind == textrows.Bare || c.QuotedEmpty) || typed && spellsNull(trim(p))
	case kind == textrows.Bare || typed || c.QuotedNulls && len(p) > 0:
		return slices.Contains(c.Nulls, string(p))
	}
	return false
}

// spellsNull reports whether p is empty, or NULL as a common program writes it.
func spellsNull(p []byte) bool {
	if len(p) == 0 {
		return true
	}
	if c := p[0]; len(p) < 2 || len(p) > 6 || c|0x20 != 'n' && c != '\\' && c != '#' && c != '<' && c != '(' {
		return false
	}
	for _, s := range [...]string{"null", "na", "n/a", "none", "nil", "nat", "#n/a", "<na>", "(null)"} {
		if strings.EqualFold(s, string(p)) {
			return true
		}
	}
	return string(p) == `\N`
}

// boolean looks p up in True and False.
func (c *Conventions) boolean(p []byte) (value, found bool) {
	has := func(words []string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, string(p)) })
	}
	value = has(c.True)
	return value, value || has(c.False)
}

func trim(p []byte) []byte {
	for len(p) > 0 && (p[0] == ' ' || p[0] == '\t') {
		p = p[1:]
	}
	for len(p) > 0 && (p[len(p)-1] == ' ' || p[len(p)-1] == '\t') {
		p = p[:len(p)-1]
	}
	return p
}
