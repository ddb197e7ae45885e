package arrowconv

import (
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// largeKey marks a field that has 32-bit offsets although it was ingested with 64-bit ones.
const largeKey = "skein.large"

// WithUnsigned marks a field whose decimals stand for unsigned 64-bit integers. Unlike a conversion, the mark does not
// fail for a value outside that range.
func WithUnsigned(md arrow.Metadata) arrow.Metadata {
	return arrow.NewMetadata(append([]string{"skein.unsigned"}, md.Keys()...), append([]string{"true"}, md.Values()...))
}

// IngestedSchema gives the columns of a result the Arrow types that they were ingested as, and
// reports whether the rows need an IngestedWriter. With narrow, large strings and binaries are
// only marked, so that the gateway can forward the workers' messages. remembered has a catalog.Column.ArrowType for each column.
func IngestedSchema(result *arrow.Schema, remembered []string, narrow bool) (_ *arrow.Schema, converts bool) {
	fields := result.Fields()
	for i, f := range fields {
		// It fails only for a result column that has another SQL type than its origin.
		ingested, _ := arrowtype.Ingested(f, remembered[i])
		if narrow && arrow.IsLargeBinaryLike(ingested.Type.ID()) && ingested.Metadata.Equal(f.Metadata) {
			fields[i].Metadata = arrow.NewMetadata(append([]string{largeKey}, f.Metadata.Keys()...), append([]string{"true"}, f.Metadata.Values()...))
			continue
		}
		fields[i], converts = ingested, converts || !arrow.TypeEqual(arrow.StructOf(f), arrow.StructOf(ingested), arrow.CheckMetadata())
	}
	return arrow.NewSchema(fields, nil), converts
}

// IngestedWriter writes a result in the types of an IngestedSchema.
type IngestedWriter struct {
	*ipc.Writer
	schema *arrow.Schema
}

// NewIngestedWriter starts a stream. The caller must Close it to send the schema of an empty one.
func NewIngestedWriter(to flight.DataStreamWriter, schema *arrow.Schema) *IngestedWriter {
	return &IngestedWriter{flightproto.NewRecordWriter(to, schema, nil), schema}
}

// Write converts and sends a record of SQL types.
func (w *IngestedWriter) Write(r arrow.RecordBatch) error {
	columns := make([]arrow.Array, r.NumCols())
	for i, in := range r.Columns() {
		var err error
		f, half := w.schema.Field(i), r.NumRows()/2
		columns[i], err = arrowtype.Convert(in, f.Type)
		if errors.Is(err, arrowtype.ErrManyValues) && half > 0 {
			if err := w.Write(r.NewSlice(0, half)); err != nil {
				return err
			}
			return w.Write(r.NewSlice(half, r.NumRows()))
		}
		if err != nil {
			return sqlstate.New(sqlstate.NumericOutOfRange, "column %q cannot be returned as it was ingested: %w", f.Name, err).
				WithHint("Run ALTER TABLE ... ALTER COLUMN %s RESET (arrow_type), or SET skein.arrow_types = off.", catalog.QuoteIdent(f.Name))
		}
	}
	return w.Writer.Write(array.NewRecordBatch(w.schema, columns, r.NumRows()))
}
