package funcbind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// FullForm rewrites count() as count(*), and string_agg(x) as string_agg(x::text, ','). It returns
// other calls unchanged.
func FullForm(function string, f *pgquery.FuncCall) *pgquery.FuncCall {
	switch {
	case function == "count" && len(f.Args) == 0 && !f.AggStar:
		f = proto.CloneOf(f)
		f.AggStar = true
	case function == "string_agg" && len(f.Args) == 1:
		text := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("text")}, Typemod: -1, Location: f.Location}
		cast := &pgquery.TypeCast{Arg: f.Args[0], TypeName: text, Location: f.Location}
		f = proto.CloneOf(f)
		f.Args = []*pgquery.Node{{Node: &pgquery.Node_TypeCast{TypeCast: cast}}, pgquery.MakeAConstStrNode(",", f.Location)}
	}
	return f
}
