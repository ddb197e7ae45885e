package dialect

const allTables = "SELECT * FROM " + PragmaPrefix + "show_tables_expanded()"

// show rewrites
//
//	SHOW ALL TABLES                 SELECT * FROM pragma_show_tables_expanded()
//	SHOW COLUMNS FROM t             REINDEX TABLE t
//	SHOW CREATE {TABLE | VIEW} t    REINDEX TABLE t
//	SHOW CREATE TYPE t              REINDEX INDEX t
//	SHOW SCHEMAS FROM c             SELECT c
//	SHOW TABLES FROM c.s LIKE p     SELECT c.s LIKE p
func show(c cursor) (Form, []Edit) {
	from, form := c.Start, Describe
	switch c.next() + " " + c.next() {
	case "all tables":
		return Plain, []Edit{{From: from, To: c.End(), Text: allTables}}
	case "columns from":
	case "create table", "create view":
		form = ShowCreate
	case "create type":
		return ShowCreate, []Edit{{From: from, To: c.End(), Text: "REINDEX INDEX"}}
	case "schemas from", "schemas in", "namespaces from", "namespaces in":
		return ShowSchemas, []Edit{{From: from, To: c.End(), Text: "SELECT"}}
	case "tables from", "tables in":
		return ShowTables, []Edit{{From: from, To: c.End(), Text: "SELECT"}}
	default:
		return Plain, nil
	}
	return form, []Edit{{From: from, To: c.End(), Text: oneName}}
}

// showSubquery rewrites
//
//	(SHOW [ALL] TABLES)    (SELECT * FROM pragma_show_tables[_expanded]())
func showSubquery(x *text) {
	for i := range x.tokens {
		if x.are(i-1, "(", "show", "tables", ")") {
			x.replaceAll(i, i+1, "SELECT * FROM "+PragmaPrefix+"show_tables()")
		} else if x.are(i-1, "(", "show", "all", "tables", ")") {
			x.replaceAll(i, i+2, allTables)
		}
	}
}
