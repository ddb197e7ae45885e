package dialect

// undrop rewrites
//
//	UNDROP TABLE t         REINDEX TABLE t
//	UNDROP TABLE t AS u    ALTER TABLE t INHERIT u
func undrop(c cursor) (Form, []Edit) {
	from := c.Start
	if c.next() != "table" {
		return Plain, nil
	}
	opening := Edit{From: from, To: c.End(), Text: oneName}
	if ahead := c; ahead.next() == "concurrently" { // REINDEX would accept this keyword
		return Plain, nil
	}
	if c.nextName() != "as" {
		return Undrop, []Edit{opening}
	}
	opening.Text = "ALTER TABLE"
	edits := []Edit{opening, {From: c.Start, To: c.End(), Text: "INHERIT"}}
	if c.nextName() == "," { // ALTER TABLE would accept further actions
		edits = append(edits, Edit{From: c.Start, To: c.End(), Text: ")"})
	}
	return Undrop, edits
}
