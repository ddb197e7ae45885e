package constraint

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sqlstate"
)

// Rows returns the query for the rows on one side of a foreign key that may have one of the keys, or nil
// if there are none. Its columns are those of the key, and then further ones.
func Rows(r catalog.Reference, t *catalog.Table, key []int, keys *Keys, further ...int) (planner.Node, error) {
	projection := append(key[:len(key):len(key)], further...)
	if keys.Listed() && IgnoresSpaces(r) {
		return lookupSpellings(r, t, projection, keys)
	}
	if keys.Listed() {
		return Lookup(t, projection, key, keys)
	}
	return &planner.Scan{Table: t, Alias: t.Name, Projection: projection}, nil
}

// Orphans returns the query for the children that have no NULL in their key and no parent. Both
// inputs begin with the columns of the key. Parents may be nil.
func Orphans(r catalog.Reference, children, parents planner.Node) planner.Node {
	if children = WithoutNulls(children, firstColumns(len(r.Key.Columns))); parents == nil {
		return children
	}
	return Join(r, planner.AntiJoin, children, parents)
}

// Join joins two inputs that begin with a foreign key. The result begins with the columns of left. That
// of an inner join ends with those of right.
func Join(r catalog.Reference, kind planner.JoinKind, left, right planner.Node) planner.Node {
	trims := make([]bool, len(r.Key.Columns))
	for part := range trims {
		trims[part] = ignoresSpaces(r, part)
	}
	return joinFirst(kind, left, right, trims)
}

// joinFirst joins two inputs on their first columns. trims says for each whether trailing spaces are ignored.
func joinFirst(kind planner.JoinKind, left, right planner.Node, trims []bool) planner.Node {
	join := &planner.Join{Kind: kind, Left: left, Right: right}
	l, r := left.Schema(), right.Schema()
	var wideLeft, wideRight []planner.Expr // keys of two types are compared as BIGINT, as inet or as numerics
	for i, trim := range trims {
		if !trim && arrow.TypeEqual(l.Field(i).Type, r.Field(i).Type) {
			join.On = append(join.On, planner.JoinKey{Left: i, Right: i})
			continue
		}
		join.On = append(join.On, planner.JoinKey{Left: l.NumFields() + len(wideLeft), Right: r.NumFields() + len(wideRight)})
		if trim {
			wideLeft, wideRight = append(wideLeft, trimmed(planner.ColumnOf(l, i))), append(wideRight, trimmed(planner.ColumnOf(r, i)))
			continue
		}
		wide := coltype.Numeric
		if arrow.IsInteger(l.Field(i).Type.ID()) {
			wide = catalog.BigInt
		} else if coltype.IsNetwork(l.Field(i).Type) {
			wide = coltype.Inet
		}
		wideLeft, wideRight = append(wideLeft, Cast(planner.ColumnOf(l, i), wide)), append(wideRight, Cast(planner.ColumnOf(r, i), wide))
	}
	if len(wideLeft) == 0 {
		return join
	}
	join.Left, join.Right = Project(left, firstColumns(l.NumFields()), wideLeft...), Project(right, firstColumns(r.NumFields()), wideRight...)
	kept := firstColumns(l.NumFields())
	for i := 0; kind == planner.InnerJoin && i < r.NumFields(); i++ {
		kept = append(kept, l.NumFields()+len(wideLeft)+i)
	}
	return Project(join, kept)
}

// Cast converts a value of one side of a foreign key to a type.
func Cast(value planner.Expr, to arrow.DataType) planner.Expr {
	if arrow.TypeEqual(value.Type(), to) {
		return value
	}
	return &planner.Cast{Arg: value, DataType: to}
}

// Project returns the query for some columns of rows, followed by computed ones.
func Project(rows planner.Node, columns []int, computed ...planner.Expr) planner.Node {
	p, schema := &planner.Project{Input: rows}, rows.Schema()
	for _, at := range columns {
		p.Exprs, p.Names = append(p.Exprs, planner.ColumnOf(schema, at)), append(p.Names, schema.Field(at).Name)
	}
	for _, e := range computed {
		p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, "key")
	}
	return p
}

func firstColumns(n int) []int {
	columns := make([]int, n)
	for i := range columns {
		columns[i] = i
	}
	return columns
}

// NotPresent returns error 23503 for a child row whose encoded key has no parent.
func NotPresent(r catalog.Reference, key []byte) *sqlstate.Error {
	return sqlstate.New(sqlstate.ForeignKeyViolation, "insert or update on table %q violates foreign key constraint %q", r.Child.Name, r.Key.Name).
		WithDetail("%s is not present in table %q.", r.Child.DescribeKey(r.ChildOrdinals(), key), r.Parent.Name).
		Because(sqlstate.MissingParent, sqlstate.Object{Table: r.Child.Name, Constraint: r.Key.Name})
}

// StillReferenced returns error 23503 for a removed key, in encoded form, that a child row still references.
func StillReferenced(r catalog.Reference, key []byte) *sqlstate.Error {
	return sqlstate.New(sqlstate.ForeignKeyViolation, "update or delete on table %q violates foreign key constraint %q on table %q", r.Parent.Name, r.Key.Name, r.Child.Name).
		WithDetail("%s is still referenced from table %q.", r.Parent.DescribeKey(r.ParentOrdinals(), key), r.Child.Name).
		Because(sqlstate.StillReferenced, sqlstate.Object{Table: r.Child.Name, Constraint: r.Key.Name})
}
