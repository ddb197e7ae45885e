package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// viewOptions has the action that sets each option of a view.
var viewOptions = map[string]AlterKind{"security_barrier": SetBarrier, "security_invoker": SetInvoker}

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

func viewOption(b *syntax.Reporter, def *pgquery.DefElem, reset bool) (action AlterAction, err error) {
	switch action.Kind = viewOptions[def.Defname]; {
	case isRefreshOption(def):
		err = notMaterialized(b, def, catalog.KindView)
	case action.Kind == "" || def.Defnamespace != "":
		err = b.Unsupported(def.Location, "the view option %s", def.Defname).WithHint("A view has security_barrier and security_invoker.")
	case reset && def.Arg != nil:
		err = b.ErrorAt(sqlstate.SyntaxError, def.Location, "RESET takes no value for option %s", def.Defname)
	case !reset:
		action.On, err = b.BoolOption(def)
	}
	return action, err
}
