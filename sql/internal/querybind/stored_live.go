package querybind

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/inline"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// DefaultOf binds the default of a column of t for the session of b. The clock remains a parameter. An error that
// depends on the session's settings is left in b.RowSecurity.Failure, because a statement may be prepared before the SET.
func DefaultOf(b *Binder, t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	c = DefaultSource(c)
	if !c.Calls.IsLive() || b.Env.Relations.Objects == nil {
		return StoredDefault(b.Ctx, b.Session, c)
	}
	stmt, n, err := ParseStored(c.Default)
	if err != nil {
		return nil, err
	}
	session := WithNumerics(b.Session, c.NumericRules)
	own := New(b.Ctx, stmt, session, b.Env.Catalog, nil)
	own.Env.Relations.Objects = liveFunctions{own.Env.Relations.Objects, c.Calls}
	own.Substitute, own.Types.Quotients.ByTypes, own.Scalar.inliner.live = b.Substitute, true, &liveDefault{own, t}
	own.Semantics = own.Semantics.WithVersion(semantics.VersionOf(c.Default))
	own.Resolver.Explaining = b.Resolver.Explaining
	e, err := own.Scalar.DefaultValue(n, c)
	inDefault := func(err error) error {
		if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
			return cause.At(0).WithDetail("The error is in the default of column %q, which is %.200s.", c.Name, c.Default)
		}
		return err
	}
	if strings.HasPrefix(string(sqlstate.CodeOf(err)), "22") {
		e, own.RowSecurity.Failure, err = &planner.Literal{DataType: c.Type}, err, nil
	}
	b.RowSecurity.Failure = cmp.Or(b.RowSecurity.Failure, inDefault(own.RowSecurity.Failure))
	return e, inDefault(err)
}

// OnlyCheck keeps rows and the values of settings out of what b binds until leave is called. A new default must not
// fail on those of the session that defines it.
func OnlyCheck(b *Binder) (leave func()) {
	rows, settings := b.ReadsNoRows, b.Resolver.readsNoSettings
	b.ReadsNoRows, b.Resolver.readsNoSettings = true, true
	return func() { b.ReadsNoRows, b.Resolver.readsNoSettings = rows, settings }
}

// liveFunctions finds the present definitions of the functions that a default names. As in a view, that needs no USAGE
// on their schemas.
type liveFunctions struct {
	bindenv.SchemaObjectCatalog
	calls *catalog.Calls
}

func (c liveFunctions) ObjectsNamed(kind privilege.Kind, schema, name string) ([]*catalog.Object, error) {
	if kind != privilege.Function {
		return c.SchemaObjectCatalog.ObjectsNamed(kind, schema, name)
	}
	for _, was := range c.calls.Named {
		if now := c.Object(was.ID); now != nil && was.Schema == schema && was.Name == name {
			return []*catalog.Object{now}, nil
		}
	}
	return nil, nil
}

// liveDefault is a default of a table while it is bound for a write.
type liveDefault struct {
	binder *Binder
	table  *catalog.Table
}

// evaluate runs the queries of e, to which a call is bound, and returns its value. A default reads no row, so one value
// serves the whole statement, also on the write paths that cannot join.
func (d *liveDefault) evaluate(call inline.Call, e planner.Expr) (planner.Expr, error) {
	b := d.binder
	rows, value, err := b.Decorrelator.Attach(ir.OneRow(), e)
	if err = cmp.Or(err, b.Resolver.Denied()); err != nil {
		return nil, err
	}
	query := b.Build.WithOwnCTEs(&planner.Project{Input: rows, Exprs: []planner.Expr{&planner.Cast{Arg: value, DataType: catalog.Text}}, Names: []string{"value"}})
	cluster, settings := b.Env.Session.Search, b.Env.Session.SetConfig
	switch {
	case cluster == nil || b.Substitute == nil:
		return nil, b.Unsupported(-1, "%s, which runs a query, in a default without a cluster", call.Object)
	case call.Function.Volatility == "volatile" && scansTable(query, d.table.ID):
		return nil, b.Unsupported(-1, "%s, which is volatile and reads %s, in a default of that table", call.Object, d.table.QualifiedName()).
			WithHint("Use a sequence, or declare the function STABLE to give all rows of a statement the same value.")
	case settings != nil && settings.SetsConfig() && planner.NeedsSession(query):
		return nil, b.Unsupported(-1, "set_config beside a default whose query reads a setting").WithHint("Call set_config in an earlier statement.")
	}
	b.RowSecurity.Failure = cmp.Or(b.RowSecurity.Failure, constantFailure(b, query))
	if b.RowSecurity.Failure != nil {
		return &planner.Literal{DataType: e.Type()}, nil
	}
	query, err = b.Substitute(query, ClockIn(b.Ctx), func(p *planner.Param) (*planner.Literal, error) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", p.Ordinal)
	})
	if err != nil {
		return nil, err
	}
	text := &planner.Literal{DataType: catalog.Text}
	if err := cluster.Search(b.Ctx, query, func(value string) error { text.Value = value; return nil }); err != nil {
		return nil, err
	}
	return b.Build.Fold(&planner.Cast{Arg: text, DataType: e.Type()})
}

func scansTable(n planner.Node, id catalog.TableID) bool {
	scan, ok := n.(*planner.Scan)
	return ok && scan.Table.ID == id || slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return scansTable(in, id) })
}
