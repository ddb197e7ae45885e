package dialect

import "skein/internal/base/sqllex"

// load rewrites
//
//	{INSTALL | LOAD} name    LOAD 'name'
func load(c cursor) (Form, []Edit) {
	e := Edit{From: c.Start, To: c.End(), Text: "LOAD"}
	if name := c.next(); c.Kind == sqllex.Word {
		e.To, e.Text = c.End(), "LOAD "+sqllex.QuoteString(name)
	}
	return Plain, []Edit{e}
}
