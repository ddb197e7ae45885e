package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// ViewOptions binds the list of WITH, SET or RESET for a view.
func ViewOptions(b *syntax.Reporter, list []*pgquery.Node, reset bool) (actions []AlterAction, _ error) {
	for _, n := range list {
		def := n.GetDefElem()
		action, err := viewOption(b, def, reset)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(actions, func(a AlterAction) bool { return a.Kind == action.Kind }) {
			return nil, b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s is given twice", def.Defname)
		}
		actions = append(actions, action)
	}
	return actions, nil
}

func viewOption(b *syntax.Reporter, def *pgquery.DefElem, reset bool) (AlterAction, error) {
	o := tableoption.Find(def.Defname)
	switch {
	case isRefreshOption(def):
		return AlterAction{}, notMaterialized(b, def, catalog.KindView)
	case o == nil || !isViewOption(o) || def.Defnamespace != "":
		return AlterAction{}, b.Unsupported(def.Location, "the view option %s", def.Defname).WithHint("%s", viewHint())
	case reset && def.Arg != nil:
		return AlterAction{}, b.ErrorAt(sqlstate.SyntaxError, def.Location, "RESET takes no value for option %s", def.Defname)
	case reset:
		return AlterAction{Kind: kindOf(o)}, nil
	}
	on, err := b.BoolOption(def)
	return AlterAction{Kind: kindOf(o), On: on}, err
}
