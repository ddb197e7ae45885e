package bind

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/scalar/casts"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
)

// InferredConversion returns the conversion of a client's values for a column of which shapefit.IsInferred holds. It is that of
// INSERT in a time zone. Its result is valid until its next call.
func InferredConversion(zone string, from arrow.DataType, column *catalog.Column) (casts.Conversion, error) {
	b := querybind.New(context.Background(), &parse.Statement{}, Session{Zone: zone}, nil, nil)
	input := arrow.NewSchema([]arrow.Field{{Name: column.Name, Type: from, Nullable: true}}, nil)
	e, err := b.Types.Assign(planner.ColumnOf(input, 0), column)
	if err != nil {
		return nil, err
	}
	value, err := exec.Compile(e, input)
	if err != nil {
		return nil, err
	}
	return func(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
		v, err := value.Eval(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len, Sel: sel})
		if err != nil {
			return nil, err
		}
		return v.Flatten()
	}, nil
}

// PlanWiderColumn plans the rewrite that gives a column the type that shapefit.Widen has returned.
func PlanWiderColumn(ctx context.Context, tables Catalog, t *catalog.Table, wide catalog.Column) (*AlterPlan, error) {
	return tabledef.PlanWiderColumn(newBinder(ctx, &parse.Statement{}, Session{}, tables, nil).ddl().definitions(), t, wide)
}
