package dialect

// describe rewrites
//
//	DESCRIBE [TABLE] t    REINDEX TABLE t
//	DESCRIBE query        query
func describe(c cursor) (Form, []Edit) {
	e := Edit{From: c.Start, To: c.End(), Text: oneName}
	switch c.next() {
	case "table":
		e.To = c.End()
	case "select", "from", "values", "with", "(":
		e.Text = " "
	}
	return Describe, []Edit{e}
}
