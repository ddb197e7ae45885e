package physical

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// FileWrite writes its input to one file, or to hidden files in a folder. Its output has
// one row of FileWriteSchema per file, and starts only when all input is written.
type FileWrite struct {
	// URL is the file, or the folder if it ends in a slash.
	URL string
	// ID names the statement. The hidden files of a folder have it in their names.
	ID string
	// Schema has the names and public types of the input's columns.
	Schema *arrow.Schema
	// PartitionBy are the columns that choose a row's Hive folder. The files omit them.
	// The input is sorted by them.
	PartitionBy []int
	Format      FileFormat
	// ForceQuote names the columns of a CSV file whose values always get quotes. It needs the gate compat.TextFileOptions.
	ForceQuote []string
	// Loan has the encoded credentials that a catalog vended for the folder. They are secret.
	Loan []byte
	// TableFields is empty, or has the encoded fields of package internal/files/writer. An Iceberg table has them only
	// in an object store. Its files are then not hidden, and get their final names at once.
	TableFields []byte
}

// FileFormat holds the options of package internal/files/writer.
type FileFormat struct {
	Name, Compression, Delimiter, Null string
	NoHeader                           bool
	// These need the gate compat.TextFileOptions.
	DateFormat, TimestampFormat, Zone string
	Quote, Escape, LineEnd            string
	Array                             bool
}

func (*FileWrite) streams() (int, *arrow.Schema) { return 1, FileWriteSchema() }

// FileWriteSchema returns the output schema of a FileWrite: a file's name, the Hive
// folders that it belongs in, and its row count.
func FileWriteSchema() *arrow.Schema {
	return arrow.NewSchema([]arrow.Field{
		{Name: "name", Type: catalog.Text}, {Name: "partition", Type: catalog.Text}, {Name: "rows", Type: catalog.BigInt},
	}, nil)
}
