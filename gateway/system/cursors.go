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
		r.add(c.Name, c.Text, c.Hold, c.Binary, false, c.At)
	}
}
