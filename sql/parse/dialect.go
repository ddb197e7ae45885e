package parse

import (
	"cmp"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// dialect finds the constructs that PostgreSQL's grammar lacks and spells them in a
// way that the grammar accepts:
//
//	TRY_CAST(x AS t)   try_cast(CAST(x AS t))
//	read_csv([a, b])   read_csv(ARRAY[a, b])
//	read_csv(a, null => b)   read_csv(a, "null" => b)
//	COPY ... (FORMAT json)   COPY ... ("format" json)
//	GROUP BY ALL       GROUP BY DEFAULT
//	ORDER BY ALL       ORDER BY DEFAULT
//	QUALIFY c          WINDOW "QUALIFY" AS (PARTITION BY (c))
//
// The binder recognizes the last three by Statement.WordAt. Parse uses these edits
// only for a text that the grammar has refused.
type dialect struct {
	edits    []edit
	brackets []bracket // the first stands for the statement
}

// bracket is the state inside one pair of brackets.
type bracket struct {
	castAt    int  // the offset after the opening bracket of TRY_CAST, or 0
	cast      bool // TRY_CAST has had its AS
	files     bool // these are the arguments of a function that reads files
	copying   bool // the statement is a COPY
	selecting bool // a SELECT may still get a QUALIFY clause
	window    bool // that SELECT has a WINDOW clause
	qualify   bool // a QUALIFY clause is open
}

var (
	// endsSelect are the tokens that may follow QUALIFY. The empty one ends the text.
	endsSelect = append(strings.Fields(`) ; order limit offset fetch for union except intersect on returning with`), "")
	// beforeName are the tokens after which qualify is a name.
	beforeName = strings.Fields(`( [ , . : select distinct as from join lateral only into on where by having window over
		and or not case when then else between symmetric like ilike to`)
	// afterName are the further tokens before which qualify is a name.
	afterName = strings.Fields(`, . : [ ] as from into where group having window join inner full cross natural using
		tablesample and or is in between like ilike then else end = <> != < <= > >= * / ||`)
)

// dialectEdits returns the edits for a text.
func dialectEdits(text string) []edit {
	d := &dialect{brackets: []bracket{{}}}
	lexer := sqllex.New(text)
	var second, previous sqllex.Token
	for {
		t := lexer.Next()
		if previous.Text != "." { // after a dot, a keyword is a name
			d.token(second, previous, t, lexer)
		}
		if t.Kind == sqllex.EOF {
			return d.edits
		}
		second, previous = previous, t
	}
}

func lower(t sqllex.Token) string { return strings.ToLower(t.Text) }

// token handles t, which follows second and previous.
func (d *dialect) token(second, previous, t sqllex.Token, ahead sqllex.Lexer) {
	top := &d.brackets[len(d.brackets)-1]
	word, next := lower(t), lower(ahead.Next())
	if top.qualify && slices.Contains(endsSelect, word) && (word != "with" || next != "time") {
		d.insert(t.Start, "\n))") // the line feed ends a comment
		top.qualify = false
	}
	if top.files {
		d.fileArgument(previous, t, next)
	}
	switch word {
	case "(", "[":
		d.brackets = append(d.brackets, bracket{files: word == "(" && FileFormat(lower(previous)) != ""})
		if word == "(" && lower(previous) == "try_cast" {
			d.brackets[len(d.brackets)-1].castAt = t.End()
		}
	case ")", "]":
		if top.cast {
			d.insert(t.Start, ")")
		}
		d.brackets = d.brackets[:max(len(d.brackets)-1, 1)]
	case ";":
		d.brackets = append(d.brackets[:0], bracket{})
	case "as":
		if top.castAt > 0 && !top.cast && !top.selecting {
			d.insert(top.castAt, "CAST(")
			top.cast = true
		}
	case "copy":
		top.copying = top.copying || previous.Text == "" || previous.Text == ";"
	case "format": // the grammar takes FORMAT JSON for a clause of the JSON functions
		if next == "json" && len(d.brackets) == 2 && d.brackets[0].copying {
			d.replace(t, `"format"`)
		}
	case "select":
		top.selecting, top.window = true, false
	case "window":
		if top.qualify {
			d.replace(t, ")),")
		}
		top.window, top.qualify = lower(previous) != "as", false
	case "all":
		// In GROUP BY ALL a, b the word is PostgreSQL's opposite of DISTINCT.
		alone := slices.Contains(endsSelect, next) || next == "having" || next == "window" ||
			next == "qualify" && beginsCondition(lower(ahead.Next()), ahead)
		if lower(previous) == "by" && (lower(second) == "order" || lower(second) == "group" && alone) {
			d.replace(t, "DEFAULT")
		}
	case "qualify":
		if !top.selecting || previous.Kind == sqllex.Operator && !strings.HasSuffix(previous.Text, "?") ||
			slices.Contains(beforeName, lower(previous)) || !beginsCondition(next, ahead) {
			return
		}
		opening := "WINDOW"
		if top.window {
			opening = ","
		}
		d.replace(t, opening+` "QUALIFY" AS (PARTITION BY (`)
		top.selecting, top.qualify = false, true
	}
}

// fileArgument handles a token among the arguments of a function that reads files.
func (d *dialect) fileArgument(previous, t sqllex.Token, next string) {
	switch word := lower(t); word {
	case "[":
		if slices.Contains([]string{"(", "=", "=>", ":="}, previous.Text) {
			d.insert(t.Start, " ARRAY")
		}
	case "null", "true", "false", "decimal": // options whose names are keywords
		if previous.Text == "," && (next == "=>" || next == ":=") {
			d.replace(t, `"`+word+`"`)
		}
	}
}

// FileFormat returns the format that a table function reads, or "" if the function reads
// no files. The longer names are DuckDB's.
func FileFormat(function string) string {
	switch function {
	case "read_parquet", "parquet_scan":
		return "parquet"
	case "read_csv", "read_csv_auto":
		return "csv"
	case "read_json", "read_json_auto", "read_ndjson", "read_ndjson_auto":
		return "json"
	}
	return ""
}

// beginsCondition reports whether a token may be the first one of a QUALIFY condition.
func beginsCondition(word string, ahead sqllex.Lexer) bool {
	if word == "qualify" { // a column, or the keyword after an alias
		return slices.Contains(afterName, lower(ahead.Next()))
	}
	if word == "left" || word == "right" { // a function or a join
		return ahead.Next().Text == "("
	}
	return !slices.Contains(endsSelect, word) && !slices.Contains(afterName, word)
}

func (d *dialect) insert(at int, text string) { d.edits = append(d.edits, edit{at, at, text}) }

func (d *dialect) replace(t sqllex.Token, text string) {
	d.edits = append(d.edits, edit{t.Start, t.End(), text})
}

// addDialect adds the dialect's edits and reports whether there are any.
func (s *scanner) addDialect() bool {
	more := dialectEdits(s.text)
	s.edits = append(s.edits, more...)
	slices.SortStableFunc(s.edits, func(a, b edit) int { return cmp.Or(a.from-b.from, a.to-b.to) })
	return len(more) > 0
}

// asWritten makes a syntax error name the client's token where the grammar saw an edit.
func (s *scanner) asWritten(message string, at int) string {
	const near = "syntax error at or near "
	if !strings.HasPrefix(message, near) || !slices.ContainsFunc(s.edits, func(e edit) bool { return e.from == at }) {
		return message
	}
	lexer := sqllex.New(s.text[at:])
	if t := lexer.Next(); t.Kind != sqllex.EOF {
		return near + `"` + t.Text + `"`
	}
	return "syntax error at end of input"
}

// WordAt returns, in lower case, the token that the client wrote at a location of the tree.
func (s *Statement) WordAt(location int32) string {
	lexer := sqllex.New(s.Text[s.Offset(location):])
	return lower(lexer.Next())
}
