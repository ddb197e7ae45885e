package sql_test

import (
	"fmt"
	"reflect"
	"testing"

	"skein/catalog"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

func TestFrameOffsetParameter(t *testing.T) {
	const query = "SELECT sum(id) OVER (ORDER BY id ROWS %v PRECEDING) FROM u"
	bound := mustBind(t, fmt.Sprintf(query, "?"))
	if bound.Templatable() {
		t.Error("one plan would serve all offsets")
	}
	for offset := range int64(3) {
		given, err := bound.Substitute([]*planner.Literal{literal(offset, catalog.BigInt)})
		if err != nil {
			t.Fatal(err)
		}
		frame := func(b *sql.BoundStatement) planner.Frame {
			return b.Statement.(*sql.Query).Node.Inputs()[0].(*planner.Window).Calls[0].Frame
		}
		if got, want := frame(given), frame(mustBind(t, fmt.Sprintf(query, offset))); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	for _, offset := range []any{nil, int64(-1)} {
		if _, err := bound.Substitute([]*planner.Literal{literal(offset, catalog.BigInt)}); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
			t.Errorf("offset %v: %v", offset, err)
		}
	}
}
