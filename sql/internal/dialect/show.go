package dialect

// show rewrites
//
//	SHOW COLUMNS FROM t             REINDEX TABLE t
//	SHOW CREATE {TABLE | VIEW} t    REINDEX TABLE t
//	SHOW CREATE TYPE t              REINDEX INDEX t
func show(c cursor) (Form, []Edit) {
	from, form := c.Start, Describe
	switch c.next() + " " + c.next() {
	case "columns from":
	case "create table", "create view":
		form = ShowCreate
	case "create type":
		return ShowCreate, []Edit{{From: from, To: c.End(), Text: "REINDEX INDEX"}}
	default:
		return Plain, nil
	}
	return form, []Edit{{From: from, To: c.End(), Text: oneName}}
}
