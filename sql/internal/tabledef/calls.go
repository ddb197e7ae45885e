package tabledef

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/infobind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// calls returns the copies of the SQL functions that some bound expressions need, or nil. With immutable,
// their bodies must not read the session or the catalog. As in PostgreSQL, which inlines them too, their
// declared volatility does not count.
func (b *Binder) calls(what string, immutable bool, exprs ...*pgquery.Node) (*catalog.Calls, error) {
	out := &catalog.Calls{}
	var add func(o *catalog.Object, list *[]*catalog.Object, location int32) error
	add = func(o *catalog.Object, list *[]*catalog.Object, location int32) error {
		if slices.ContainsFunc(*list, func(known *catalog.Object) bool { return known.ID == o.ID }) {
			return nil
		}
		if err := b.checkCallable(o, what, immutable, location); err != nil {
			return err
		}
		*list = append(*list, &catalog.Object{ID: o.ID, Schema: o.Schema, Name: o.Name, Function: o.Function})
		for _, use := range o.Function.Body.Objects {
			if err := add(b.lookup.Resolver.ObjectByID(use.ID), &out.Inner, location); err != nil {
				return err
			}
		}
		return nil
	}
	for _, n := range exprs {
		for _, f := range parse.FindAll[*pgquery.FuncCall](n) {
			o := b.scalar.StoredCall(f)
			if o == nil {
				continue
			}
			if err := add(o, &out.Named, f.Location); err != nil {
				return nil, err
			}
			if out.Overloaded() != nil {
				return nil, overloadedCall(b, o, what, f.Location)
			}
		}
	}
	if out.Named == nil {
		return nil, nil
	}
	return out, nil
}

func overloadedCall(b *Binder, o *catalog.Object, what string, location int32) error {
	return b.Unsupported(location, "calling two functions named %s in %s", o.QualifiedName(), what).WithHint("Rename one of them.")
}

// checkCallable refuses a function that cannot be bound without a catalog.
func (b *Binder) checkCallable(o *catalog.Object, what string, immutable bool, location int32) error {
	f := o.Function
	if f.Macro {
		return b.Unsupported(location, "%s, which is a macro, in %s", o, what).WithHint("Write a function with types.")
	}
	if f.Unresolved {
		return b.Unsupported(location, "%s, whose body check_function_bodies has left unresolved, in %s", o, what).WithHint("Run CREATE OR REPLACE FUNCTION again.")
	}
	if f.Definer {
		return b.Unsupported(location, "%s, which is SECURITY DEFINER, in %s", o, what).WithHint("Make it SECURITY INVOKER.")
	}
	if len(f.Body.Sources) > 0 {
		return b.Unsupported(location, "%s, which runs a query, in %s", o, what)
	}
	if slices.ContainsFunc(f.Uses(), func(id catalog.ObjectID) bool {
		used := b.lookup.Resolver.ObjectByID(id)
		return used == nil || used.Function == nil
	}) {
		return b.Unsupported(location, "%s, which uses an enum type or a domain, in %s", o, what).WithHint("Write its expression in place of the call.")
	}
	texts := []string{f.Body.Query}
	for _, p := range f.Params {
		texts = append(texts, "SELECT "+cmp.Or(p.Default, "NULL"))
	}
	for _, text := range texts {
		statements, err := parse.Parse(text)
		if err != nil {
			return err
		}
		body := statements[0].Tree
		refused := b.selfContained(withoutParams(body), what) != nil || readsSetting(body) || b.scalar.ReadsSession(body) && what != inDefault
		switch {
		case immutable && (refused || readsCatalog(body)):
			return b.ErrorAt(sqlstate.InvalidObjectDefinition, location, "%s in %s is not immutable, because it reads the session or the catalog", o, what)
		case refused:
			return b.Unsupported(location, "%s, which reads the session or the catalog, in %s", o, what)
		}
	}
	return nil
}

// withoutParams replaces $1 and its like by NULL.
func withoutParams(body *pgquery.Node) *pgquery.Node {
	for _, n := range parse.FindAll[*pgquery.Node](body) {
		if n.GetParamRef() != nil {
			n.Node = &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true}}
		}
	}
	return body
}

func readsCatalog(n *pgquery.Node) bool {
	return slices.ContainsFunc(parse.FindAll[*pgquery.FuncCall](n), func(f *pgquery.FuncCall) bool {
		return infobind.IsFunction(f.Funcname[len(f.Funcname)-1].GetString_().GetSval())
	})
}

// qualifyCalls prepares a bound expression for storage. It adds the schemas to the names of SQL functions.
func (b *Binder) qualifyCalls(n *pgquery.Node) {
	for _, f := range parse.FindAll[*pgquery.FuncCall](n) {
		if o := b.scalar.StoredCall(f); o != nil {
			f.Funcname, f.Funcformat = []*pgquery.Node{pgquery.MakeStrNode(o.Schema), pgquery.MakeStrNode(o.Name)}, pgquery.CoercionForm_COERCE_EXPLICIT_CALL
		}
	}
}
