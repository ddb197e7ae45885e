package tabledef

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// defaultCalls is calls for a default that is bound to e. A default that copies of functions cannot serve becomes live.
func defaultCalls(b *Binder, n *pgquery.Node, e planner.Expr) (*catalog.Calls, error) {
	if copies, err := b.calls(inDefault, false, n); err == nil && !readsSetting(n) && !decorrelate.HasSubquery(e) {
		return copies, nil
	}
	out := &catalog.Calls{Live: true}
	for _, f := range parse.FindAll[*pgquery.FuncCall](n) {
		o := b.scalar.StoredCall(f)
		if o == nil || out.Function(o.ID) != nil {
			continue
		}
		if len(catalog.EnumsOf(o.Function.Params)) > 0 { // Its arguments would not follow a renamed label.
			return nil, b.Unsupported(f.Location, "%s, which takes an enum type, in %s", o, inDefault).WithHint("Call it from a function without that parameter.")
		}
		out.Named = append(out.Named, &catalog.Object{ID: o.ID, Schema: o.Schema, Name: o.Name, Function: &catalog.Function{Params: o.Function.Params}})
		if out.Overloaded() != nil {
			return nil, overloadedCall(b, o, inDefault, f.Location)
		}
	}
	switch env := b.lookup.Env; {
	case env.Session.SetConfig != nil && env.Session.SetConfig.SetsConfig():
		return nil, b.Unsupported(syntax.Location(n), "set_config in %s", inDefault)
	case !env.Upgrade.Open(compat.LiveDefaults):
		return nil, b.ErrorAt(sqlstate.ObjectNotInState, syntax.Location(n), "a default that reads the writer's session is not available while the cluster's upgrade is not finalized").
			WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
	}
	return out, nil
}

func readsSetting(n *pgquery.Node) bool {
	return slices.ContainsFunc(parse.FindAll[*pgquery.FuncCall](n), func(f *pgquery.FuncCall) bool {
		return f.Funcname[len(f.Funcname)-1].GetString_().GetSval() == "current_setting"
	})
}

// CurrentDefault is DefaultIn with the session and the catalog of a binder, which a live default of t needs.
func CurrentDefault(b *querybind.Binder, t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	e, err := querybind.DefaultOf(b, t, c)
	if err = cmp.Or(err, b.RowSecurity.Failure); err != nil {
		return nil, sqlstate.ForAnyRow(err)
	}
	return atCurrentTime(b.Ctx, e)
}
