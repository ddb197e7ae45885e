package pgserver

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/jackc/pgx/v5/pgproto3"

	"skein/columnar"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/pgcodec"
	"skein/gateway/internal/statement"
	"skein/internal/base/notice"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/semantics"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// description is a result as a client sees it. It is immutable.
type description struct {
	schema    *arrow.Schema               // nil without a result set
	fields    []pgproto3.FieldDescription // in text format
	ownScales bool                        // of the statement
}

func descriptionOf(st *compiler.Statement) *description { return compiler.Memo(st, newDescription) }

func newDescription(st *compiler.Statement) *description {
	if st.Result == nil {
		return &description{}
	}
	var origins []planner.Origin
	if st.Origins != nil {
		origins = st.Origins()
	}
	d := &description{schema: pgcodec.WithOrigins(st.Result, origins), ownScales: st.Bound.OwnScales}
	told := st.SchemaWithMetadata()
	for i, f := range d.schema.Fields() {
		t := pgcodec.TypeOf(f)
		d.fields = append(d.fields, pgproto3.FieldDescription{
			Name: []byte(sendable(f.Name)), DataTypeOID: t.OID, DataTypeSize: t.Size, TypeModifier: t.Modifier,
			TableOID: number(told.Field(i), pgtypes.TableKey), TableAttributeNumber: uint16(number(told.Field(i), pgtypes.ColumnKey)),
		})
	}
	return d
}

// number returns a number of a field's metadata, or 0.
func number(f arrow.Field, key string) uint32 {
	text, _ := f.Metadata.GetValue(key)
	n, _ := strconv.ParseUint(text, 10, 32)
	return uint32(n)
}

func (d *description) sameTypes(other *description) bool {
	return d == other || slices.EqualFunc(d.fields, other.fields, func(a, b pgproto3.FieldDescription) bool {
		return a.DataTypeOID == b.DataTypeOID && string(a.Name) == string(b.Name)
	})
}

func (d *description) checkFormats(formats []int16) error {
	if len(formats) > 1 && len(formats) != len(d.fields) && d.schema != nil {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message has %d result formats but query has %d columns", len(formats), len(d.fields))
	}
	for _, code := range formats {
		if code != pgproto3.TextFormat && code != pgproto3.BinaryFormat {
			return sqlstate.New(sqlstate.InvalidParameter, "unsupported format code: %d", code)
		}
	}
	return nil
}

// cursorOf returns the cursor that a FETCH reads. It returns nil if there is none, and for other statements.
func (c *conn) cursorOf(ctx context.Context, st *compiler.Statement) *statement.Cursor {
	fetch, ok := st.Bound.Statement.(*bind.Fetch)
	if !ok {
		return nil
	}
	cursor, _ := c.engine.Cursor(ctx, fetch.Name) // The FETCH reports the error when it runs.
	return cursor
}

// sourceOf returns the statement that computes the rows of st. For a FETCH, that is the query of its cursor.
func (c *conn) sourceOf(ctx context.Context, st *compiler.Statement) *compiler.Statement {
	if cursor := c.cursorOf(ctx, st); cursor != nil {
		return cursor.Statement()
	}
	return st
}

// resultOf describes the result of a statement.
func (c *conn) resultOf(ctx context.Context, st *compiler.Statement) *description {
	if st = c.sourceOf(ctx, st); copyFormatOf(st) != nil { // Its rows are CopyData.
		return &description{}
	}
	return descriptionOf(st)
}

func (c *conn) sendDescription(d *description, formats []int16) error {
	if d.schema == nil {
		c.out.send(&pgproto3.NoData{})
		return nil
	}
	if len(d.fields) > math.MaxInt16 {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the result has %d columns, and PostgreSQL's protocol allows %d", len(d.fields), math.MaxInt16)
	}
	if err := d.checkFormats(formats); err != nil {
		return err
	}
	fields := d.fields
	if slices.Contains(formats, pgproto3.BinaryFormat) {
		fields = slices.Clone(fields)
		for i := range fields {
			fields[i].Format = formats[min(i, len(formats)-1)]
		}
	}
	c.out.send(&pgproto3.RowDescription{Fields: fields})
	return nil
}

// style returns the session's settings that shape the text of values. The statement that returns them is nil for input.
func (c *conn) style(ctx context.Context, st *compiler.Statement) (pgcodec.Style, error) {
	settings, err := c.engine.CurrentSettings(ctx)
	if err != nil {
		return pgcodec.Style{}, err
	}
	if c.zone == nil || c.zoneName != settings.Zone {
		zone, err := casts.NewZone(settings.Zone)
		if err != nil {
			return pgcodec.Style{}, err
		}
		c.zone, c.zoneName = zone.Location, settings.Zone
	}
	var dates dateorder.Order
	if settings.Semantics("").Has(semantics.DuckDBExpressions) {
		dates = cmp.Or(dateorder.Order(settings.DateOrder()), dateorder.Auto)
	}
	return pgcodec.Style{
		Dates: dates, Notices: notice.From(ctx),
		Zone: c.zone, FloatDigits: pgcodec.FloatDigitsOf(settings.FloatDigits()),
		ISOIntervals: settings.ISOIntervals(), EscapeBytea: settings.EscapeBytea(), OwnScales: st != nil && st.Bound.OwnScales,
	}, nil
}

// sendRows sends up to limit rows of a query, or all for 0, and closes it. It returns the message that ends them.
func (c *conn) sendRows(ctx context.Context, p *portal, q *statement.Query, limit int64) (pgproto3.BackendMessage, error) {
	defer q.Close()
	d := c.resultOf(ctx, p.stmt)
	style, err := c.style(ctx, c.sourceOf(ctx, p.stmt))
	if err != nil {
		return nil, err
	}
	encoder, err := pgcodec.NewRowEncoder(d.schema, p.formats, style)
	if err != nil {
		return nil, err
	}
	w := rowWriter{out: &c.out, encode: encoder.AppendDataRows, step: 1}
	if p.describes {
		w.header = func() error { return c.sendDescription(d, p.formats) }
	}
	rows, err := c.engine.Stream(ctx, q, limit, w.write)
	switch {
	case err != nil:
		return nil, err
	case limit > 0 && rows == limit:
		return &pgproto3.PortalSuspended{}, nil
	}
	return complete(p.stmt, rows), w.begin()
}

// rowWriter encodes batches in steps, so that the output stays small however wide the rows are.
type rowWriter struct {
	out    *output
	encode func(dst []byte, b *columnar.Batch, from, to int) ([]byte, error)
	step   int          // rows
	header func() error // sends what precedes the rows; nil afterwards
}

func (w *rowWriter) begin() error {
	header := w.header
	w.header = nil
	if header == nil {
		return nil
	}
	return header()
}

func (w *rowWriter) write(b *columnar.Batch) (err error) {
	if err := w.begin(); err != nil {
		return err
	}
	w.out.reserve()
	for from := 0; from < b.Rows(); {
		to, before := min(from+w.step, b.Rows()), len(w.out.buf)
		w.out.buf, err = w.encode(w.out.buf, b, from, to)
		if err != nil {
			return err
		}
		w.step = max(1, min(4*w.step, flushBytes*(to-from)/(len(w.out.buf)-before), columnar.BatchRows))
		if from = to; w.out.flushIfFull() != nil {
			return w.out.err
		}
	}
	return nil
}
