package system

import "time"

// Cursor is a cursor of DECLARE, or a named portal.
type Cursor struct {
	Name, Text   string
	Hold, Binary bool
	At           time.Time
}

func fillCursors(s *State, r *rows) {
	for _, c := range s.Cursors {
		r.row().set("name", c.Name).set("statement", c.Text).set("is_holdable", c.Hold).set("is_binary", c.Binary).set("is_scrollable", false).
			set("creation_time", c.At)
	}
}
