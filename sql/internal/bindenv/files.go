package bindenv

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// Files inspects files, and Delta and Iceberg tables.
type Files struct {
	Reader FileCatalog
	Lakes  LakeCatalog
}

// FileCatalog is a Catalog that can read files.
type FileCatalog interface {
	// Files lists and inspects files. The schema has public types. It has no fields only
	// for a COPY of empty files. A partition column that is text but has only digits has the
	// metadata key "digits". The schema itself has the key "variants" if any are read as JSON, and "json_values" if
	// JSON files are read in a way that needs compat.TextFileOptions.
	Files(ctx context.Context, r FileRequest) (*planner.FileSet, *arrow.Schema, error)
}

// FileRequest names files and says how to read them.
type FileRequest struct {
	// Function is the name of the table function, or "copy".
	Function string
	// Paths are files, folders or globs.
	Paths []string
	// Format is csv, json, parquet, avro, xlsx, delta, iceberg or auto, or text, blob or glob for whole files. It is empty for COPY, which has an option for it.
	Format  string
	Options []FileOption
	// Columns are the columns that COPY fills. They are nil if names and types are inferred.
	Columns []catalog.Column
	// Listed says that Columns are the column list of the COPY, in its order.
	Listed bool
	// PostgreSQL says that a PostgreSQL client runs the COPY.
	PostgreSQL bool
	Zone       string
	// AsOf is the time at which a Delta or Iceberg table is read, unless it is zero.
	AsOf time.Time
	// PreserveNames keeps the names of columns as the files have them. DuckDB selects that system's defaults.
	PreserveNames, DuckDB bool
	// Times infers TIME for the times of day in text files.
	Times bool
	// Variants reads the variants of Parquet files and lake tables as JSON.
	Variants bool
	// DateOrder, unless "", reads the dates of a declared column if their values and the options leave the order open.
	// It is dmy, mdy, ymd, or auto for the day first in dates with dots.
	DateOrder string
	// StoredTypes has the table's types for those Columns that are inferred, which are read as JSON or text. See package shapefit.
	StoredTypes map[string]arrow.DataType
	// NestedLists makes all arrays of JSON files lists, and reports the maps of files. NestedTimes needs it, and infers the
	// dates and times within JSON values.
	NestedLists, NestedTimes bool
	// PreviewRows, if positive, says that the statement only shows so many rows from the start. The types may then come from a sample.
	PreviewRows int
	// AsLastRelease refuses the ways to read a file that release 0.6 lacks.
	AsLastRelease bool
}

// FileOption is a named argument or an option of COPY. A list has one value per element.
type FileOption struct {
	Name   string
	Values []string
	Keys   []string // the names of the values, if the argument is a struct
	List   bool     // the argument is a list
}

// LakeCatalog is a Catalog that has Delta and Iceberg tables.
type LakeCatalog interface{ Lakes() Lakes }

// Lakes provides the metadata of Delta and Iceberg tables. Their data files come from FileCatalog.
type Lakes interface {
	// LakeHistory returns a table's snapshots, history or refs. The values have the Go types of literals, with text for JSON.
	LakeHistory(ctx context.Context, format, path, list string) ([]catalog.Column, [][]any, error)
	// StoresLakeSources is never called. It is part of a released interface.
	StoresLakeSources() bool
}

// FileListings is a Lakes that describes plain files.
type FileListings interface {
	// ListFiles returns the result of the table function that a request names, such as parquet_schema. The values are like those of
	// LakeHistory, with JSON text for a list.
	ListFiles(ctx context.Context, r FileRequest) ([]catalog.Column, [][]any, error)
}

// IcebergCatalogs is a Lakes that lists REST catalogs. All lists are sorted. Dots separate the levels of a namespace.
type IcebergCatalogs interface {
	// CatalogNames lists the configured catalogs without contacting them, and reports whether the session may read them.
	CatalogNames() (names []string, readable bool)
	// Namespaces returns a row for each namespace.
	Namespaces(ctx context.Context, catalog string) ([][]any, error)
	// NamespaceTables returns the namespace and the name of each table in a namespace, or in all namespaces for "".
	NamespaceTables(ctx context.Context, catalog, namespace string) ([][]any, error)
}
