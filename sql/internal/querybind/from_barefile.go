package querybind

import (
	"cmp"
	"regexp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/bindenv"
	"skein/sqlstate"
)

var fileExtension = regexp.MustCompile(`(?i).\.(csv|tsv|json|jsonl|ndjson|parquet|xlsx|avro|arrow)(\.gz|\.zst)?$`)

// bareFile reads FROM sales.csv or FROM "sales.csv" as a file, in DuckDB's dialect. missing is the error of the search
// for a table, which it returns if there is no such file either. Stored SQL needs single quotes, because a table of
// that name may be created later.
func (b *FileBinder) bareFile(r *pgquery.RangeVar, missing error) (*Source, error) {
	written := func(name string) string { return cmp.Or(b.Statement().SpellingAt(name, r.Location), name) }
	path := written(r.Relname)
	if r.Schemaname != "" {
		path = written(r.Schemaname) + "." + path
	}
	if sqlstate.CodeOf(missing) != sqlstate.UndefinedTable || b.names.view != nil || !fileExtension.MatchString(path) || !b.FollowsDuckDB() {
		return nil, missing
	}
	stem, _, _ := strings.Cut(path[strings.LastIndexByte(path, '/')+1:], ".")
	request := bindenv.FileRequest{Function: "read_files", Format: "auto", Paths: []string{path}}
	from, err := b.source(request, nil, &Relation{Alias: cmp.Or(strings.ToLower(stem), request.Function), Location: r.Location}, r.Alias)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedFile {
		return nil, missing
	}
	return from, err
}
