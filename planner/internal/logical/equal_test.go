package logical

import (
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

func TestEqualExprOfLiterals(t *testing.T) {
	different := []func() Expr{
		func() Expr { return nil },
		func() Expr { return &Literal{DataType: catalog.Double} },
		func() Expr { return &Literal{DataType: catalog.Real} },
		func() Expr { return &Literal{Value: 0.0, DataType: catalog.Double} },
		func() Expr { return &Literal{Value: math.Copysign(0, -1), DataType: catalog.Double} },
		func() Expr { return &Literal{Value: math.NaN(), DataType: catalog.Double} },
		func() Expr { return &Literal{Value: math.NaN(), DataType: catalog.Real} },
		func() Expr { return &Literal{Value: arrow.MonthDayNanoInterval{Months: 1}, DataType: catalog.Interval} },
		func() Expr { return &Literal{Value: arrow.MonthDayNanoInterval{Days: 30}, DataType: catalog.Interval} },
		func() Expr { return &Literal{Value: "a", DataType: catalog.Text} },
		func() Expr { return &Literal{Value: []byte("a"), DataType: catalog.Bytea} },
		func() Expr { return &Literal{Value: []byte("b"), DataType: catalog.Bytea} },
		func() Expr {
			return &InList{Arg: &Column{DataType: catalog.Double}, List: []*Literal{{Value: math.NaN(), DataType: catalog.Double}}}
		},
	}
	for i, a := range different {
		for j, b := range different {
			if got := EqualExpr(a(), b()); got != (i == j) {
				t.Errorf("EqualExpr(%v, %v) = %t", a(), b(), got)
			}
		}
	}
}
