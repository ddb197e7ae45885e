package tabledef

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/schema/opclass"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// keylessAdvice says for each keyless method why an index may have no effect.
var keylessAdvice = map[string]string{
	catalog.GIN:  "only gin_trgm_ops lets a gin index skip rows",
	catalog.GiST: "only gist_trgm_ops lets a gist index skip rows",
	catalog.BRIN: "scans already skip blocks by their least and greatest values",
}

// CheckIndexMethod checks the method of a CREATE INDEX with its clauses, and gives a notice if the index has no effect.
func (b *Binder) CheckIndexMethod(stmt *pgquery.IndexStmt) error {
	location := stmt.Relation.GetLocation()
	switch {
	case slices.Contains([]string{"btree", "hash", "art"}, stmt.AccessMethod):
		return b.IndexOptions(stmt.Options)
	case !catalog.IsKeylessMethod(stmt.AccessMethod):
		return b.Unsupported(location, "the index method %q", stmt.AccessMethod).WithHint("The methods are btree, hash, gin, gist and brin.")
	}
	options, err := b.keylessOptions(stmt)
	if err == nil {
		err = syntax.RequireGate(b.Reporter, compat.IndexMethods, location, "the index method "+stmt.AccessMethod)
	}
	if err == nil && !slices.ContainsFunc(options.Keys, catalog.KeyOptions.Trigrams) {
		querybind.Notice(b.lookup.Resolver, "such an index has no effect and no cost: "+keylessAdvice[stmt.AccessMethod])
	}
	return err
}

// keylessOptions returns the options of an index, with the classes as they are written.
func (b *Binder) keylessOptions(stmt *pgquery.IndexStmt) (o catalog.IndexOptions, err error) {
	o.Method = stmt.AccessMethod
	if stmt.Unique || len(stmt.IndexIncludingParams) > 0 {
		return o, b.Unsupported(-1, "UNIQUE or INCLUDE in a %s index", o.Method).WithHint("Leave it out, or leave out USING.")
	}
	for _, n := range stmt.IndexParams {
		k, err := b.keylessPart(o.Method, n.GetIndexElem())
		if err != nil {
			return o, err
		}
		o.Keys = append(o.Keys, k)
	}
	o.Storage, err = b.knownParameters(stmt.Options, indexParameters[o.Method].names())
	return o, err
}

// keylessPart ignores the schema of a class, because all classes are built in.
func (b *Binder) keylessPart(method string, elem *pgquery.IndexElem) (k catalog.KeyOptions, _ error) {
	if elem.Ordering != pgquery.SortByDir_SORTBY_DEFAULT || elem.NullsOrdering != pgquery.SortByNulls_SORTBY_NULLS_DEFAULT {
		return k, b.Unsupported(-1, "a sort order in a %s index", method).WithHint("Leave it out.")
	}
	names := syntax.Strings(elem.Opclass)
	k.Collation = collationName(elem.Collation)
	if len(names) == 0 {
		return k, nil
	}
	k.Class = names[len(names)-1]
	at := opclass.Find(method, k.Class, "")
	if at < 0 {
		return k, b.ErrorAt(sqlstate.UndefinedObject, -1, "operator class %q does not exist for access method %q", k.Class, method).
			WithHint(trigramHint)
	}
	parameters, err := b.knownParameters(elem.Opclassopts, opclass.All[at].Parameters)
	k.Parameters = ddltext.FormatParameters(parameters)
	return k, err
}

const trigramHint = "To speed up LIKE on a text, write USING gin (column gin_trgm_ops)."

// knownParameters returns a list of parameters as name=value. Their values have no effect, and are not checked.
func (b *Binder) knownParameters(list []*pgquery.Node, known []string) (parameters []string, _ error) {
	for _, n := range list {
		if def := n.GetDefElem(); !slices.Contains(known, def.Defname) {
			return nil, b.ErrorAt(sqlstate.InvalidParameter, def.Location, "unrecognized parameter %q", def.Defname).WithHint("Leave it out.")
		}
		parameters = append(parameters, parameterText(n.GetDefElem()))
	}
	return parameters, nil
}

// createKeyless applies the action of a CREATE INDEX with a keyless method. The stored rows need no check.
func (a *alterer) createKeyless(stmt *pgquery.IndexStmt) error {
	a.needs(ByDefinition)
	options, err := a.keylessOptions(stmt)
	if err != nil {
		return err
	}
	var elements []*pgquery.Node
	for _, n := range stmt.IndexParams {
		bare := proto.CloneOf(n)
		bare.GetIndexElem().Opclass, bare.GetIndexElem().Opclassopts = nil, nil
		elements = append(elements, bare)
	}
	x, err := a.defineIndex(elements, stmt.WhereClause, options)
	if err != nil {
		return err
	}
	x.Name = stmt.Idxname
	classes, err := IndexClasses(a.scalar.Ctx, a.table, x)
	if err != nil {
		return err
	}
	for part, at := range classes {
		if k := &x.Options.Keys[part]; opclass.All[at].Default && k.Parameters == "" {
			k.Class = "" // PostgreSQL does not show it, and chooses again after a change of the type.
		}
	}
	return a.appendIndex(x, -1)
}

// IndexClasses returns the positions in opclass.All of a keyless index's classes. It fails if one does not fit its part.
func IndexClasses(ctx context.Context, t *catalog.Table, x catalog.Index) (classes []int, _ error) {
	bound, err := BindIndex(ctx, t, x)
	if err != nil {
		return nil, err
	}
	for part, element := range ddltext.IndexElements(t, x) {
		typeName := opclass.TextSearch
		if element.Ordinal >= 0 {
			typeName = opclass.TypeName(t.Columns[element.Ordinal].Type)
		} else if dt := bound.Parts[part].Type(); dt != catalog.Null {
			typeName = opclass.TypeName(dt)
		}
		at := opclass.Find(x.Options.Method, x.Options.Key(part).Class, typeName)
		switch {
		case at < 0:
			return nil, sqlstate.New(sqlstate.UndefinedObject, "%.200s of type %s has no default operator class for access method %q",
				element.SQL, typeName, x.Options.Method).WithHint("Name a class, such as inet_ops for addresses, or do without the index. " + trigramHint)
		case !opclass.All[at].Accepts(typeName):
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "operator class %q does not accept %.200s of type %s",
				opclass.All[at].Name, element.SQL, typeName).
				WithHint("Index a cast to %s, or do without the index %s.", opclass.All[at].Type, x.Name)
		}
		classes = append(classes, at)
	}
	return classes, nil
}
