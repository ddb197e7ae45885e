// Package tableformat recognizes the folders of Delta, Iceberg and Hudi tables. Such a folder also holds files with
// removed rows, which only its metadata identifies.
package tableformat

import (
	"regexp"

	"skein/sqlstate"
)

// Format is a table format.
type Format struct {
	// Folder is the subfolder of a table that holds its metadata.
	Folder string
	name   string
	// Reader is the format's name in read_delta and read_iceberg. It is empty if Skein cannot read it.
	Reader string
	marker *regexp.Regexp
}

// Iceberg is the format whose tables can also be named by a metadata file.
var Iceberg = Format{"metadata", "an Iceberg", "iceberg", regexp.MustCompile(`^(v?\d+(-.*)?(\.gz)?\.metadata\.json(\.gz)?|version-hint\.text)$`)}

// All lists the formats.
var All = []Format{
	{"_delta_log", "a Delta Lake", "delta", regexp.MustCompile(``)},
	{".hoodie", "a Hudi", "", regexp.MustCompile(``)},
	Iceberg,
}

// Marks reports whether a file of this name in f.Folder proves a table.
func (f Format) Marks(name string) bool { return f.marker.MatchString(name) }

// Refuse returns the error for a table's folder.
func (f Format) Refuse(table string) error {
	err := sqlstate.New(sqlstate.FeatureNotSupported, "%s is %s table, which cannot be read as plain files", table, f.name).
		WithDetail("Its files can hold rows that were deleted or replaced.")
	if f.Reader == "" {
		return err.WithHint("Export the table to plain Parquet files with a tool that reads its format.")
	}
	return err.WithHint("Give the table's folder to read_%s, or to skein load as its only path.", f.Reader)
}

// textFile matches the names of CSV files, JSON lines and workbooks.
var textFile = regexp.MustCompile(`(?i)\.(csv|tsv|txt|jsonl|ndjson|xlsx)(\.(gz|zst))?$`)

// MayHold reports whether a table of any format may have a file of this name.
func MayHold(name string) bool { return !textFile.MatchString(name) }
