package dialect

// use rewrites
//
//	USE name    REINDEX TABLE name
func use(c cursor) (Form, []Edit) {
	return Use, []Edit{{From: c.Start, To: c.End(), Text: oneName}}
}
