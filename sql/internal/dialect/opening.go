package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// Form is a kind of statement that PostgreSQL lacks. Its entry in openers defines which syntax tree represents it.
type Form int

// The forms. Plain is any statement of PostgreSQL.
const (
	Plain Form = iota
	Describe
	ShowCreate
	ReplaceTable
	Undrop
	Restore
	ShowSchemas
	ShowTables
	CreateMacro
	ViewIfNotExists
	ReplaceSequence
	SetVariable
	Use
	ReplaceType
	TypeIfNotExists
	EnumOfQuery
)

// openers has the statement rewrites by their first word. Each gets a cursor on that word.
var openers = map[string]func(cursor) (Form, []Edit){
	"call":     callListing,
	"comment":  macroAsFunction,
	"create":   create,
	"drop":     macroAsFunction,
	"desc":     describe,
	"describe": describe,
	"explain":  orReplace,
	"force":    forceCheckpoint,
	"install":  load,
	"load":     load,
	"pragma":   pragma,
	"reset":    variable,
	"restore":  restore,
	"select":   resetTotals,
	"set":      variable,
	"show":     show,
	"undrop":   undrop,
	"use":      use,
}

// Opening is how a statement begins.
type Opening struct {
	Word  string // the first one, in lower case
	Form  Form
	Edits []Edit // in order
}

// Open looks at the statement that begins with the lexer's next token.
func Open(lexer sqllex.Lexer) Opening {
	c := cursor{lexer: lexer}
	o := Opening{Word: c.next()}
	if open := openers[o.Word]; open != nil {
		o.Form, o.Edits = open(c)
	}
	return o
}

// cursor points at one token. Copy it to look ahead.
type cursor struct {
	sqllex.Token
	lexer sqllex.Lexer
}

func (c *cursor) word() string { return strings.ToLower(c.Text) }

// next advances, and returns the token in lower case.
func (c *cursor) next() string {
	c.Token = c.lexer.Next()
	return c.word()
}

// skip advances to the last of some words if they follow, and reports whether they do.
func (c *cursor) skip(words ...string) bool {
	ahead := *c
	for _, word := range words {
		if ahead.next() != word {
			return false
		}
	}
	*c = ahead
	return true
}

// nextName advances past a dotted name, and returns the token that follows it in lower case.
func (c *cursor) nextName() string {
	for {
		if c.next(); c.Kind != sqllex.Word && c.Kind != sqllex.QuotedName || c.next() != "." {
			return c.word()
		}
	}
}

// oneName is a statement that takes one name and nothing else. Any stray text after the name then causes a syntax error
// at the right position.
const oneName = "REINDEX TABLE"
