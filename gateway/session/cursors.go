package session

import (
	"maps"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/sqlstate"
)

// maxCursors bounds the cursors and portals of a session.
const maxCursors = 1000

// Cursor is a cursor of DECLARE, or a portal of PostgreSQL's protocol. They share one name space.
type Cursor interface {
	Info() CursorInfo
	// Close frees the cursor and removes it from its session. It does not block, and may be called again.
	Close()
}

// CursorInfo describes a cursor.
type CursorInfo struct {
	Name, Text   string
	Hold, Binary bool
	At           time.Time
	Schema       *arrow.Schema // nil without a result set
}

// AddCursor keeps a cursor until RemoveCursor. The end of the session closes it.
func (s *Session) AddCursor(c Cursor) error {
	name := c.Info().Name
	s.set.Lock()
	defer s.set.Unlock()
	switch {
	case s.Closed():
		return sqlstate.New(sqlstate.SessionExpired, "the session has ended")
	case s.namedObjects().cursors[name] != nil:
		return sqlstate.New(sqlstate.DuplicateCursor, "cursor %q already exists", name).WithHint("CLOSE it first.")
	case len(s.namedObjects().cursors) >= maxCursors:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a session can have %d cursors and portals", maxCursors).
			WithHint("Close those that are not needed.")
	case s.namedObjects().cursors == nil:
		s.namedObjects().cursors = map[string]Cursor{}
	}
	s.namedObjects().cursors[name] = c
	return nil
}

// RemoveCursor removes a cursor, if the session has it.
func (s *Session) RemoveCursor(c Cursor) {
	name := c.Info().Name
	s.set.Lock()
	defer s.set.Unlock()
	if s.namedObjects().cursors[name] == c {
		delete(s.namedObjects().cursors, name)
	}
}

// Cursor returns the cursor of a name, or nil. The session may be nil.
func (s *Session) Cursor(name string) Cursor {
	if s == nil {
		return nil
	}
	s.set.Lock()
	defer s.set.Unlock()
	return s.namedObjects().cursors[name]
}

// Cursors lists the cursors, oldest first. The session may be nil.
func (s *Session) Cursors() []Cursor {
	if s == nil {
		return nil
	}
	s.set.Lock()
	defer s.set.Unlock()
	if len(s.namedObjects().cursors) == 0 {
		return nil
	}
	return slices.SortedFunc(maps.Values(s.namedObjects().cursors), func(a, b Cursor) int { return a.Info().At.Compare(b.Info().At) })
}

// CloseCursors closes all cursors. The session may be nil.
func (s *Session) CloseCursors() {
	for _, c := range s.Cursors() {
		c.Close()
	}
}
