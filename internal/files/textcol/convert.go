package textcol

import (
	"errors"
	"fmt"
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/assign"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/files/textrows"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// holdsText reports whether a word such as NULL is a value of a type.
func holdsText(dt arrow.DataType) bool {
	return coltype.LayoutOf(dt) == coltype.Bytes && !coltype.IsNumeric(dt) && !coltype.IsPacked(dt)
}

// Fail is called for a row whose value cannot be converted. It reports whether to continue.
type Fail func(row int, err error) bool

// Converter turns one column of blocks into vectors. It is not safe for concurrent use.
type Converter struct {
	public      arrow.DataType
	spelling    Spelling
	pattern     *timefn.Layout // of the spelling, or nil
	conventions *Conventions
	convert     func(Fail) *columnar.Vector

	// The column being converted: the cell of row r is cells[r*width].
	data        []byte
	cells       []textrows.Cell
	width, rows int
	kind        textrows.Kind // of the cell being parsed

	out     columnar.Vector
	valid   []byte
	scratch []byte
	values  []string // the spellings of NULL that are values if they have quotes
	// Nulls counts the values so far that matched a detected spelling of NULL, such as NA. For an inferred type it
	// stays 0, because Decide has already reported them.
	Nulls int64
	// Places, unless nil, checks the values of a decimal before they are rounded.
	Places *casts.PlacesCheck
}

// NewConverter returns the converter to a public type.
func NewConverter(name string, dt arrow.DataType, s Spelling, conventions *Conventions) (*Converter, error) {
	c, err := newConverter(name, dt, s, conventions)
	if err != nil || !conventions.QuotedValues || conventions.QuotedNulls || conventions.JSON {
		return c, err
	}
	for _, null := range conventions.Nulls {
		c.values = append(c.values, null)
		block := &textrows.Block{Data: []byte(null), Cells: []textrows.Cell{textrows.NewCell(textrows.Quoted, 0, len(null))}}
		c.Convert(block, 0, 1, func(int, error) bool { c.values = c.values[:len(c.values)-1]; return false })
	}
	return c, nil
}

func newConverter(name string, dt arrow.DataType, s Spelling, conventions *Conventions) (*Converter, error) {
	c := &Converter{public: dt, spelling: s, conventions: conventions}
	if s.Pattern != "" {
		var err error
		c.pattern, err = timefn.NewLayout(s.Pattern)
		if err != nil {
			return nil, err
		}
	}
	physical := catalog.PhysicalType(dt)
	c.out.Type = physical
	switch kind := scalar.KindOf(physical); kind {
	case scalar.Text:
		c.convert = func(Fail) *columnar.Vector { return c.gather(false, nil) }
	case scalar.Bool:
		c.convert = fixed(c, c.parseBool)
	case scalar.Int2:
		c.convert = fixed(c, number(c, casts.ParseInteger[int16]))
	case scalar.Int4:
		c.convert = fixed(c, number(c, casts.ParseInteger[int32]))
	case scalar.Int8:
		c.convert = fixed(c, number(c, casts.ParseInteger[int64]))
	case scalar.Real:
		c.convert = fixed(c, number(c, casts.ParseReal))
	case scalar.Double:
		c.convert = fixed(c, number(c, casts.ParseDouble))
	case scalar.Decimal:
		precision, scale, _ := kernel.DecimalParts(physical)
		parse := func(p []byte) (i128.Int, error) {
			x, err := casts.ParseDecimal(p, precision, scale)
			if err == nil && c.Places != nil {
				err = c.Places.Text(p)
			}
			return x, err
		}
		if kernel.IsDecimal64(physical) {
			c.convert = fixed(c, number(c, func(p []byte) (int64, error) {
				x, err := parse(p)
				return int64(x.Lo), err
			}))
		} else {
			c.convert = fixed(c, number(c, parse))
		}
	case scalar.Numeric:
		c.convert = numerics(c, physical.(*coltype.NumericType))
	case scalar.Date:
		c.convert = fixed(c, dated(c, casts.ParseDate))
	case scalar.Timestamp, scalar.TimestampTZ:
		perSecond := calendar.UnitsPerSecond(physical)
		parse := func(p []byte) (int64, error) { return casts.ParseTimestamp(p, perSecond, kind == scalar.TimestampTZ) }
		if kind == scalar.TimestampTZ && conventions.Zone != "" {
			zone, err := casts.NewZone(conventions.Zone)
			if err != nil {
				return nil, err
			}
			parse = func(p []byte) (int64, error) { return casts.ParseZoned(p, perSecond, zone) }
		}
		c.convert = fixed(c, dated(c, parse))
	default:
		if s.Order != 0 && !s.Inferred && dateorder.HasDates(dt) {
			return c, c.throughTexts(name)
		}
		if conventions.JSON && (arrow.IsNested(dt.ID()) || coltype.IsJSON(dt)) {
			return c, c.fromDocuments(name)
		}
		cast, err := c.fromText(name)
		if err == nil && s.Stored != "" {
			cast, err = c.orStoredText(name, cast)
		}
		if err != nil {
			return nil, err
		}
		c.convert = func(fail Fail) *columnar.Vector { return c.apply(cast, c.gather(!holdsText(dt), nil), fail) }
	}
	return c, nil
}

// Convert returns a column of a block whose rows have width fields. The vector is valid
// until the next call. It is nil if fail has stopped the conversion. Rows that failed have
// unspecified values.
func (c *Converter) Convert(b *textrows.Block, column, width int, fail Fail) *columnar.Vector {
	c.data, c.cells, c.width, c.rows = b.Data, b.Cells[column:], width, len(b.Cells)/width
	c.out.Len, c.out.Valid = c.rows, nil
	return c.convert(fail)
}

func (c *Converter) setNull(row int) {
	if c.out.Valid == nil {
		c.valid = columnar.ResizeBitmap(c.valid, c.rows)
		c.out.Valid = c.valid
	}
	columnar.ClearBit(c.out.Valid, row)
}

// isNull is Conventions.isNull for the current column.
func (c *Converter) isNull(p []byte, kind textrows.Kind, typed bool) bool {
	null := c.conventions.isNull(p, kind, typed) && !(kind == textrows.Quoted && slices.Contains(c.values, string(p)))
	if null && !c.spelling.Inferred && c.conventions.Nulls == nil && len(trim(p)) > 0 {
		if c.spelling.Strict {
			return false
		}
		c.Nulls++
	}
	return null
}

// fixed returns the conversion to a fixed-width type.
func fixed[T any](c *Converter, parse func([]byte) (T, error)) func(Fail) *columnar.Vector {
	return func(fail Fail) *columnar.Vector {
		var zero T
		c.out.Data = kernel.ScratchBytes(c.out.Data, c.rows*int(unsafe.Sizeof(zero)))
		out, cells, data, width := columnar.Values[T](&c.out), c.cells, c.data, c.width
		explicit := c.conventions.Nulls != nil
		for row := range out {
			cell := cells[row*width]
			p := cell.Text(data)
			if (explicit || len(p) == 0 || !casts.IsDigit(p[0])) && c.isNull(p, cell.Kind(), true) {
				out[row] = zero
				c.setNull(row)
				continue
			}
			var err error
			c.kind = cell.Kind()
			out[row], err = parse(p)
			if err != nil && !fail(row, c.explain(p, err)) {
				return nil
			}
		}
		return &c.out
	}
}

// gather copies the column into a text vector. respell may replace the copy of a value.
func (c *Converter) gather(typed bool, respell func(dst, p []byte, kind textrows.Kind) []byte) *columnar.Vector {
	c.out.Type = catalog.Text
	c.out.Offsets = kernel.Sized(c.out.Offsets, c.rows+1)
	offsets, out := c.out.Offsets, c.out.Data[:0]
	if cap(out) > 4*cap(c.data) { // after a long row
		out = nil
	}
	check := typed || c.conventions.Nulls != nil
	for row := range c.rows {
		cell := c.cells[row*c.width]
		switch p := cell.Text(c.data); {
		case (check || len(p) == 0) && c.isNull(p, cell.Kind(), typed):
			c.setNull(row)
		case respell != nil:
			out = respell(out, p, cell.Kind())
		default:
			out = append(out, p...)
		}
		offsets[row+1] = int32(len(out))
	}
	c.out.Data = out
	return &c.out
}

// apply runs a conversion of vectors. After an error, it finds the failing rows one by one.
func (c *Converter) apply(cast conversion, text *columnar.Vector, fail Fail) *columnar.Vector {
	return assign.Salvage(c.Places.Before(cast), text, func(row int, err error) bool {
		return fail(row, c.explain(c.cells[row*c.width].Text(c.data), err))
	})
}

func (c *Converter) parseBool(p []byte) (byte, error) {
	if value, found := c.conventions.boolean(trim(p)); found {
		return kernel.BoolToByte(value), nil
	}
	return casts.ParseBool(p)
}

// errAmbiguous marks a value that the cast would accept, but perhaps misread.
var errAmbiguous = errors.New("is ambiguous as type")

// ErrUndecided is in the chain of the error for a value that has two valid readings, of which an option must choose one.
var ErrUndecided = fmt.Errorf("%w", errAmbiguous)

// number returns a parser that first applies the column's marks.
func number[T any](c *Converter, parse func([]byte) (T, error)) func([]byte) (T, error) {
	if c.conventions.Sheet {
		return numberInCell(c, parse, marked(c, parse))
	}
	return marked(c, parse)
}

func marked[T any](c *Converter, parse func([]byte) (T, error)) func([]byte) (T, error) {
	if c.spelling.Marks == (Marks{}) {
		return parse
	}
	return func(p []byte) (x T, err error) {
		var ok bool
		c.scratch, ok = c.spelling.Marks.rewrite(c.scratch[:0], p)
		if !ok {
			return x, errAmbiguous
		}
		return parse(c.scratch)
	}
}

// dated returns a parser that first applies the column's order of day and month.
func dated[T any](c *Converter, parse func([]byte) (T, error)) func([]byte) (T, error) {
	if c.pattern != nil {
		return patterned(c, parse)
	}
	return func(p []byte) (x T, err error) {
		if len(p) > 4 && p[4] == '-' && casts.IsDigit(p[0]) && casts.IsDigit(p[1]) && casts.IsDigit(p[2]) {
			return parse(p)
		}
		d, ok := scanNumericDate(trim(p))
		if !ok || d.yearFirst() {
			return parse(p)
		}
		if order := c.spelling.Order; order != 0 {
			c.scratch = d.rewrite(c.scratch[:0], order)
			return parse(c.scratch)
		}
		if _, differ := d.orders(allOrders); differ {
			return x, errAmbiguous
		}
		return parse(p)
	}
}

// explain returns the error for a value, with the option that may help.
func (c *Converter) explain(p []byte, cause error) error {
	id, syntax := c.public.ID(), c.conventions.Syntax
	isDate := id == arrow.DATE32 || id == arrow.TIMESTAMP
	code, problem := sqlstate.CodeOf(cause), "is not a valid"
	var detail string
	var known *sqlstate.Error
	switch {
	case errors.Is(cause, errAmbiguous) && isDate:
		code, problem = sqlstate.InvalidDatetime, cause.Error()
	case errors.Is(cause, errAmbiguous):
		code, problem = sqlstate.InvalidText, cause.Error()
	case code == sqlstate.NumericOutOfRange:
		problem = "is out of range for type"
	case errors.As(cause, &known) && (arrow.IsNested(id) || holdsText(c.public) || code == sqlstate.FeatureNotSupported):
		detail = fmt.Sprintf("%.200s", known.Message)
	}
	value := fmt.Sprintf("%.80q", p)
	if len(p) > 80 {
		value += "..."
	}
	err := sqlstate.New(code, "%s %s %s", value, problem, catalog.TypeName(c.public)).WithDetail("%s", detail)
	_, numericDate := scanNumericDate(trim(p))
	k := classifyNumber(trim(p), new(magnitude))
	if errors.Is(cause, errAmbiguous) && (isDate || c.spelling.Marks.Ambiguous) {
		err = sqlstate.New(code, "%s %w %s", value, ErrUndecided, catalog.TypeName(c.public))
	}
	switch {
	case c.pattern != nil:
		return err.WithHint("The column is read with the format %s.", c.pattern.Text)
	case c.conventions.JSON && !isDate:
	case c.conventions.Sheet && c.kind == textrows.Bare && k.has(numbers): // a number cell has no marks
	case isDate && numericDate && !slices.ContainsFunc(trim(p)[:3], func(b byte) bool { return !casts.IsDigit(b) }):
	case isDate && numericDate && c.conventions.DateHint != "":
		return err.WithHint("%s", c.conventions.DateHint)
	case isDate && numericDate:
		return err.WithHint("%s.", orderHint(c.conventions))
	case isNumber(c.public) && k.has(numbers) && code != sqlstate.NumericOutOfRange && (k.has(pointOrGroup) || !k.only(c.spelling.Marks.accepted())):
		return err.WithHint("%s.", marksHint(c.conventions))
	case id == arrow.BOOL:
		return err.WithHint("%s and %s add spellings.", syntax.Option("true", ""), syntax.Option("false", ""))
	case k == other && len(p) <= 12 && !c.conventions.JSON && !c.conventions.Path:
		return err.WithHint("If it stands for NULL, give %s.", syntax.Option("null", string(p)))
	}
	return err
}
