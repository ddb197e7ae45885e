package dialect

// createType rewrites
//
//	CREATE OR REPLACE TYPE       CREATE TYPE
//	CREATE TYPE IF NOT EXISTS    CREATE TYPE
//	CREATE TYPE t AS integer     CREATE DOMAIN t AS integer
func createType(c cursor) (Form, []Edit) {
	e, form := Edit{From: c.End(), Text: " TYPE"}, Plain
	if c.skip("or", "replace", "type") {
		form = ReplaceType
	} else if c.skip("type", "if", "not", "exists") {
		form = TypeIfNotExists
	} else if !c.skip("type") {
		return Plain, nil
	}
	e.To = c.End()
	if c.nextName() != "as" {
		return Plain, nil
	}
	if kind := c.next(); kind != "enum" && kind != "range" && kind != "(" {
		e.Text = " DOMAIN"
	} else if form == Plain {
		return Plain, nil
	}
	return form, []Edit{e}
}
