package dialect

// restore rewrites
//
//	RESTORE TABLE t AS OF SYSTEM TIME x    SELECT FROM t AS OF SYSTEM TIME x
//
// and leaves the rest to asOf. The binder refuses what else a SELECT can have.
func restore(c cursor) (Form, []Edit) {
	from := c.Start
	if c.next() != "table" {
		return Plain, nil
	}
	return Restore, []Edit{{From: from, To: c.End(), Text: "SELECT FROM"}}
}
