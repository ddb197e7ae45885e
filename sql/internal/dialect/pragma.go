package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// PragmaPrefix begins the name of the table function that a PRAGMA stands for.
const PragmaPrefix = "pragma_"

// pragma rewrites
//
//	PRAGMA name = value    SET name = value
//	PRAGMA enable_x        SET enable_x = true
//	PRAGMA disable_x       SET enable_x = false
//	PRAGMA name            SELECT * FROM pragma_name()
//	PRAGMA name(...)       SELECT * FROM pragma_name(...)
func pragma(c cursor) (Form, []Edit) {
	verb := Edit{From: c.Start, To: c.End(), Text: "SET"}
	name := c.next()
	if c.Kind != sqllex.Word {
		return Plain, nil
	}
	e := Edit{From: verb.From, To: c.End(), Text: "SELECT * FROM " + PragmaPrefix + name}
	action, feature, _ := strings.Cut(name, "_")
	switch next := c.next(); {
	case strings.HasPrefix(next, "="):
		e = verb
	case next == "(":
	case action == "enable":
		e.Text = "SET enable_" + feature + " = true"
	case action == "disable":
		e.Text = "SET enable_" + feature + " = false"
	default:
		e.Text += "()"
	}
	return Plain, []Edit{e}
}

// callListing rewrites a call of one of DuckDB's listings:
//
//	CALL pragma_name(...)    SELECT * FROM pragma_name(...)
//	CALL duckdb_name()       SELECT * FROM duckdb_name()
func callListing(c cursor) (Form, []Edit) {
	e := Edit{From: c.Start, To: c.End(), Text: "SELECT * FROM"}
	name := c.next()
	if !strings.HasPrefix(name, PragmaPrefix) && !strings.HasPrefix(name, "duckdb_") || c.next() != "(" {
		return Plain, nil
	}
	return Plain, []Edit{e}
}
