package rewrite

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/sqlstate"
)

func TestOptimizeRefusesAndCancels(t *testing.T) {
	row := &logical.Values{Fields: arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Boolean}}, nil), Rows: [][]logical.Expr{{logical.BoolLiteral(true)}}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := OptimizeContext(ctx, row, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	text := &logical.Literal{Value: strings.Repeat("x", 1<<20), DataType: catalog.Text}
	wide := &logical.Project{Input: row, Exprs: slices.Repeat([]logical.Expr{text}, 2048), Names: make([]string, 2048)}
	if _, err := Optimize(wide, nil); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("too many terms: %v", err)
	}
	var deep logical.Node = wide
	for range 2048 {
		deep = &logical.Filter{Input: deep, Predicate: logical.BoolLiteral(true)}
	}
	if err := checkColumns(deep); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("too many columns: %v", err)
	}
}
