package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/bindenv"
)

// FilenameColumn is the name of the column with the path of each row's file.
const FilenameColumn = "filename"

// WithFilenames returns a copy of a session in which files have FilenameColumn without the option. A star omits it.
func WithFilenames(s Session) Session {
	s.inference.filenames = true
	return s
}

// lacksFilename reports whether a scan needs the implicit column. It does not if the statement has set the option.
// Stored SQL never does, because the column could capture one of its names.
func (b *FileBinder) lacksFilename(r bindenv.FileRequest, scan *planner.Scan) bool {
	if b.names.view != nil {
		return false
	}
	isOption := func(o bindenv.FileOption) bool { return o.Name == FilenameColumn }
	isColumn := func(f arrow.Field) bool { return strings.EqualFold(f.Name, FilenameColumn) }
	return b.session.inference.filenames && !isLake(r) && !slices.ContainsFunc(r.Options, isOption) && !slices.ContainsFunc(scan.Schema().Fields(), isColumn)
}

// filenameSource makes files a FROM entry with the implicit column.
func (b *FileBinder) filenameSource(r bindenv.FileRequest, rel *Relation, alias *pgquery.Alias) (*Source, error) {
	r.Options = append(slices.Clip(r.Options), bindenv.FileOption{Name: FilenameColumn, Values: []string{"true"}})
	scan, err := b.ScanFiles(r, rel.Location)
	if err != nil {
		return nil, err
	}
	from, err := b.names.subquery(&Output{Node: scan, Fields: scan.Schema().Fields()}, rel, alias)
	if err != nil {
		return nil, err
	}
	for _, at := range scan.Schema().FieldIndices(FilenameColumn) {
		from.Scope.Columns[at].implicit = true
	}
	return from, nil
}
