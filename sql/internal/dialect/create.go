package dialect

// create tries the rewrites of the statements that begin with CREATE.
func create(c cursor) (Form, []Edit) {
	for _, rewrite := range []func(cursor) (Form, []Edit){orReplace, createMacro, viewIfNotExists, replaceSequence, createType} {
		if form, edits := rewrite(c); form != Plain || edits != nil {
			return form, edits
		}
	}
	return Plain, nil
}

// replaceSequence rewrites
//
//	CREATE OR REPLACE [TEMP] SEQUENCE    CREATE [TEMP] SEQUENCE
func replaceSequence(c cursor) (Form, []Edit) {
	e := Edit{From: c.End(), Text: " "}
	if !c.skip("or", "replace") {
		return Plain, nil
	}
	e.To = c.End()
	if !c.skip("sequence") && !c.skip("temp", "sequence") && !c.skip("temporary", "sequence") {
		return Plain, nil
	}
	return ReplaceSequence, []Edit{e}
}

// viewIfNotExists rewrites
//
//	CREATE [TEMP] VIEW IF NOT EXISTS    CREATE [TEMP] VIEW
func viewIfNotExists(c cursor) (Form, []Edit) {
	if word := c.next(); word == "temp" || word == "temporary" {
		c.next()
	}
	from := c.End()
	if c.word() != "view" || !c.skip("if", "not", "exists") {
		return Plain, nil
	}
	return ViewIfNotExists, []Edit{{From: from, To: c.End(), Text: " "}}
}
