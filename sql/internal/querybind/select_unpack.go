package querybind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/internal/privilege"
	"skein/sql/internal/dialect"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// unpack replaces each argument UNPACK(e) of an expression by one argument for each column of the COLUMNS in e. It
// returns a copy if there is such an argument.
func (s columnsBinder) unpack(n *pgquery.Node) (*pgquery.Node, error) {
	if !s.Binder.Statement().MayCallColumns() || !slices.ContainsFunc(parse.FindOwn[*pgquery.FuncCall](n), isUnpack) {
		return n, nil
	}
	if calls, err := s.columnsCalls(n); calls == nil {
		return n, err
	}
	n = proto.CloneOf(n)
	for _, node := range append(parse.FindOwn[*pgquery.Node](n), n) {
		list := argumentList(node)
		if list == nil {
			continue
		}
		needsNames := node.GetFuncCall() != nil && lastName(node.GetFuncCall().Funcname) == "struct_pack"
		var args []*pgquery.Node
		for _, arg := range *list {
			unpacked, err := s.unpackArgument(arg, needsNames)
			if err != nil {
				return nil, err
			}
			args = append(args, unpacked...)
		}
		*list = args
	}
	return n, nil
}

func isUnpack(f *pgquery.FuncCall) bool {
	return len(f.GetArgs()) == 1 && slices.Equal(syntax.Strings(f.Funcname), []string{dialect.Unpack})
}

// argumentList returns the operands of a construct that takes any number of them, or nil.
func argumentList(n *pgquery.Node) *[]*pgquery.Node {
	switch x := n.Node.(type) {
	case *pgquery.Node_FuncCall:
		return &x.FuncCall.Args
	case *pgquery.Node_CoalesceExpr:
		return &x.CoalesceExpr.Args
	case *pgquery.Node_MinMaxExpr:
		return &x.MinMaxExpr.Args
	case *pgquery.Node_RowExpr:
		return &x.RowExpr.Args
	case *pgquery.Node_AArrayExpr:
		return &x.AArrayExpr.Elements
	case *pgquery.Node_List:
		return &x.List.Items
	}
	return nil
}

// unpackArgument returns the arguments that one stands for. The COLUMNS in each stays picked for the whole statement.
func (s columnsBinder) unpackArgument(arg *pgquery.Node, named bool) (args []*pgquery.Node, _ error) {
	f := arg.GetFuncCall()
	if !isUnpack(f) {
		return []*pgquery.Node{arg}, nil
	}
	calls, err := s.columnsCalls(f.Args[0])
	if calls == nil {
		return []*pgquery.Node{arg}, err
	}
	own, err := s.Binder.Resolver.FindObjects(privilege.Function, []string{dialect.Unpack}, f.Location)
	if isOwn := len(own) > 0 && !s.Binder.Statement().Added(f.Location); isOwn || err != nil {
		return []*pgquery.Node{arg}, err
	}
	if err := syntax.AdmitForm(s.Binder.Reporter, f.Location, "*COLUMNS"); err != nil {
		return nil, err
	}
	picked := s.Binder.Scalar.pickedColumns()
	err = s.eachColumn(calls, func(p pick) error {
		value := proto.CloneOf(f.Args[0])
		copies, err := s.columnsCalls(value)
		for i := range min(len(copies), len(calls)) {
			picked[copies[i]] = picked[calls[i]]
		}
		if named {
			value = &pgquery.Node{Node: &pgquery.Node_NamedArgExpr{NamedArgExpr: &pgquery.NamedArgExpr{Name: p.Name, Arg: value, Location: f.Location}}}
		}
		args = append(args, value)
		return cmp.Or(err, s.Binder.Scalar.step(1))
	})
	return args, err
}
