package dml

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// columnBuilders builds a batch of at least one column, row by row.
type columnBuilders []*columnar.Builder

func newColumnBuilders(fields []arrow.Field) (columnBuilders, error) {
	columns := make(columnBuilders, len(fields))
	for i, f := range fields {
		var err error
		columns[i], err = columnar.NewBuilder(f.Type)
		if err != nil {
			return nil, err
		}
	}
	return columns, nil
}

// appendRow appends a row of a batch whose first columns are the builders', and returns its new index.
func (c columnBuilders) appendRow(from *columnar.Batch, row int) (int32, error) {
	for i, column := range c {
		if err := column.AppendRow(from.Cols[i], row); err != nil {
			return 0, err
		}
	}
	return int32(c[0].Len() - 1), nil
}

// size returns the bytes of the values.
func (c columnBuilders) size() (bytes int) {
	for _, column := range c {
		bytes += column.Size()
	}
	return bytes
}

// batch returns the rows so far. It is valid until the next append.
func (c columnBuilders) batch() *columnar.Batch {
	b := &columnar.Batch{Cols: make([]*columnar.Vector, len(c)), Len: c[0].Len()}
	for i, column := range c {
		b.Cols[i] = column.Vector()
	}
	return b
}
