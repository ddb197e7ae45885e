package dialect

import (
	"cmp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// MacroHint shows the forms of CREATE MACRO.
const MacroHint = "Write CREATE MACRO f(a, b := 1) AS a + b, or CREATE MACRO f(a) AS TABLE query."

// Macro has the parts of
//
//	CREATE [OR REPLACE] [TEMP] {MACRO | FUNCTION} [IF NOT EXISTS] name (parameter, ...) AS [TABLE] body [, (...) AS ...]
type Macro struct {
	Replace, Temporary, IfNotExists bool
	// Overloads is nil if the text after the name has another form.
	Overloads []Overload
	// nameFrom and nameTo are the offsets of the name, and end is that of the statement's end.
	nameFrom, nameTo, end int
	rest                  *text // the tokens after the name
}

// Overload is one parameter list of a macro, with its body.
type Overload struct {
	Params []MacroParameter
	Table  bool
	Body   string
	Offset int // of Body
}

// MacroParameter is "name [type] [:= default]". Type and Default may be empty.
type MacroParameter struct {
	Name          sqllex.Token
	Type, Default string
}

// ReadMacro takes apart the CREATE with which sql begins. It returns nil if that defines no macro.
func ReadMacro(sql string) *Macro {
	c := cursor{lexer: sqllex.New(sql)}
	c.next()
	m := readMacro(c)
	if m != nil {
		m.Overloads = macroReader{m.rest, sql[m.nameTo:m.end], m.nameTo}.overloads()
	}
	return m
}

// createMacro rewrites
//
//	CREATE MACRO name ...    REINDEX TABLE name
//
// The binder gets the rest from ReadMacro.
func createMacro(c cursor) (Form, []Edit) {
	m := readMacro(c)
	if m == nil {
		return Plain, nil
	}
	return CreateMacro, []Edit{{From: c.Start, To: m.nameFrom, Text: oneName + " "}, {From: m.nameTo, To: m.end, Text: " "}}
}

func readMacro(c cursor) *Macro {
	m := &Macro{}
	if c.next() == "or" {
		m.Replace = c.next() == "replace"
		if !m.Replace {
			return nil
		}
		c.next()
	}
	m.Temporary = c.word() == "temp" || c.word() == "temporary"
	if m.Temporary {
		c.next()
	}
	kind := c.word()
	if kind != "macro" && kind != "function" {
		return nil
	}
	m.IfNotExists = c.skip("if", "not", "exists")
	ahead := c
	ahead.next()
	c.nextName()
	m.nameFrom, m.nameTo = ahead.Start, c.Start
	var rest strings.Builder // the text after the name, with spaces in place of comments
	for ; c.Kind != sqllex.EOF && c.Text != ";"; c.next() {
		rest.WriteString(strings.Repeat(" ", c.Start-m.nameTo-rest.Len()))
		rest.WriteString(c.Text)
	}
	m.end, m.rest = m.nameTo+rest.Len(), tokenize(rest.String())
	if kind == "function" && !hasMacroBody(m.rest) {
		return nil
	}
	return m
}

// hasMacroBody reports whether CREATE FUNCTION continues as a macro does. In PostgreSQL's form, strings and then options
// follow AS.
func hasMacroBody(x *text) bool {
	as := x.at(0).closer + 1
	if x.word(0) != "(" || x.word(as) != "as" {
		return false
	}
	if x.at(as+1).Kind != sqllex.String {
		return true
	}
	isPostgresWord := func(t token) bool { return t.word == "language" && t.scope < 0 || t.word == "out" || t.word == "inout" }
	return !slices.ContainsFunc(x.tokens, isPostgresWord)
}

// macroReader reads what follows the name of a macro.
type macroReader struct {
	*text
	sql    string
	offset int // of sql in the request
}

// span returns the text of the tokens from first up to end.
func (r macroReader) span(first, end int) string {
	if first >= end {
		return ""
	}
	return r.sql[r.at(first).Start:r.at(end-1).End()]
}

// overloads returns nil if the text is malformed.
func (r macroReader) overloads() (list []Overload) {
	last := len(r.tokens) - 1
	for open := 0; ; {
		closer := r.at(open).closer
		if r.word(open) != "(" || closer == 0 || r.word(closer+1) != "as" {
			return nil
		}
		o, first := Overload{Table: r.word(closer+2) == "table"}, closer+2
		if o.Table {
			first++
		}
		end := first
		for end < last && !(r.word(end) == "," && (!o.Table || r.are(r.at(end+1).closer+1, "as", "table"))) {
			end = max(end, r.at(end).closer) + 1
		}
		var ok bool
		o.Params, ok = r.parameters(open+1, closer)
		if !ok || first >= end {
			return nil
		}
		o.Body, o.Offset = r.span(first, end), r.offset+r.at(first).Start
		if list, open = append(list, o), end+1; end >= last {
			return list
		}
	}
}

// parameters reads the tokens from first up to end.
func (r macroReader) parameters(first, end int) (list []MacroParameter, ok bool) {
	for first < end {
		next, sign := first, 0
		for ; next < end && r.word(next) != ","; next = max(next, r.at(next).closer) + 1 {
			if rest := r.sql[r.at(next).Start:]; sign == 0 && (strings.HasPrefix(rest, ":=") || strings.HasPrefix(rest, "=>")) {
				sign = next
			}
		}
		p := MacroParameter{Name: r.at(first).Token, Type: r.span(first+1, cmp.Or(sign, next))}
		if sign != 0 {
			p.Default = strings.TrimSpace(r.span(sign, next)[len(":="):])
		}
		if p.Name.Kind != sqllex.Word && p.Name.Kind != sqllex.QuotedName || sign != 0 && p.Default == "" {
			return nil, false
		}
		list, first = append(list, p), next+1
	}
	return list, true
}

// macroAsFunction rewrites
//
//	{DROP | COMMENT ON} MACRO [TABLE]    {DROP | COMMENT ON} FUNCTION
func macroAsFunction(c cursor) (Form, []Edit) {
	if c.word() == "comment" {
		c.next()
	}
	if c.next() != "macro" {
		return Plain, nil
	}
	from := c.Start
	c.skip("table")
	return Plain, []Edit{{From: from, To: c.End(), Text: "FUNCTION"}}
}
