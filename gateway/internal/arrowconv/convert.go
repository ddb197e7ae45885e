package arrowconv

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/exec/assign"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/exec/shapefit"
	"skein/internal/exec/vec"
	"skein/internal/proto/staging"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Converter turns a client's record batches into batches of a table's columns. It
// matches fields by name and refuses lossy conversions, but rounds floats.
// Missing columns get their default. It is not safe for concurrent use.
type Converter struct {
	table    *catalog.Table
	incoming *arrow.Schema // what the client sends
	physical *arrow.Schema // the same, in physical types
	columns  []columnConverter
	// rowsPerPiece bounds the rows that Each converts together. It is 0 unless a default may be long.
	rowsPerPiece int64
}

type columnConverter struct {
	column *catalog.Column
	source int                // the index of the incoming field, or -1 for a default
	cast   casts.Conversion   // of the field
	places *casts.PlacesCheck // of the field, or nil
	dates  *dateorder.Stream  // of the field, or nil
	eval   *exec.Evaluator    // of the default
}

// NewConverter returns a Converter for batches of the incoming schema. Values
// without a time zone are read in the session's. The results of defaultOf are evaluated with ctx.
func NewConverter(ctx context.Context, t *catalog.Table, incoming *arrow.Schema, session sql.Session, defaultOf func(*catalog.Column) (planner.Expr, error)) (*Converter, error) {
	c := &Converter{table: t, incoming: incoming}
	fields := make([]arrow.Field, incoming.NumFields())
	public := make([]arrow.DataType, len(fields))
	sources := make(map[string]int, len(fields))
	for i, f := range incoming.Fields() {
		at, err := targetColumn(t, f.Name)
		if err != nil {
			return nil, err
		}
		dt, err := arrowtype.WithNumerics(f.Type, coltype.HasNumeric(t.Columns[at].Type))
		if err != nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s cannot be stored: %w", c.what(f.Name), err)
		}
		f.Name = t.Columns[at].Name
		to := t.Columns[at].Type
		hasSameKind := arrow.IsNested(to.ID()) && dt.ID() == to.ID()
		if f.Type.ID() == arrow.NULL || hasSameKind && !mayWiden(t, at) {
			dt = inOrderOf(dt, to) // NULLs fit any type; elements of lists and structs are converted on reading
		}
		// A restore sends JSON documents as they were stored. They are not parsed again, because functions can build
		// documents beyond the parser's limits.
		if staging.IsSchema(t.Schema) && arrow.TypeEqual(dt, coltype.StorageType(coltype.PackedAsText(to))) {
			dt = coltype.LabelType(to)
		}
		if _, ok := sources[f.Name]; ok {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q is sent more than once", f.Name)
		}
		sources[f.Name] = i
		public[i] = dt
		fields[i] = arrow.Field{Name: f.Name, Type: catalog.PhysicalType(dt), Nullable: true}
	}
	c.physical = arrow.NewSchema(fields, nil)
	for i := range t.Columns {
		col := &t.Columns[i]
		cc := columnConverter{column: col, source: -1}
		source, sent := sources[col.Name]
		var err error
		if sent {
			cc.source, cc.places = source, bind.ColumnPlaces(col, session.Semantics().Numerics())
			cc.cast, err = newCast(t, i, incoming.Field(source), public[source], session.Zone)
			if dateorder.Parses(public[source], col.Type) && !mayWiden(t, i) {
				cc.dates = dateStream(incoming.Field(source), session)
			}
		} else {
			var def planner.Expr
			if def, err = defaultOf(col); err == nil {
				cc.eval, err = exec.Compile(def, c.physical)
				eval.SetContext(ctx, cc.eval)
				if mayBeLong(def) {
					c.rowsPerPiece = 1
				}
			}
		}
		if err != nil {
			return nil, err
		}
		c.columns = append(c.columns, cc)
	}
	return c, nil
}

// mayWiden reports whether a column gets a wider type if a value does not fit. A restore sends only what was stored.
func mayWiden(t *catalog.Table, column int) bool {
	return shapefit.IsInferred(&t.Columns[column]) && !staging.IsSchema(t.Schema)
}

// newCast returns the conversion of a field for a column.
func newCast(t *catalog.Table, column int, sent arrow.Field, from arrow.DataType, zone string) (casts.Conversion, error) {
	c := &t.Columns[column]
	if mayWiden(t, column) {
		return toInferred(c, sent, from, zone)
	}
	cast, err := assign.NewCast(c.Name, from, c.Type, zone)
	if err != nil {
		return nil, err
	}
	return cast.Apply, nil
}

// Sent returns the ordinals of the columns that the client sends.
func (c *Converter) Sent() (ordinals []int) {
	for i, column := range c.columns {
		if column.source >= 0 {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals
}

// inOrderOf returns the storage type of dt, with the fields of its structs in the order in which they were sent.
// Values for a numeric, and times for a timetz, keep their type, because they need a cast.
func inOrderOf(sent, dt arrow.DataType) arrow.DataType {
	isTime := sent.ID() == arrow.TIME64 || sent.ID() == arrow.TIMESTAMP
	if coltype.IsNumeric(dt) || dt == coltype.TimeTZ && isTime {
		return sent
	}
	partners, ok := coltype.PairParts(sent, dt)
	if !ok {
		return coltype.StorageType(coltype.PackedAsText(numericconv.TextType(dt)))
	}
	parts, fields := coltype.Parts(sent), make([]arrow.Field, len(partners))
	for i, at := range partners {
		fields[i] = dt.(arrow.NestedType).Fields()[at]
		fields[i].Type = inOrderOf(parts[i], fields[i].Type)
	}
	if dt.ID() == arrow.LIST {
		return arrow.ListOfField(fields[0])
	}
	return arrow.StructOf(fields...)
}

// targetColumn returns the ordinal of the column that a field fills: the column of its
// name, or else the only one whose name differs in case.
func targetColumn(t *catalog.Table, field string) (int, error) {
	at := t.Column(field)
	if at < 0 {
		similar := func(c catalog.Column) bool { return strings.EqualFold(c.Name, field) }
		if at = slices.IndexFunc(t.Columns, similar); at < 0 {
			return 0, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", field, t.Name).
				WithHint("The table has the columns %s.", columnList(t))
		}
		if slices.ContainsFunc(t.Columns[at+1:], similar) {
			return 0, sqlstate.New(sqlstate.AmbiguousColumn, "several columns of relation %q differ from %q only in case", t.Name, field).
				WithHint("Send one of the exact names %s.", columnList(t))
		}
	}
	if t.Columns[at].Generated != "" {
		return 0, sqlstate.New(sqlstate.GeneratedAlways, "generated column %q cannot be given a value", t.Columns[at].Name).
			WithHint("Leave the column out of the data.")
	}
	return at, nil
}

func columnList(t *catalog.Table) string {
	s := ""
	for i, c := range t.Columns {
		if i > 0 {
			s += ", "
		}
		s += catalog.QuoteIdent(c.Name)
	}
	return s
}

// mayBeLong reports whether a default's value may take much memory.
func mayBeLong(def planner.Expr) bool {
	_, literal := def.(*planner.Literal)
	short := literal && planner.ExprSize(def) == 1
	return !short && columnar.Width(catalog.PhysicalType(def.Type())) == 0
}

// Each passes the results of Convert to emit. The size of a client's batch does not bound that of its defaults, so Each
// divides the batch by the size that the defaults have had so far.
func (c *Converter) Each(rec arrow.RecordBatch, emit func(*columnar.Batch, error) error) error {
	const pieceBytes, growth = 8 << 20, 64
	if c.rowsPerPiece == 0 {
		return emit(c.Convert(rec))
	}
	for from := int64(0); from < rec.NumRows(); {
		rows := min(c.rowsPerPiece, rec.NumRows()-from)
		piece := rec.NewSlice(from, from+rows)
		b, err := c.Convert(piece)
		if err == nil {
			c.rowsPerPiece = max(1, min(growth*rows, rows*pieceBytes/c.defaultBytes(b)))
		}
		err = emit(b, err)
		piece.Release()
		if err != nil {
			return err
		}
		from += rows
	}
	return nil
}

// defaultBytes returns the size of the defaults in a converted batch, and at least 1.
func (c *Converter) defaultBytes(b *columnar.Batch) int64 {
	size := 1
	for i, column := range c.columns {
		if column.eval != nil {
			size += vec.CopiedBytes(b.Cols[i], 0, b.Len)
		}
	}
	return int64(size)
}

// Convert returns the rows as the table's physical columns. The batch is valid
// until the next call.
func (c *Converter) Convert(rec arrow.RecordBatch) (*columnar.Batch, error) {
	in := &columnar.Batch{Len: int(rec.NumRows()), Cols: make([]*columnar.Vector, rec.NumCols())}
	for i := range in.Cols {
		v, err := assign.Import(rec.Column(i), c.physical.Field(i).Type)
		if err != nil {
			return nil, c.in(c.physical.Field(i).Name, err)
		}
		arrowtype.SplitDays(c.incoming.Field(i), v)
		in.Cols[i] = v
	}
	out := &columnar.Batch{Len: in.Len, Cols: make([]*columnar.Vector, len(c.columns))}
	for i := range c.columns {
		cc := &c.columns[i]
		var v *columnar.Vector
		var err error
		if cc.cast != nil {
			v, err = cc.convert(in.Cols[cc.source])
		} else {
			v, err = cc.eval.Eval(in)
		}
		if err != nil {
			return nil, c.in(cc.column.Name, err)
		}
		out.Cols[i] = v
	}
	return out, nil
}

// convert casts the values of a field.
func (cc *columnConverter) convert(v *columnar.Vector) (_ *columnar.Vector, err error) {
	if cc.dates != nil {
		if v, err = cc.dates.Next(v, cc.column.Type); err != nil {
			return nil, err
		}
	}
	return cc.places.Before(cc.cast)(v, nil)
}

// what returns a column's description for error messages.
func (c *Converter) what(name string) string {
	return fmt.Sprintf("column %q", name)
}

// in adds a column's name to an error.
func (c *Converter) in(name string, err error) error {
	what := c.what(name)
	var user *sqlstate.Error
	if !errors.As(err, &user) {
		return fmt.Errorf("%s: %w", what, err)
	}
	named := *user
	named.Table, named.Column = c.table.Name, name
	named.Message = what + ": " + user.Message
	return &named
}
