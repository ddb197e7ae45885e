package constraint

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/arrowconv"
	"skein/planner"
	"skein/sqlstate"
	"skein/storage"
)

// Lookup returns the query for the rows that have one of the keys. For a key of several columns
// it also finds other combinations of their values. The projection includes the key's
// columns. The query is nil if no key can match.
func Lookup(t *catalog.Table, projection, columns []int, keys *Keys) (planner.Node, error) {
	scan := &planner.Scan{Table: t, Alias: t.Name, Projection: projection}
	var conditions []planner.Expr
	for i, at := range columns {
		column := planner.ColumnOf(scan.Schema(), slices.Index(projection, at))
		list, err := keys.literals(i, &t.Columns[at])
		switch {
		case err != nil || len(list) == 0:
			return nil, err
		case len(list) == 1:
			conditions = append(conditions, call("=", column, list[0]))
		default:
			conditions = append(conditions, &planner.InList{Arg: column, List: list})
		}
	}
	return &planner.Filter{Input: scan, Predicate: planner.And(conditions...)}, nil
}

// LookupRows is Lookup for the keys of a dense batch that has all columns of the table.
func LookupRows(t *catalog.Table, projection, columns []int, rows *columnar.Batch) (planner.Node, error) {
	return Lookup(t, projection, columns, &Keys{batches: []*columnar.Batch{{Cols: Columns(rows, columns), Len: rows.Len}}})
}

// literals returns the distinct values of one column of the keys.
func (k *Keys) literals(at int, c *catalog.Column) (list []*planner.Literal, err error) {
	seen := map[string]bool{}
	var key []byte
	for _, b := range k.batches {
		for row := range b.Len {
			if key = catalog.AppendKey(key[:0], b.Cols[at:at+1], row); seen[string(key)] || HasNull(b.Cols, row) {
				continue
			}
			value, err := arrowconv.LiteralAt(b.Cols[at], row, c.Type)
			if err != nil {
				return nil, err
			}
			if seen[string(key)] = true; inRange(value) {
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

// Duplicates returns the query for one value that several rows have in some columns.
func Duplicates(rows planner.Node, columns []int) planner.Node {
	return &planner.Limit{Input: repeated(rows, columns), Limit: 1}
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
	return &planner.Filter{Input: rows, Predicate: atLeast(rows, rows.Schema().NumFields()-1, storage.UncommittedRow)}
}

// WithoutPrepared drops the rows of other prepared transactions. The last column has the row ids.
func WithoutPrepared(rows planner.Node) planner.Node {
	id := rows.Schema().NumFields() - 1
	return &planner.Filter{Input: rows, Predicate: call("or", call("not", atLeast(rows, id, storage.PreparedRow)), atLeast(rows, id, storage.UncommittedRow))}
}

// collisionQuery returns the query for one value that a transaction's own row shares with another
// row, or nil if there can be none. Keys are those of its own rows. collisionOf reads the result.
func collisionQuery(t *catalog.Table, x catalog.Index, keys *Keys) (planner.Node, error) {
	n := len(x.Columns)
	projection, columns := append(t.Ordinals(x.Columns), planner.RowIDColumn), make([]int, n)
	on := make([]planner.JoinKey, n)
	for i := range n {
		columns[i], on[i] = i, planner.JoinKey{Left: i, Right: i}
	}
	rows, err := Lookup(t, projection, projection[:n], keys)
	if !keys.Listed() {
		own := &planner.Scan{Table: t, Alias: t.Name, Projection: projection}
		rows = &planner.Join{
			Kind: planner.SemiJoin, On: on, Left: &planner.Scan{Table: t, Alias: t.Name, Projection: slices.Clone(projection)},
			Right: OwnRows(own),
		}
	}
	if rows == nil || err != nil {
		return nil, err
	}
	groups := repeated(rows, columns,
		planner.AggCall{Func: planner.Min, Arg: n, DataType: catalog.BigInt, Name: "first"},
		planner.AggCall{Func: planner.Max, Arg: n, DataType: catalog.BigInt, Name: "last"})
	return &planner.Limit{Input: &planner.Filter{Input: groups, Predicate: atLeast(groups, n+2, storage.UncommittedRow)}, Limit: 1}, nil
}

// collisionOf returns the error for the row of collisionQuery. It is 40001 if the other row belongs
// to a transaction that may still abort. The batch is dense and flat.
func collisionOf(t *catalog.Table, x catalog.Index, found *columnar.Batch) error {
	n := len(x.Columns)
	key := catalog.AppendKey(nil, found.Cols[:n], 0)
	if first := columnar.Values[int64](found.Cols[n+1])[0]; first < storage.PreparedRow || first >= storage.UncommittedRow {
		return Violation(t, x, key)
	}
	return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access to %q due to a concurrent insert of the same key", t.Name).
		WithDetail("%s is being inserted by another transaction.", t.DescribeKey(t.Ordinals(x.Columns), key)).WithHint("Run the transaction again.")
}

// Violation returns error 23505 for an encoded key.
func Violation(t *catalog.Table, x catalog.Index, key []byte) error {
	return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", x.Name).
		WithDetail("%s already exists.", t.DescribeKey(t.Ordinals(x.Columns), key))
}

func atLeast(n planner.Node, column int, least int64) planner.Expr {
	return call(">=", planner.ColumnOf(n.Schema(), column), &planner.Literal{Value: least, DataType: catalog.BigInt})
}

func call(name string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: catalog.Boolean}
}
