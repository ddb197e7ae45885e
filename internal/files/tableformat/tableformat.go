// Package tableformat recognizes the folders of Delta, Iceberg and Hudi tables. Such a
// folder also holds files with removed rows, and only its metadata tells which.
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
	marker *regexp.Regexp
}

// All lists the formats.
var All = []Format{
	{"_delta_log", "a Delta Lake", regexp.MustCompile(``)},
	{".hoodie", "a Hudi", regexp.MustCompile(``)},
	{"metadata", "an Iceberg", regexp.MustCompile(`^(v?\d+(-.*)?(\.gz)?\.metadata\.json(\.gz)?|version-hint\.text)$`)},
}

// Marks reports whether a file of this name in f.Folder proves a table.
func (f Format) Marks(name string) bool { return f.marker.MatchString(name) }

// Refuse returns the error for a table's folder.
func (f Format) Refuse(table string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s is %s table, which cannot be read yet", table, f.name).
		WithDetail("Its files can hold rows that were deleted or replaced.").
		WithHint("Export the table to plain Parquet files with a tool that reads its format.")
}
