package dialect

import (
	"cmp"
	"slices"
)

// createType rewrites
//
//	CREATE OR REPLACE TYPE           CREATE TYPE
//	CREATE TYPE IF NOT EXISTS        CREATE TYPE
//	CREATE TYPE t AS integer         CREATE DOMAIN t AS integer
//	CREATE TYPE t AS ENUM (query)    CREATE TABLE t AS (query)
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
	kind := c.next()
	switch ahead := c; {
	case kind == "enum" && ahead.next() == "(" && slices.Contains([]string{"select", "from", "with", "values", "("}, ahead.next()):
		e.Text = " TABLE"
		return cmp.Or(form, EnumOfQuery), []Edit{e, {From: c.Start, To: c.End(), Text: " "}}
	case kind != "enum" && kind != "range" && kind != "(":
		e.Text = " DOMAIN"
	case form == Plain:
		return Plain, nil
	}
	return form, []Edit{e}
}
