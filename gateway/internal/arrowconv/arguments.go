package arrowconv

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/assign"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Argument holds the values that a client sent for one parameter.
type Argument struct {
	// Type is the SQL type of the values. It is catalog.Null for Arrow's null type.
	Type arrow.DataType
	// Widened says that the client's driver converted the values to Type, so their
	// original type is unknown.
	Widened bool
	// Inexact, if not nil, means that the values are numerics that no decimal type can represent. They may be stored in
	// a column or converted to floats, which rounds them. Any other use fails with this error.
	Inexact error
	// Shortened, if not nil, replaces an inexact argument that is only compared or rounded. It gives
	// the same results there.
	Shortened *Argument
	// Wide, if not nil, says why Arrow's decimals were read as numerics. A statement that takes no numeric fails with it.
	Wide error

	ordinal int
	arrays  []arrow.Array // of the chunks, if they have wide decimals
	chunks  []*columnar.Vector
}

// NewArgument returns the argument of the parameter $ordinal. It keeps the values.
func NewArgument(ordinal int, values *columnar.Vector) Argument {
	return Argument{Type: catalog.PublicType(values.Type), ordinal: ordinal, chunks: []*columnar.Vector{values}}
}

// Arguments holds parameter sets in the types in which they were sent.
type Arguments struct {
	// Columns has one entry per parameter. It is nil if the client has bound nothing, and
	// not for a batch without rows.
	Columns []Argument
	// Sets is the number of parameter sets.
	Sets int
}

// Append adds the rows of a record as parameter sets. All records must have one schema.
func (a *Arguments) Append(rec arrow.RecordBatch) error {
	if rec.NumCols() == 0 {
		return nil
	}
	if a.Columns == nil {
		a.Columns = make([]Argument, rec.NumCols())
	}
	rec.Retain() // The vectors share the record's memory, which the garbage collector frees.
	for i := range a.Columns {
		c := &a.Columns[i]
		c.ordinal = i + 1
		if err := c.append(rec.Column(i)); err != nil {
			return c.named(err)
		}
	}
	a.Sets += int(rec.NumRows())
	return nil
}

func (a *Argument) append(values arrow.Array) (err error) {
	if values.DataType().ID() == arrow.NULL {
		a.Type = catalog.Null
		return nil
	}
	err = a.read(values)
	if exact, _ := arrowtype.WithNumerics(values.DataType(), true); exact == nil || !coltype.HasNumeric(exact) {
		return err
	}
	a.arrays = append(a.arrays, values)
	if err == nil || a.Wide != nil {
		return err
	}
	a.Wide, a.chunks = a.named(err), nil
	for _, values := range a.arrays {
		if err := a.read(values); err != nil {
			return err
		}
	}
	return nil
}

// read adds a chunk.
func (a *Argument) read(values arrow.Array) (err error) {
	a.Type, err = arrowtype.WithNumerics(values.DataType(), a.Wide != nil)
	if err != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%w", err)
	}
	v, err := assign.Import(values, catalog.PhysicalType(a.Type))
	if err != nil {
		return err
	}
	a.chunks = append(a.chunks, v)
	return nil
}

// MayBeRoundedBigInt reports whether an argument of doubles has a value to which several
// BIGINT values round.
func (a *Argument) MayBeRoundedBigInt() bool {
	for _, v := range a.chunks {
		for row, x := range columnar.Values[float64](v) {
			if x = math.Abs(x); x >= 1<<53 && x <= 1<<63 && !v.IsNull(row) {
				return true
			}
		}
	}
	return false
}

// CheckPlaces applies a check, which may be nil, to the values.
func (a *Argument) CheckPlaces(check *casts.PlacesCheck) error {
	for i := 0; i < len(a.chunks) && check != nil; i++ {
		if err := check.Vector(a.chunks[i]); err != nil {
			return a.named(err)
		}
	}
	return nil
}

// named adds the parameter's name to an error.
func (a *Argument) named(err error) error {
	var user *sqlstate.Error
	if !errors.As(err, &user) {
		return fmt.Errorf("parameter $%d: %w", a.ordinal, err)
	}
	named := *user
	named.Message = fmt.Sprintf("parameter $%d: %s", a.ordinal, user.Message)
	return sqlstate.InWrite(&named)
}

// maxCasts bounds the compiled conversions of a Caster.
const maxCasts = 64

// Caster converts arguments to the types of parameters. It keeps the compiled
// conversions for later executions. The zero value is ready for use by one goroutine
// at a time.
type Caster struct {
	casts []*argumentCast
}

type argumentCast struct {
	from, to arrow.DataType
	zone     string
	eval     *exec.Evaluator
	lossy    *exec.Evaluator // true where the cast changes the value; nil if there is no cast back
}

func (c *Caster) cast(a *Argument, to arrow.DataType, zone string) (*argumentCast, error) {
	for _, known := range c.casts {
		if known.zone == zone && arrow.TypeEqual(known.from, a.Type) && arrow.TypeEqual(known.to, to) {
			return known, nil
		}
	}
	castable := exec.CanCast(a.Type, to, true)
	sent := &planner.Column{Name: "value", DataType: a.Type, Null: true}
	document := assign.AsJSON(sent, to)
	if !castable && document == nil {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "parameter $%d is of type %s but the data sent is of type %s",
			a.ordinal, catalog.TypeName(to), catalog.TypeName(a.Type)).WithHint("Convert the value before sending it.")
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: "value", Type: catalog.PhysicalType(a.Type), Nullable: true}}, nil)
	value := sql.CastIn(zone, sent, to)
	made := &argumentCast{from: a.Type, to: to, zone: zone}
	var err error
	made.eval, err = exec.Compile(cmp.Or(document, value), schema)
	if err != nil {
		return nil, a.named(err)
	}
	if castable && a.Type.ID() != arrow.STRING && exec.CanCast(to, a.Type, true) {
		changed := &planner.Call{Func: "is distinct from", Args: []planner.Expr{sent, sql.CastIn(zone, value, a.Type)}, DataType: catalog.Boolean}
		made.lossy, err = exec.Compile(changed, schema)
		if err != nil {
			return nil, a.named(err)
		}
	}
	if coltype.HasTimeTZ(to) { // That cast holds today's offset.
		return made, nil
	}
	if len(c.casts) == maxCasts {
		c.casts = nil
	}
	c.casts = append(c.casts, made)
	return made, nil
}

func batchOf(v *columnar.Vector) *columnar.Batch {
	return &columnar.Batch{Len: v.Len, Cols: []*columnar.Vector{v}}
}

// CheckExact returns an error unless the type holds every value of the argument.
func (c *Caster) CheckExact(a *Argument, to arrow.DataType, zone string) error {
	cast, err := c.cast(a, to, zone)
	if err != nil || cast.lossy == nil {
		return err
	}
	for _, v := range a.chunks {
		rows, err := cast.lossy.Filter(batchOf(v), nil)
		if err != nil {
			return a.named(err)
		}
		if len(rows) > 0 {
			text, _ := exec.FormatValue(nil, v, int(rows[0]))
			return sqlstate.New(sqlstate.NumericOutOfRange, "value %s does not fit parameter $%d of type %s without loss",
				text, a.ordinal, catalog.TypeName(to)).Because(sqlstate.BadValue, sqlstate.Object{})
		}
	}
	return nil
}

// Literals casts the arguments to the given types and returns one slice per set.
func (c *Caster) Literals(args *Arguments, types []arrow.DataType, zone string) ([][]*planner.Literal, error) {
	sets := make([][]*planner.Literal, args.Sets)
	for row := range sets {
		sets[row] = make([]*planner.Literal, len(types))
	}
	for i, dt := range types {
		if err := c.fill(sets, &args.Columns[i], dt, zone); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// fill stores the values of one argument into the sets.
func (c *Caster) fill(sets [][]*planner.Literal, a *Argument, dt arrow.DataType, zone string) (err error) {
	if coltype.HasNumeric(dt) {
		a = new(*a)
		a.Type = numericconv.TrimmedType(a.Type, dt)
	}
	for _, v := range a.chunks {
		n := v.Len
		if v, err = numericconv.Trim(v, a.Type); err != nil {
			return a.named(err)
		}
		if !arrow.TypeEqual(a.Type, dt) {
			cast, err := c.cast(a, dt, zone)
			if err != nil {
				return err
			}
			if v, err = cast.eval.Eval(batchOf(v)); err != nil {
				return a.named(err)
			}
		}
		for row, set := range sets[:n] {
			set[a.ordinal-1], err = LiteralAt(v, row, dt)
			if err != nil {
				return sqlstate.InWrite(err)
			}
		}
		sets = sets[n:]
	}
	for _, set := range sets { // Arrow's null type has no chunks.
		set[a.ordinal-1] = &planner.Literal{DataType: dt}
	}
	return nil
}
