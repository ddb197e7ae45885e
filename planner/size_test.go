package planner

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/sqlstate"
)

func TestOptimizeRefusesAndCancels(t *testing.T) {
	row := &Values{Fields: arrow.NewSchema([]arrow.Field{{Name: "a", Type: catalog.Boolean}}, nil), Rows: [][]Expr{{BoolLiteral(true)}}}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := OptimizeContext(ctx, row, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	text := &Literal{Value: strings.Repeat("x", 1<<20), DataType: catalog.Text}
	wide := &Project{Input: row, Exprs: slices.Repeat([]Expr{text}, 2048), Names: make([]string, 2048)}
	if _, err := Optimize(wide, nil); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("too many terms: %v", err)
	}
	var deep Node = wide
	for range 2048 {
		deep = &Filter{Input: deep, Predicate: BoolLiteral(true)}
	}
	if err := checkColumns(deep); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("too many columns: %v", err)
	}
}
