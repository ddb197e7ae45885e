package querybind

import (
	"iter"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/base/sqllex"
	"skein/sql/parse"
)

// sequenceArgument returns the argument by which a call names a sequence, without a
// cast to regclass. It returns nil for a call of another function.
func sequenceArgument(f *pgquery.FuncCall) *pgquery.Node {
	last := func(name []*pgquery.Node) string { return name[len(name)-1].GetString_().GetSval() }
	if name := last(f.Funcname); len(f.Args) == 0 || name != "nextval" && name != "currval" && name != "setval" {
		return nil
	}
	if cast := f.Args[0].GetTypeCast(); cast != nil && last(cast.TypeName.Names) == "regclass" {
		return cast.Arg
	}
	return f.Args[0]
}

// withoutRegclass returns a call that passes a sequence's name as text.
func withoutRegclass(f *pgquery.FuncCall) *pgquery.FuncCall {
	if name := sequenceArgument(f); name != nil && name != f.Args[0] {
		f = proto.CloneOf(f)
		f.Args[0] = name
	}
	return f
}

// SequenceNames yields the calls in an expression that name a sequence by a constant,
// each with that constant.
func SequenceNames(n *pgquery.Node) iter.Seq2[*pgquery.FuncCall, *pgquery.String] {
	return func(yield func(*pgquery.FuncCall, *pgquery.String) bool) {
		for _, f := range parse.FindAll[*pgquery.FuncCall](n) {
			if name := sequenceArgument(f).GetAConst().GetSval(); name != nil && !yield(f, name) {
				return
			}
		}
	}
}

// qualifySequences gives a schema to the names of sequences that have none, so that the session's
// search path does not change their meaning.
func qualifySequences(n *pgquery.Node, schema string) {
	for _, name := range SequenceNames(n) {
		if len(sqllex.SplitName(name.Sval)) == 1 {
			name.Sval = sqllex.QuoteIfNeeded(schema) + "." + name.Sval
		}
	}
}
