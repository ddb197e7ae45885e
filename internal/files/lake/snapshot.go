// Package lake describes a snapshot of an Iceberg or Delta table independently of the format.
//
// A format's Opener reads the table's metadata, and fails with the name of any feature that a Snapshot cannot express.
// Package lakescan reads the rows of a Snapshot.
package lake

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// MaxFiles bounds the data files that one scan reads, unless its Demand allows more.
const MaxFiles = store.MaxFiles

// Snapshot is the state of a table after one commit.
type Snapshot struct {
	// TableID distinguishes the table from an earlier one in the same location. It may be empty.
	TableID string
	// Label names the snapshot in EXPLAIN, as in "version 7".
	Label  string
	Fields []Field
	// Dropped has columns of earlier schemas with the fields that equality deletes name and
	// Fields lacks.
	Dropped []Field
	// ByID says that fields are found by their ids in the Parquet files that have ids.
	// Otherwise they are found by Field.Stored.
	ByID    bool
	Files   []DataFile
	Notices []string
	// Positions are Parquet files with the columns file_path and pos. In both lists, the files
	// that apply to a data file should be adjacent.
	Positions  []File
	Equalities []Equality

	// List is set until the files are listed. It fills in the files, Dropped and Skipped of a copy
	// of the snapshot. See Select.
	List func(ctx context.Context, by Selection, into *Snapshot) error
	// Skipped counts the data files that the selection has left out or merged.
	Skipped int
	// Estimate is known before the files are listed.
	Estimate Totals
	// Bytes estimates the memory that List holds on to.
	Bytes int
}

// Totals is the size of a table.
type Totals struct{ Files, Rows int64 }

// EstimatedRows returns the rows of a file, or a guess if the metadata lacks them.
func (f *DataFile) EstimatedRows() int64 {
	const usualRowBytes = 50
	if f.Rows < 0 {
		return 1 + max(f.Size, 0)/usualRowBytes
	}
	return f.Rows
}

// Kind is the structure of a field.
type Kind uint8

// The kinds of fields.
const (
	Leaf   Kind = iota
	Struct      // Children are its fields.
	List        // The only child is the element.
	Map         // The children are the key and the value. SQL sees a list of structs.
)

// Field is a column or a part of one.
type Field struct {
	// ID is unique in the snapshot. A format without ids numbers its fields. Elements, keys
	// and values are found by position, and need no id.
	ID   int32
	Name string
	// Stored are the names that the field may have in a file that is read by name.
	Stored []string
	Kind   Kind
	// Type is the SQL type of a Leaf. A file may store a type that promotes to it.
	Type     arrow.DataType
	Children []Field
	// Default is the value of a Leaf in the files that lack it.
	Default Value
	// Refusal is the error of a scan that reads this column.
	Refusal error
}

// IsVariant reports whether the field is a variant. No other type of a table is read as JSON.
func (f Field) IsVariant() bool { return f.Type == catalog.JSON }

func (f Field) hasVariant() bool {
	return f.IsVariant() || slices.ContainsFunc(f.Children, Field.hasVariant)
}

// WithoutVariants returns the snapshot for a cluster whose gate compat.Variants is closed. A column that is or holds a
// variant is replaced by one that no file has, and that no scan may read.
func (s *Snapshot) WithoutVariants(table string) *Snapshot {
	out := *s
	out.Fields = slices.Clone(s.Fields)
	for i, f := range s.Fields {
		if f.hasVariant() {
			refusal := sqlstate.New(sqlstate.ObjectNotInState, `%s: the type "variant" of column %q is not available while the cluster's upgrade is not finalized`, table, f.Name).
				WithHint("Run skein admin upgrade finalize, or select only the other columns.")
			out.Fields[i] = Field{ID: int32(-1 - i), Name: f.Name, Type: catalog.JSON, Refusal: refusal}
		}
	}
	return &out
}

// Value is a value of a Leaf's type: nil for NULL, bool, float64, string, []byte (BYTEA and
// UUID), an unscaled decimal128.Num, or int64. The last serves integers, days since 1970,
// and times and timestamps in the unit of their type.
type Value = any

// File is a file that the metadata names. The scan checks it against the roots.
type File struct {
	// URL is a path that store.Store accepts, without percent-encoding.
	URL string
	// Size is 0 if the metadata lacks it.
	Size int64 `json:",omitempty"`
}

// DataFile is a Parquet file with rows of the table.
type DataFile struct {
	File
	// Rows includes deleted rows. It is -1 if the metadata lacks it.
	Rows int64
	// Constants has the values of identity partitions by field id. They take precedence
	// over the file's content.
	Constants map[int32]Value
	Bounds    []Bounds
	Deletes
}

// Bounds describes the values of a top-level Leaf in a file.
type Bounds struct {
	ID int32
	// No value except NaN is less than Min or greater than Max. Both are values of the
	// field's current type. They are ignored unless both are set.
	Min, Max Value
	// Each of these is set only if the metadata proves it.
	NoNulls, AllNull, NoNaNs bool
	// Holds is nil, or returns false only if no row equals a value. It is used to prune bucket partitions.
	Holds func(Value) bool
}

// Deletes lists all that removes rows from one data file.
type Deletes struct {
	Vector *Vector `json:",omitempty"`
	// These have the snapshot's delete files that apply, by partition and sequence number.
	Positions, Equalities Runs `json:",omitempty"`
	// Path is the file_path of the data file in its position delete files.
	Path string `json:",omitempty"`
}

// Vector is a deletion vector. Its content is the bytes D1 D3 39 64, followed by a 64-bit
// roaring bitmap in the portable format.
type Vector struct {
	// Inline is the content, unless it is in a file.
	Inline []byte `json:",omitempty"`
	// File has Length bytes at Offset: the content's length, the content and its CRC-32.
	// Both numbers have 4 bytes in big-endian order. Puffin and Delta agree in this.
	File           File  `json:",omitzero"`
	Offset, Length int64 `json:",omitempty"`
	// Rows is the number of deleted rows.
	Rows int64
}

// Equality is a Parquet file whose rows delete all rows that equal them in some fields.
// NULL equals NULL.
type Equality struct {
	File
	// IDs name leaves of Snapshot.Fields or Snapshot.Dropped, which may be within structs.
	IDs []int32
}
