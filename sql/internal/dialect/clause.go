package dialect

import (
	"iter"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// clauses lists the rewrites within a statement. Each reads the text that the previous rewrite produced.
var clauses = []func(*text){
	newest(showSubquery), copyFile, usingCompression, generatedColumn, shortMerge, newest(limitPercent), newest(starPattern), newest(unpackedColumns),
	summarize, pivotStatement, usingSample, lambda, comprehension,
	trailingComma, mapType, mapLiteral, structType, structLiteral, intervalCount, insertOr, insertBy, byName, fromFirst, stringAlias, filePath,
	newest(tableSample), pivot, bareValues, columnsOfStar, prefixAlias, qualifiedReplace, starModifiers, positionalJoin, semiJoin,
	notNull, newest(steppedSlice), chainedCall, copyPartition, copyPath,
	asOf, byAll, copyFormat, fileArguments, bareFilter, nullTreatment, qualify, tryCast, listLiteral, subscript, inList,
	glob,
}

// newest marks all edits of a rewrite as Edit.Newest.
func newest(rewrite func(*text)) func(*text) {
	return func(x *text) {
		rewrite(x)
		for i := range x.edits {
			x.edits[i].Newest = true
		}
	}
}

// Clauses rewrites a text that the grammar has refused. It skips a statement if accepted reports true for an offset of
// that statement in the original text.
func Clauses(r Rewritten, accepted func(offset int) bool) Rewritten {
	x := tokenize(r.SQL)
	for _, rewrite := range clauses {
		rewrite(x)
		x.edits = slices.DeleteFunc(x.edits, func(e Edit) bool { return accepted(r.Original(e.From)) })
		if len(x.edits) > 0 {
			r = r.Apply(x.edits)
			x = tokenize(r.SQL)
		}
	}
	return r
}

// text holds the tokens of a request, and collects the edits.
type text struct {
	tokens []token // the last one is of kind EOF
	edits  []Edit
}

type token struct {
	sqllex.Token
	word string // Text in lower case
	// scope is the index of the innermost open bracket, or else of the semicolon before the
	// statement, or else -1. A closing bracket and a semicolon belong to the scope that they end.
	scope int
	// closer is the index of the bracket that closes this one, or 0.
	closer int
	// clause is the first word of the last clause that began before the token in its scope, or "".
	clause string
}

func tokenize(sql string) *text {
	x, lexer, scope := &text{}, sqllex.New(sql), -1
	for i := 0; ; i++ {
		t := lexer.Next()
		x.tokens = append(x.tokens, token{Token: t, word: strings.ToLower(t.Text), scope: scope})
		switch t.Text {
		case "":
			x.markClauses()
			return x
		case "(", "[", "{", ";":
			scope = i
		case ")", "]", "}":
			if x.opens(scope) {
				x.tokens[scope].closer, scope = i, x.tokens[scope].scope
			}
		}
	}
}

// at returns the token with an index. Outside the text it has the kind EOF.
func (x *text) at(i int) token {
	if i < 0 {
		return token{scope: -1}
	}
	return x.tokens[min(i, len(x.tokens)-1)]
}

func (x *text) word(i int) string { return x.at(i).word }

// are reports whether the tokens from an index on are these words.
func (x *text) are(i int, words ...string) bool {
	for n, word := range words {
		if x.word(i+n) != word {
			return false
		}
	}
	return true
}

// opens reports whether a token is an opening bracket.
func (x *text) opens(i int) bool { return x.word(i) == "(" || x.word(i) == "[" || x.word(i) == "{" }

// keywords yields the tokens that do not follow a dot, where a keyword is a name.
func (x *text) keywords() iter.Seq2[int, token] {
	return func(yield func(int, token) bool) {
		for i, t := range x.tokens {
			if x.word(i-1) != "." && !yield(i, t) {
				return
			}
		}
	}
}

func (x *text) insert(at int, text string) {
	x.edits = append(x.edits, Edit{From: at, To: at, Text: text})
}

func (x *text) replace(t token, text string) {
	x.edits = append(x.edits, Edit{From: t.Start, To: t.End(), Text: text})
}

// insertBefore inserts text before a token. Its line feed ends a comment at the end of the request.
func (x *text) insertBefore(i int, text string) { x.insert(x.at(i).Start, "\n"+text+" ") }

// replaceNewer is replaceAll for syntax that release 0.5 cannot parse.
func (x *text) replaceNewer(first, last int, text string) {
	x.edits = append(x.edits, Edit{From: x.at(first).Start, To: x.at(last).End(), Text: text, Newer: true})
}

// replaceAll replaces the tokens from first to last.
func (x *text) replaceAll(first, last int, text string) {
	x.edits = append(x.edits, Edit{From: x.at(first).Start, To: x.at(last).End(), Text: text})
}
