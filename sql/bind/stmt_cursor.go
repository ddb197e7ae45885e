package bind

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

func init() {
	register((*binder).declareCursor)
	register((*binder).fetch)
	registerOn((*binder).session, (*sessionBinder).closeCursor)
}

// DeclareCursor is DECLARE.
type DeclareCursor struct {
	Name string
	// Query is the text of the query. It has the parameters of the statement.
	Query        string
	Binary, Hold bool
}

func (d *DeclareCursor) substitute(*substitution) (Statement, error) { return d, nil }

// AllRows is the Count of FETCH ALL.
const AllRows = math.MaxInt64

// Fetch is FETCH.
type Fetch struct {
	Name string
	// Count is negative for a move backward, or for a position that counts from the end.
	Count int64
	// One says that only the last of the rows is returned. Absolute says that Count is the position of that row.
	One, Absolute bool
	// Schema is nil if the cursor does not exist.
	Schema *arrow.Schema
}

func (f *Fetch) substitute(*substitution) (Statement, error) { return f, nil }

// Move is MOVE, which is FETCH without a result set.
type Move struct{ Fetch }

func (m *Move) substitute(*substitution) (Statement, error) { return m, nil }

// CloseCursor closes a cursor, or all of them if Name is empty.
type CloseCursor struct{ Name string }

func (c *CloseCursor) substitute(*substitution) (Statement, error) { return c, nil }

// The bits of DeclareCursorStmt.Options.
const (
	cursorBinary   = 0x01
	cursorScroll   = 0x02
	cursorNoScroll = 0x04
	cursorHold     = 0x20
)

func (b *binder) declareCursor(stmt *pgquery.DeclareCursorStmt) (*DeclareCursor, error) {
	switch stmt.Options & (cursorScroll | cursorNoScroll) {
	case cursorScroll:
		return nil, b.Unsupported(-1, "a SCROLL cursor").WithHint("A cursor moves only forward. Omit SCROLL, and declare the cursor again to start over.")
	case cursorScroll | cursorNoScroll:
		return nil, sqlstate.New(sqlstate.InvalidCursorDefinition, "cannot specify both SCROLL and NO SCROLL")
	}
	d := &DeclareCursor{Name: stmt.Portalname, Binary: stmt.Options&cursorBinary != 0, Hold: stmt.Options&cursorHold != 0}
	query, err := b.statement(stmt.Query)
	if err != nil {
		return nil, err
	}
	switch query.(type) {
	case *Query:
	case *LockRows:
		if d.Hold {
			return nil, b.Unsupported(-1, "a cursor WITH HOLD that locks rows")
		}
	default:
		return nil, b.Unsupported(-1, "a cursor over a query that has INTO, changes rows, or locks rows in a subquery")
	}
	s := b.Statement()
	text := s.Text[s.Start:s.End]
	for lexer := sqllex.New(text); d.Query == ""; { // FOR is reserved, so the first one precedes the query.
		if t := lexer.Next(); t.Kind == sqllex.Word && strings.EqualFold(t.Text, "for") {
			d.Query = strings.TrimSpace(text[t.End():])
		} else if t.Kind == sqllex.EOF {
			return nil, sqlstate.New(sqlstate.InternalError, "the text of DECLARE has no query")
		}
	}
	return d, nil
}

func (b *binder) fetch(stmt *pgquery.FetchStmt) (_ Statement, err error) {
	f := Fetch{Name: stmt.Portalname, Count: stmt.HowMany}
	switch stmt.Direction {
	case pgquery.FetchDirection_FETCH_BACKWARD:
		f.Count = -f.Count
	case pgquery.FetchDirection_FETCH_ABSOLUTE:
		f.One, f.Absolute = true, true
	case pgquery.FetchDirection_FETCH_RELATIVE:
		f.One = true
	}
	if stmt.Ismove {
		return &Move{f}, nil
	}
	session := b.Env.Session.Cursors
	if session == nil {
		return nil, b.Unsupported(-1, "FETCH outside a session")
	}
	f.Schema, err = session.CursorSchema(b.Ctx, f.Name)
	return &f, err
}

func (b *sessionBinder) closeCursor(stmt *pgquery.ClosePortalStmt) (*CloseCursor, error) {
	return &CloseCursor{Name: stmt.Portalname}, nil
}
