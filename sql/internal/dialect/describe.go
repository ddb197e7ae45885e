package dialect

import "skein/internal/base/sqllex"

// describe rewrites
//
//	DESCRIBE [TABLE] t          REINDEX TABLE t
//	DESCRIBE [TABLE] 'a.csv'    SELECT * FROM 'a.csv'
//	DESCRIBE f(x)               SELECT * FROM f(x)
//	DESCRIBE query              query
//	DESCRIBE                    as SHOW ALL TABLES
func describe(c cursor) (Form, []Edit) {
	e := Edit{From: c.Start, To: c.End(), Text: oneName}
	word := c.next()
	if word == "" || word == ";" {
		e.Text = allTables
		return Plain, []Edit{e}
	}
	if word == "table" {
		e.To = c.End()
		c.next()
	}
	switch ahead := c; {
	case word == "select", word == "from", word == "values", word == "with", word == "(":
		e.Text = " "
	case (PivotVerbs[word] != "" || word == "summarize") && ahead.next() != "" && ahead.Text != ";" && ahead.Text != ".":
		e.Text = " "
	case c.Kind == sqllex.String, c.Kind == sqllex.Word && c.next() == "(":
		e.Text = "SELECT * FROM "
	}
	return Describe, []Edit{e}
}
