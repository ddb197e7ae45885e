package dialect

// resetTotals rewrites a whole statement
//
//	SELECT pg_stat_statements_reset()    CALL skein.reset_statement_totals()
func resetTotals(c cursor) (Form, []Edit) {
	from := c.Start
	if c.next() != "pg_stat_statements_reset" {
		return Plain, nil
	}
	call := Edit{From: from, To: c.End(), Text: "CALL skein.reset_statement_totals"}
	if c.next() != "(" || c.next() != ")" || c.next() != "" && c.Text != ";" {
		return Plain, nil
	}
	return Plain, []Edit{call}
}
