package constraint

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/arrowconv"
	"skein/internal/exec/indexkey"
	"skein/internal/types/rowid"
	"skein/planner"
	"skein/sqlstate"
)

// Lookup returns the query for the rows that have one of the keys. For a key of several columns
// it also finds other combinations of their values. The projection includes the key's
// columns. The query is nil if no key can match.
func Lookup(t *catalog.Table, projection, columns []int, keys *Keys) (planner.Node, error) {
	return lookup(indexkey.OfColumns(t, columns), projection, keys)
}

// lookup is Lookup for any key. The workers recognize the parts of a computed one, and probe its index.
func lookup(x *indexkey.Key, projection []int, keys *Keys) (planner.Node, error) {
	var conditions []planner.Expr
	for i, part := range x.Parts {
		list, err := keys.literals(i, part.Type())
		if err != nil || len(list) == 0 {
			return nil, err
		}
		if column, ok := x.Declared.Parts[i].(*planner.Column); ok && part != column { // It prunes tablets and segments.
			conditions = append(conditions, oneOf(column, list))
		}
		conditions = append(conditions, oneOf(part, list))
	}
	return &planner.Filter{Input: scanOf(x.Table, projection), Predicate: indexkey.Over(planner.And(conditions...), projection)}, nil
}

func oneOf(e planner.Expr, list []*planner.Literal) planner.Expr {
	if len(list) == 1 {
		return call("=", e, list[0])
	}
	return &planner.InList{Arg: e, List: list}
}

func scanOf(t *catalog.Table, projection []int) planner.Node {
	return &planner.Scan{Table: t, Alias: t.Name, Projection: slices.Clone(projection)}
}

// valuesOf replaces the first columns of rows, which are those that a key reads, by the key's parts.
func valuesOf(x *indexkey.Key, rows planner.Node) planner.Node {
	if !x.Index.Computed() {
		return rows
	}
	var exprs []planner.Expr
	for _, part := range x.Parts {
		exprs = append(exprs, indexkey.Over(part, x.Columns))
	}
	for at := len(x.Columns); at < rows.Schema().NumFields(); at++ {
		exprs = append(exprs, planner.ColumnOf(rows.Schema(), at))
	}
	return Project(rows, nil, exprs...)
}

// literals returns the distinct values of one column of the keys.
func (k *Keys) literals(at int, dt arrow.DataType) (list []*planner.Literal, err error) {
	seen := map[string]bool{}
	var key []byte
	for _, b := range k.batches {
		for row := range b.Len {
			if key = catalog.AppendKey(key[:0], b.Cols[at:at+1], row); seen[string(key)] || HasNull(b.Cols, row) {
				continue
			}
			v, place, exists := valueAs(b.Cols[at], row, dt)
			if !exists {
				continue
			}
			value, err := arrowconv.LiteralAt(v, place, dt)
			if err != nil {
				return nil, err
			}
			seen[string(key)] = true
			if inRange(value) {
				list = append(list, value)
			}
		}
	}
	return list, nil
}

// inRange reports whether a literal's type can hold its value, which may come from a wider integer.
func inRange(value *planner.Literal) bool {
	n, _ := value.Value.(int64)
	switch value.DataType.ID() {
	case arrow.INT16:
		return n == int64(int16(n))
	case arrow.INT32:
		return n == int64(int32(n))
	}
	return true
}

// Duplicates returns the query for one value that several rows have in a key. The rows have all
// columns of the table.
func Duplicates(x *indexkey.Key, rows planner.Node) planner.Node {
	return &planner.Limit{Input: repeated(Project(rows, nil, x.Parts...), firstColumns(len(x.Parts))), Limit: 1}
}

// Failures returns a query that yields no rows, but raises an error if the key cannot be computed for some row.
func Failures(x *indexkey.Key, rows planner.Node) planner.Node {
	var fails []planner.Expr
	for _, part := range x.Parts {
		if failure := planner.ErrorOf(part); failure != nil {
			fails = append(fails, call("is not null", failure))
		}
	}
	return Project(&planner.Filter{Input: rows, Predicate: planner.Or(fails...)}, nil, x.Parts...)
}

// repeated groups rows by a key, and keeps the groups of several rows. The calls follow the count.
func repeated(rows planner.Node, columns []int, calls ...planner.AggCall) planner.Node {
	groups := &planner.Aggregate{
		Input: WithoutNulls(rows, columns), GroupBy: columns,
		Calls: append([]planner.AggCall{{Func: planner.Count, Arg: columns[0], DataType: catalog.BigInt, Name: "count"}}, calls...),
	}
	return &planner.Filter{Input: groups, Predicate: atLeast(groups, len(columns), 2)}
}

// WithoutNulls keeps the rows that have a value in each of some columns.
func WithoutNulls(rows planner.Node, columns []int) planner.Node {
	var present []planner.Expr
	for _, at := range columns {
		present = append(present, call("is not null", planner.ColumnOf(rows.Schema(), at)))
	}
	return &planner.Filter{Input: rows, Predicate: planner.And(present...)}
}

// OwnRows keeps the transaction's own rows. The last column has the row ids.
func OwnRows(rows planner.Node) planner.Node {
	return &planner.Filter{Input: rows, Predicate: atLeast(rows, rows.Schema().NumFields()-1, rowid.Uncommitted)}
}

// WithoutPrepared drops the rows of other prepared transactions. The last column has the row ids.
func WithoutPrepared(rows planner.Node) planner.Node {
	id := rows.Schema().NumFields() - 1
	return &planner.Filter{Input: rows, Predicate: call("or", call("not", atLeast(rows, id, rowid.Prepared)), atLeast(rows, id, rowid.Uncommitted))}
}

// collisionQuery returns a query for one value that a row of the transaction shares with another row, or nil if there
// can be none. keys holds the values that may collide. collisionOf interprets the result.
func collisionQuery(x *indexkey.Key, keys *Keys) (planner.Node, error) {
	n, projection := len(x.Parts), slices.Concat(x.Columns, []int{planner.RowIDColumn})
	rows, err := lookup(x, projection, keys)
	switch {
	case !keys.Listed():
		all, own := valuesOf(x, keyScan(x)), valuesOf(x, OwnRows(keyScan(x)))
		rows = joinFirst(planner.SemiJoin, all, own, make([]bool, n))
	case rows == nil:
		return nil, err
	default:
		rows = valuesOf(x, rows)
	}
	groups := repeated(rows, firstColumns(n),
		planner.AggCall{Func: planner.Min, Arg: n, DataType: catalog.BigInt, Name: "first"},
		planner.AggCall{Func: planner.Max, Arg: n, DataType: catalog.BigInt, Name: "last"})
	return &planner.Limit{Input: &planner.Filter{Input: groups, Predicate: atLeast(groups, n+2, rowid.Uncommitted)}, Limit: 1}, nil
}

// collisionOf returns the error for the row of collisionQuery. It is 40001 if the other row belongs
// to a transaction that may still abort. The batch is dense and flat.
func collisionOf(x *indexkey.Key, found *columnar.Batch) error {
	n := len(x.Parts)
	key := catalog.AppendKey(nil, found.Cols[:n], 0)
	switch first := columnar.Values[int64](found.Cols[n+1])[0]; {
	case first < rowid.Prepared:
		return blockedBy(violation(x, key), x, found, 0)
	case first >= rowid.Uncommitted:
		return violation(x, key)
	}
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to a concurrent insert of the same key", x.Table.Name).
		WithDetail("%s is being inserted by another transaction.", x.Describe(key)).WithHint("Run the transaction again.").
		Because(sqlstate.HeldKey, sqlstate.Object{Table: x.Table.Name, Constraint: x.Index.Name})
}

// violation returns error 23505 for an encoded key.
func violation(x *indexkey.Key, key []byte) error {
	return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", x.Index.Name).
		WithDetail("%s already exists.", x.Describe(key)).
		Because(sqlstate.DuplicateKey, sqlstate.Object{Table: x.Table.Name, Constraint: x.Index.Name})
}

func atLeast(n planner.Node, column int, least int64) planner.Expr {
	return call(">=", planner.ColumnOf(n.Schema(), column), &planner.Literal{Value: least, DataType: catalog.BigInt})
}

func call(name string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: catalog.Boolean}
}
