// Package windowframe binds the frame clause of a window: its mode, bounds and exclusion.
//
// An offset must be constant for one execution. If it has a parameter, the frame holds an
// OpenOffset, which the caller replaces with the result of Offset before planning.
package windowframe

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// The bits of a window's frame options, as the grammar sets them.
const (
	frameRange           = 0x2
	frameRows            = 0x4
	frameGroups          = 0x8
	startUnbounded       = 0x20
	endUnboundedPrevious = 0x40
	startUnboundedNext   = 0x80
	endUnbounded         = 0x100
	startCurrent         = 0x200
	endCurrent           = 0x400
	startPreceding       = 0x800
	endPreceding         = 0x1000
	startFollowing       = 0x2000
	endFollowing         = 0x4000
	excludeCurrent       = 0x8000
	excludeGroup         = 0x10000
	excludeTies          = 0x20000
)

// Constants binds expressions that must not name columns. what names them in errors.
type Constants interface {
	// Constants binds expressions, and leaves them their own types.
	Constants(nodes []*pgquery.Node, what string) ([]planner.Expr, error)
	// ConstantExpr binds an expression and converts it to a type.
	ConstantExpr(n *pgquery.Node, dt arrow.DataType, what string) (planner.Expr, error)
}

// binder binds one frame.
type binder struct {
	*syntax.Reporter
	types     *typecheck.Checker
	constants Constants
	order     []*planner.Expr
	frame     planner.Frame
	open      bool
}

// Bind binds the frame of a window. order points to its ORDER BY keys, because a RANGE frame
// may widen the type of its key. open reports whether the frame has an OpenOffset.
func Bind(report *syntax.Reporter, types *typecheck.Checker, constants Constants, def *pgquery.WindowDef, order []*planner.Expr) (_ planner.Frame, open bool, err error) {
	b := &binder{Reporter: report, types: types, constants: constants, order: order}
	err = b.bind(def)
	return b.frame, b.open, err
}

func (b *binder) bind(def *pgquery.WindowDef) error {
	options := def.FrameOptions
	f := planner.DefaultFrame()
	switch {
	case options&frameRows != 0:
		f.Mode = planner.RowsFrame
	case options&frameGroups != 0:
		f.Mode = planner.GroupsFrame
		if len(b.order) == 0 {
			return b.ErrorAt(sqlstate.WindowingError, def.Location, "GROUPS mode needs an ORDER BY clause in the window")
		}
	}
	pick := func(bits ...int32) planner.BoundKind {
		kinds := []planner.BoundKind{
			planner.UnboundedPreceding, planner.Preceding, planner.CurrentRow, planner.Following, planner.UnboundedFollowing,
		}
		for i, bit := range bits {
			if options&bit != 0 {
				return kinds[i]
			}
		}
		return ""
	}
	if kind := pick(startUnbounded, startPreceding, startCurrent, startFollowing, startUnboundedNext); kind != "" {
		f.Start.Kind = kind
	}
	if kind := pick(endUnboundedPrevious, endPreceding, endCurrent, endFollowing, endUnbounded); kind != "" {
		f.End.Kind = kind
	}
	switch {
	case options&excludeCurrent != 0:
		f.Exclude = planner.ExcludeCurrent
	case options&excludeGroup != 0:
		f.Exclude = planner.ExcludeGroup
	case options&excludeTies != 0:
		f.Exclude = planner.ExcludeTies
	}
	b.frame = f
	return b.frameOffsets(def)
}

// frameOffsets binds the offsets of PRECEDING and FOLLOWING.
func (b *binder) frameOffsets(def *pgquery.WindowDef) error {
	const what = "a frame offset"
	var bounds []*planner.FrameBound
	var nodes []*pgquery.Node
	if def.StartOffset != nil {
		bounds, nodes = append(bounds, &b.frame.Start), append(nodes, def.StartOffset)
	}
	if def.EndOffset != nil {
		bounds, nodes = append(bounds, &b.frame.End), append(nodes, def.EndOffset)
	}
	dt := catalog.BigInt
	if b.frame.Mode == planner.RangeFrame && len(nodes) > 0 {
		offsets, err := b.constants.Constants(nodes, what)
		if err != nil {
			return err
		}
		if dt, err = b.rangeOffsetType(offsets, def.Location); err != nil {
			return err
		}
	}
	for i, n := range nodes {
		e, err := b.constants.ConstantExpr(n, dt, what)
		if err != nil {
			return err
		}
		if planner.HasParams(e) {
			bounds[i].Offset, b.open = &planner.Literal{Value: OpenOffset{e}, DataType: dt}, true
		} else {
			bounds[i].Offset, err = Offset(e)
			if err != nil {
				return b.WithLocation(err, def.Location)
			}
		}
	}
	return nil
}

// rangeOffsetType returns the type of the offsets of a RANGE frame. It widens the order key
// if an offset has more decimal places.
func (b *binder) rangeOffsetType(offsets []planner.Expr, location int32) (arrow.DataType, error) {
	if len(b.order) != 1 {
		return nil, b.ErrorAt(sqlstate.WindowingError, location, "RANGE with an offset needs exactly one ORDER BY column in the window")
	}
	key := b.order[0]
	dt := (*key).Type()
	switch id := dt.ID(); {
	case id == arrow.TIMESTAMP:
		t := dt.(*arrow.TimestampType)
		if zone := b.types.Zone().Value.(string); t.TimeZone != "" && zone != "UTC" {
			b.frame.Zone = zone
		}
		if t.Unit < arrow.Microsecond { // An offset may have a fraction of a second.
			*key = b.types.Cast(*key, &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: t.TimeZone}, location)
		}
		return catalog.Interval, nil
	case id == arrow.DATE32, coltype.IsTimeOfDay(dt), id == arrow.INTERVAL_MONTH_DAY_NANO:
		return catalog.Interval, nil
	case sqltype.IsFloat(dt):
		return catalog.Double, nil
	case coltype.IsNumeric(dt):
		return coltype.Numeric, nil
	case !sqltype.IsNumber(dt):
		return nil, b.Unsupported(location, "RANGE with an offset for an order key of type %s", catalog.TypeName(dt))
	}
	scale := sqltype.AsDecimal(dt).Scale
	for _, e := range offsets {
		if sqltype.IsDecimal(e.Type()) {
			scale = max(scale, sqltype.AsDecimal(e.Type()).Scale)
		} else if sqltype.IsFloat(e.Type()) {
			scale = max(scale, sqltype.DefaultScale)
		}
	}
	needsNumeric := func(e planner.Expr) bool {
		if !sqltype.IsInteger(e.Type()) && !sqltype.IsDecimal(e.Type()) {
			return coltype.IsNumeric(e.Type())
		}
		d := sqltype.AsDecimal(e.Type())
		return d.Precision-d.Scale+scale > catalog.MaxDecimalPrecision && b.types.Decimals.OwnScales()
	}
	if needsNumeric(*key) || slices.ContainsFunc(offsets, needsNumeric) {
		*key = b.types.Cast(*key, coltype.Numeric, location)
		return coltype.Numeric, nil
	}
	if scale == 0 && sqltype.IsInteger(dt) {
		return catalog.BigInt, nil
	}
	wide := catalog.Decimal(catalog.MaxDecimalPrecision, int(scale))
	if scale > sqltype.AsDecimal(dt).Scale {
		*key = b.types.Cast(*key, wide, location)
	}
	return wide, nil
}

// Offset evaluates and checks an offset.
func Offset(e planner.Expr) (*planner.Literal, error) {
	l, err := ir.Evaluate(e)
	if err != nil {
		return nil, err
	}
	negative := false
	switch v := l.Value.(type) {
	case nil:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "a frame offset must not be NULL")
	case int64:
		negative = v < 0
	case float64:
		negative = !(v >= 0)
	case decimal128.Num:
		negative = v.Sign() < 0
	case []byte:
		x := numeric.Decode(v)
		negative = x.Sign() < 0 || x.IsNaN()
	case arrow.MonthDayNanoInterval:
		negative = coltype.CompareIntervals(v, arrow.MonthDayNanoInterval{}) < 0
	}
	if negative {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "a frame offset must not be negative")
	}
	return l, nil
}

// OpenOffset is the value of a frame offset until its parameters are substituted.
type OpenOffset struct{ planner.Expr }
