package dml

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// maxUpdateCascades bounds a chain of ON UPDATE actions. Unlike deletes, they can form an endless cycle.
const maxUpdateCascades = 100

// runWithActions runs the statement, and then the referential actions of the keys that it has
// removed. Each action is a further statement of the transaction, and may cause more.
func (c *change) runWithActions(ctx context.Context, sets [][]*planner.Literal) (Result, error) {
	queue := []*change{c}
	defer func() {
		for _, cause := range queue {
			cause.removals.close()
		}
	}()
	done, err := c.runStatement(ctx, sets)
	for steps := 0; err == nil && len(queue) > 0; queue = queue[1:] {
		cause := queue[0]
		for _, a := range cause.actions() {
			steps++
			step := &change{executor: c.executor, env: c.env, id: fmt.Sprintf("%s-a%d", c.id, steps), memory: c.memory, results: cause.removals.results, depth: cause.depth}
			queue = append(queue, step)
			if err = step.act(ctx, a); err != nil {
				done.Returning.Close()
				return Result{}, err
			}
		}
		cause.removals.close()
	}
	return done, err
}

// action is the referential action of one foreign key for one removal.
type action struct {
	*removal
	reference catalog.Reference
}

// actions lists the referential actions. Those of deletes come first, because an update may give a deleted key to
// another row.
func (c *change) actions() (list []action) {
	for _, updates := range []bool{false, true} {
		for _, r := range c.removals.list {
			for _, reference := range r.references {
				if r.updates == updates && !reference.Hidden && r.action(reference.Key) != catalog.NoAction {
					list = append(list, action{r, reference})
				}
			}
		}
	}
	return list
}

func (c *change) act(ctx context.Context, a action) error {
	if a.updates {
		c.depth++
	}
	if c.depth > maxUpdateCascades {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "ON UPDATE actions have caused each other %d times, up to foreign key %q of table %q",
			maxUpdateCascades, a.reference.Key.Name, a.reference.Child.Name).WithHint("The foreign keys form a circle. Change the keys to values that no row has.")
	}
	child, kind := a.reference.Child, a.action(a.reference.Key)
	if kind == catalog.Restrict {
		return c.restrict(ctx, a)
	}
	_, err := c.runSets(ctx, child, nil, func(ctx context.Context, _ [][]*planner.Literal) error {
		if kind == catalog.Cascade && !a.updates {
			return c.deleteChildren(ctx, a)
		}
		return c.updateChildren(ctx, a, kind)
	})
	var cause *sqlstate.Error // Clients see only this error of a chain.
	if !causedByValues(err) || !errors.As(err, &cause) {
		return err
	}
	told := *cause
	told.Message += fmt.Sprintf(" (in the %s action of foreign key %q on table %q)", kind, a.reference.Key.Name, child.Name)
	return &told
}

// children returns the query for the children of the removed keys, or nil. It has the columns
// that are asked for. After an inner join, it ends with the new keys.
func (a action) children(kind planner.JoinKind, columns ...int) (planner.Node, error) {
	key := a.reference.ChildOrdinals()
	further, places := []int{}, make([]int, len(columns))
	for i, column := range columns {
		places[i] = slices.Index(key, column)
		if places[i] < 0 {
			places[i], further = len(key)+len(further), append(further, column)
		}
	}
	rows, err := constraint.Rows(a.reference, a.reference.Child, key, &a.keys, further...)
	if rows == nil {
		return nil, err
	}
	removed := &planner.Scan{Table: a.rows, Alias: a.rows.Name}
	for i := range a.rows.Columns {
		removed.Projection = append(removed.Projection, i)
		if kind == planner.InnerJoin && i >= len(key) {
			places = append(places, len(key)+len(further)+i)
		}
	}
	gone, err := constraint.WithoutOtherParents(a.reference, removed, &a.keys)
	if err != nil {
		return nil, err
	}
	return constraint.Project(constraint.Join(a.reference, kind, rows, gone), places), nil
}

func (c *change) restrict(ctx context.Context, a action) error {
	rows, err := a.children(planner.SemiJoin, a.reference.ChildOrdinals()...)
	if rows == nil {
		return err
	}
	err = c.query(ctx, rows, func(b *columnar.Batch) error {
		return batchutil.EachRow(b, func(row int) error { return constraint.ChildRemains(a.reference, b, row) })
	})
	if child := constraint.BlockerOf(err); child != nil {
		if changed, failure := c.executor.txns.AwaitBlocker(ctx, c.env, child, c.readTimestamp()); changed || failure != nil {
			return cmp.Or(failure, txn.ConcurrentUpdate(a.reference.Child))
		}
	}
	return err
}

func (c *change) deleteChildren(ctx context.Context, a action) (err error) {
	referenced := c.referencedColumns(a.reference.Child, nil)
	b := &sql.Delete{Table: a.reference.Child, Referenced: len(referenced)}
	b.Source, err = a.children(planner.SemiJoin, append([]int{planner.TabletColumn, planner.RowIDColumn}, referenced...)...)
	if b.Source == nil {
		return err
	}
	return c.deleteRows(ctx, b)
}

// updateChildren gives the children the new keys, NULL or their defaults.
func (c *change) updateChildren(ctx context.Context, a action, kind catalog.ReferentialAction) error {
	child, key := a.reference.Child, a.reference.ChildOrdinals()
	b := &sql.Update{Table: child, Columns: key, Referenced: c.referencedColumns(child, key), Joined: constraint.IgnoresSpaces(a.reference)}
	columns, join := []int{planner.TabletColumn, planner.RowIDColumn}, planner.SemiJoin
	for at := range child.Columns {
		columns = append(columns, at)
	}
	if kind == catalog.Cascade {
		join = planner.InnerJoin
	}
	rows, err := a.children(join, columns...)
	if rows == nil {
		return err
	}
	schema, source := rows.Schema(), &planner.Project{Input: rows}
	for i, at := range append(columns, b.Referenced...) {
		value := planner.Expr(planner.ColumnOf(schema, slices.Index(columns, at)))
		switch place := slices.Index(key, at); {
		case place < 0 || i >= len(columns):
		case kind == catalog.Cascade:
			value = constraint.Cast(planner.ColumnOf(schema, len(columns)+place), child.Columns[at].Type)
		case kind == catalog.SetNull:
			value = &planner.Literal{DataType: child.Columns[at].Type}
		default:
			value, err = c.executor.compiler.ActionDefault(ctx, c.env, child, &child.Columns[at])
			if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege { // A key without children needs no default.
				return c.query(ctx, rows, func(b *columnar.Batch) error {
					return batchutil.EachRow(b, func(int) error { return err })
				})
			} else if err != nil {
				return err
			}
		}
		source.Exprs, source.Names = append(source.Exprs, value), append(source.Names, planner.ProjectedColumn(child, at).Name)
	}
	b.Source, c.w.Assigned = source, key
	return c.updateRows(ctx, b)
}
