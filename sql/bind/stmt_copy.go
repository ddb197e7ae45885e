package bind

import (
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	register((*binder).copy)
}

// copyOption is one option of COPY. PostgreSQL's old syntax yields the same options as
// the new one: CSV HEADER is (FORMAT csv, HEADER true).
type copyOption struct {
	name string // in lower case
	// values has one entry, "true" for an option without a value. A list in parentheses
	// has one entry per item.
	values   []string
	bare     bool // it has no value
	location int32
}

// copy binds COPY between a table or a query and files on the server, or a PostgreSQL client.
func (b *binder) copy(stmt *pgquery.CopyStmt) (Statement, error) {
	hint := "Name a file on the server, or write a file on the client with `skein sql -o FILE`."
	if stmt.IsFrom {
		hint = "Name a file on the server, or load from the client with `skein load`."
	}
	switch {
	case stmt.IsProgram:
		return nil, b.Unsupported(-1, "COPY with PROGRAM").WithHint("%s", hint)
	case stmt.Filename == "" && !b.Semantics.Has(semantics.PostgresCopy):
		return nil, b.Unsupported(-1, "COPY with STDIN or STDOUT").WithHint("%s STDIN and STDOUT need a PostgreSQL client.", hint)
	}
	options, err := copyOptions(b.Reporter, stmt.Options)
	if err != nil {
		return nil, err
	}
	path := stmt.Filename
	if ordinal, ok := parse.CopyParameter(stmt); ok {
		if path, err = b.Files.CopyPath(ordinal); err != nil {
			return nil, err
		}
	}
	switch {
	case stmt.Filename == "" && stmt.IsFrom:
		return b.copyIn(stmt, options)
	case stmt.Filename == "":
		return b.copyOut(stmt, options)
	case stmt.IsFrom:
		return b.copyFrom(stmt, path, options)
	}
	return b.copyTo(stmt, path, options)
}

func copyOptions(report *syntax.Reporter, nodes []*pgquery.Node) ([]copyOption, error) {
	var options []copyOption
	for _, n := range nodes {
		def := n.GetDefElem()
		o := copyOption{name: strings.ToLower(def.Defname), location: def.Location}
		if slices.ContainsFunc(options, func(other copyOption) bool { return other.name == o.name }) {
			return nil, report.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", o.name)
		}
		switch v := def.Arg.GetNode().(type) {
		case nil:
			o.values, o.bare = []string{"true"}, true
		case *pgquery.Node_Boolean:
			o.values = []string{strconv.FormatBool(v.Boolean.Boolval)}
		case *pgquery.Node_Integer:
			o.values = []string{strconv.Itoa(int(v.Integer.Ival))}
		case *pgquery.Node_Float:
			o.values = []string{v.Float.Fval}
		case *pgquery.Node_AStar:
			o.values = []string{"*"}
		case *pgquery.Node_List:
			o.values = syntax.Strings(v.List.Items)
		default:
			o.values = []string{def.Arg.GetString_().GetSval()}
		}
		options = append(options, o)
	}
	return options, nil
}
