package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// RestoreTables runs RESTORE TABLE as a transaction that rewrites each table from a historical read. A rewrite deletes
// no rows, so it triggers no referential action, and the replaced copy stays as history.
func (e *Executor) RestoreTables(ctx context.Context, env txn.Env, r dml.Request) (dml.Result, error) {
	bound, err := r.Statement.Substitute(env.State, r.Sets[0])
	if err != nil {
		return dml.Result{}, err
	}
	var last *restoration
	violated := map[catalog.TableID][]string{}
	tables, restored := bound.(*bind.RestoreTables).Tables, subject{}
	for _, t := range tables {
		restored.names = append(restored.names, t.Name.Name)
	}
	attempt := func(ctx context.Context, env txn.Env) error {
		last = &restoration{Executor: e, env: env, successors: map[catalog.TableID]catalog.TableID{}, violated: violated, shift: rand.Int64()}
		return e.keepingMacroCallers(ctx, env, restored, func(ctx context.Context, _ txn.Env) error { return last.run(ctx, tables) })
	}
	err = e.untilLocked(ctx, env, func() (bool, error) {
		if env.Tx != nil {
			err := env.Tx.Write(ctx, env.State, func(ctx context.Context) error { return attempt(ctx, env) })
			return retry.CanRerun(err) && !txn.IsConflict(err) || errors.As(err, new(formerConstraint)), err
		}
		err := e.txns.Implicit(ctx, env.State, false, attempt)
		return retry.CanRerun(err) || sqlstate.CodeOf(err) == sqlstate.Deadlock || errors.As(err, new(formerConstraint)), err
	})
	if err == nil {
		notice.From(ctx).Add(last.notices...)
	}
	return dml.Result{}, err
}

// restoration is one attempt of a RESTORE TABLE.
type restoration struct {
	*Executor
	env        txn.Env
	successors map[catalog.TableID]catalog.TableID // the new ids of the tables that are already restored
	violated   map[catalog.TableID][]string        // the former constraints that earlier attempts have failed on
	shift      int64                               // of the origins; see catalog.Table.OriginIn
	notices    []string
}

// formerConstraint is the violation of a constraint that only the historical definition has. The user cannot drop such
// a constraint, so the next attempt omits it.
type formerConstraint struct{ error }

func (e formerConstraint) Unwrap() error { return e.error }

// noteViolation returns a formerConstraint if err names a check or an index that restored has and now lacks.
func (r *restoration) noteViolation(now, restored *catalog.Table, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || cause.Code != sqlstate.UniqueViolation && cause.Code != sqlstate.CheckViolation {
		return err
	}
	names := func(t *catalog.Table) (list []string) {
		for _, check := range t.Checks {
			list = append(list, check.Name)
		}
		for _, x := range t.Indexes {
			list = append(list, x.Name)
		}
		return list
	}
	name := cause.Constraint
	isFormer := name != "" && slices.Contains(names(restored), name) && !slices.Contains(names(now), name)
	if !isFormer {
		return err
	}
	r.violated[now.ID] = append(r.violated[now.ID], name)
	return formerConstraint{err}
}

func (r *restoration) catalog() *metastore.MetaSnapshot { return r.txns.Catalog(r.env.Tx) }

func (r *restoration) run(ctx context.Context, tables []bind.RestoredTable) error {
	for _, t := range tables {
		if err := r.rewrite(ctx, t); err != nil {
			return err
		}
	}
	// The tables are checked when all have their rows, because they may reference each other.
	var restored []*catalog.Table
	for _, t := range tables {
		now, ok := r.catalog().TableNamed(t.Name.Schema, t.Name.Name)
		if !ok {
			return cluster.TabletsChanged(t.Past)
		}
		if err := r.checkReferences(ctx, now, restored); err != nil {
			return err
		}
		restored = append(restored, now)
	}
	for i, t := range restored {
		if err := r.advanceSequences(ctx, t, tables[i].Past); err != nil {
			return err
		}
	}
	return nil
}

// rewrite replaces one table by a copy of its historical rows.
func (r *restoration) rewrite(ctx context.Context, target bind.RestoredTable) error {
	if _, err := r.cluster.Fresh(ctx); err != nil {
		return err
	}
	scope, err := r.sessions.Scope(ctx, r.env)
	if err != nil {
		return err
	}
	t, err := r.compiler.LookupTarget(ctx, r.env, scope, target.Name.Schema, target.Name.Name)
	if err == nil {
		err = cmp.Or(r.mayAlter(ctx, r.env, t), scope.MayChange(r.cluster.Current(), t))
	}
	if err != nil {
		return err
	}
	plan, err := r.plan(ctx, t, target.Past)
	if err != nil {
		return err
	}
	if err := r.env.Tx.Deferred.Settle(ctx, "restore", t); err != nil {
		return err
	}
	if err := r.alterInTransaction(ctx, r.env, plan, t); err != nil {
		if sqlstate.CodeOf(err) == sqlstate.UndefinedTable && r.rewritten(ctx, t) {
			return cluster.TabletsChanged(t)
		}
		return r.noteViolation(t, plan.Table, cannotRestore(t, r.cluster.ReportDropped(ctx, err, target.Past)))
	}
	if now, ok := r.catalog().TableNamed(t.Schema, t.Name); ok {
		r.successors[t.ID] = now.ID
	}
	return nil
}

func (r *restoration) plan(ctx context.Context, t, past *catalog.Table) (*bind.AlterPlan, error) {
	meta, committed := r.catalog(), r.cluster.Current().Meta
	stored, ok := committed.Stored(past.ID)
	if !ok {
		return nil, cluster.HistoryEnded(past)
	}
	past = new(*past)
	past.Origin = stored.OriginIn(committed.ClusterID) + r.shift
	related := committed.Lineage(stored) == committed.Lineage(t)
	from := bind.Restoration{
		Now: t, Past: past, Stored: stored, SameIDs: related, Succeeded: !related, Children: meta.ReferencesTo(t.ID),
		Violated: r.violated[t.ID], Object: meta.Object,
		Parent: func(id catalog.TableID) *catalog.Table {
			if at := slices.IndexFunc(meta.Tables, func(t *catalog.Table) bool { return t.ID == id || t.ID == r.successors[id] }); at >= 0 {
				return meta.Tables[at]
			}
			return nil
		},
		IndexTaken: func(name string) bool {
			return slices.ContainsFunc(meta.Tables, func(other *catalog.Table) bool {
				return other.Schema == t.Schema && other.ID != t.ID && (other.IndexNamed(name) >= 0 || name != "" && other.KeyName == name)
			})
		},
	}
	// A restore has changed the constraints only if it has undone a replace.
	replaced := slices.ContainsFunc(committed.Retired, func(end metastore.RetiredTable) bool {
		return end.Cause == metastore.TableReplaced && committed.Lineage(end.Table) == committed.Lineage(t)
	})
	for _, end := range committed.Retired {
		if stored.ID != t.ID && end.At > past.AsOf && committed.Lineage(end.Table) == committed.Lineage(t) {
			from.SameIDs = from.SameIDs && end.Cause == metastore.TableRewritten
			from.Succeeded = from.Succeeded || end.Cause != metastore.TableRewritten || end.Restored && replaced
		}
	}
	for _, q := range meta.Sequences {
		from.Sequences = append(from.Sequences, &q.Sequence)
	}
	plan, notices, err := from.Plan(r.env.Context(ctx))
	if err != nil {
		return nil, cannotRestore(t, err)
	}
	r.notices = append(r.notices, notices...)
	return plan, r.sessions.Check(ctx, r.env, func(a metastore.Access) (err error) {
		for _, key := range plan.Table.ForeignKeys {
			known := func(k catalog.ForeignKey) bool {
				return k.Parent == key.Parent && slices.Equal(k.ParentColumns, key.ParentColumns)
			}
			if err == nil && slices.Contains(plan.Parents, key.Parent) && !slices.ContainsFunc(t.ForeignKeys, known) {
				parent := from.Parent(key.Parent)
				err = a.Columns(parent, privilege.References, parent.Ordinals(key.ParentColumns)...)
			}
		}
		return err
	})
}

// cannotRestore rewords the error of a rewrite that a current constraint or view prevents.
func cannotRestore(t *catalog.Table, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	told := *cause
	switch cause.Code {
	case sqlstate.UniqueViolation, sqlstate.CheckViolation, sqlstate.UndefinedFunction, sqlstate.DatatypeMismatch:
		told.Hint = "The table at that time does not satisfy this constraint. Drop the constraint, or copy the rows with CREATE TABLE AS."
		if catalog.HasDomains(t.Columns) {
			told.Hint += " In that query, cast the columns of domains to their base types."
		}
	case sqlstate.DependentObjects, sqlstate.FeatureNotSupported:
		told.Hint = "The table did not have that column, type or key then. Drop what depends on it first."
	default:
		return err
	}
	told.Message = fmt.Sprintf("cannot restore table %s: %s", t.QualifiedName(), cause.Message)
	return &told
}

// checkReferences fails if a foreign key from or to a restored table is violated. It skips the keys to and from the
// tables in checked. The rewrite has locked both sides.
func (r *restoration) checkReferences(ctx context.Context, t *catalog.Table, checked []*catalog.Table) error {
	meta := r.catalog()
	children := slices.DeleteFunc(meta.ReferencesTo(t.ID), func(ref catalog.Reference) bool { return ref.Child.ID == t.ID })
	for _, ref := range slices.Concat(meta.ReferencesFrom(t.ID), children) {
		if ref.Hidden || ref.Key.NotValid || slices.ContainsFunc(checked, func(c *catalog.Table) bool { return c.ID == ref.Child.ID || c.ID == ref.Parent.ID }) {
			continue
		}
		orphans := constraint.Orphans(ref,
			&planner.Scan{Table: ref.Child, Alias: ref.Child.Name, Projection: ref.ChildOrdinals()},
			&planner.Scan{Table: ref.Parent, Alias: ref.Parent.Name, Projection: ref.ParentOrdinals()})
		err := r.dml.Query(ctx, r.env, orphans, constraint.Read{}, func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				return sqlstate.New(sqlstate.ForeignKeyViolation, "cannot restore table %s: that would violate foreign key constraint %q of table %s",
					t.QualifiedName(), ref.Key.Name, ref.Child.QualifiedName()).
					WithDetail("%s would not be present in table %q.", ref.Child.DescribeKey(ref.ChildOrdinals(), catalog.AppendKey(nil, b.Cols, row)), ref.Parent.Name).
					WithHint("Restore both tables in one statement, as in RESTORE TABLE a, b AS OF SYSTEM TIME x, or correct the other table first.").
					Because(sqlstate.MissingParent, sqlstate.Object{Table: ref.Child.Name, Constraint: ref.Key.Name})
			})
		})
		if err != nil {
			return r.sessions.Redact(ctx, r.env.Tx, err, constraint.Written{Table: ref.Child})
		}
	}
	return nil
}

// advanceSequences moves the sequences of a restored table beyond the values in its rows, and beyond those that the
// sequences of a replaced table have issued. If the statement fails later, that leaves a gap.
func (r *restoration) advanceSequences(ctx context.Context, t, past *catalog.Table) error {
	former, _ := r.cluster.Current().Meta.RetiredByID(past.ID)
	for at, c := range t.Columns {
		if c.Sequence == nil {
			continue
		}
		used, err := r.lastValue(ctx, t, at, c.Sequence.Increment < 0)
		if err != nil {
			return err
		}
		for _, q := range former.Sequences {
			if q.OwnerTable == past.ID && q.OwnerColumn == past.ColumnID(at) && q.Called {
				used = append(used, q.Last)
			}
		}
		for _, value := range used {
			if err := r.sequences.Skip(ctx, r.env.Tx, c.Sequence.ID, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// lastValue returns the maximum of an integer column, or with descending the minimum. The result is empty if the column
// has no values.
func (r *restoration) lastValue(ctx context.Context, t *catalog.Table, at int, descending bool) (values []int64, err error) {
	scan := &planner.Scan{Table: t, Alias: t.Name, Projection: []int{at}}
	wide := constraint.Project(constraint.WithoutNulls(scan, []int{0}), nil, constraint.Cast(planner.ColumnOf(scan.Schema(), 0), catalog.BigInt))
	first := &planner.Sort{Input: wide, Keys: []planner.SortKey{{Descending: !descending}}, Limit: 1}
	err = r.dml.Query(ctx, r.env, first, constraint.Read{}, func(b *columnar.Batch) error {
		column, err := b.Cols[0].Flatten()
		if err != nil {
			return err
		}
		return batchutil.EachRow(b, func(row int) error {
			values = append(values, columnar.Values[int64](column)[row])
			return nil
		})
	})
	return values, err
}

// isRestore reports whether a statement belongs to the transaction that completes a restore.
func isRestore(env txn.Env) bool { return env.Tx != nil && env.Tx.Catalog.IsRestore() }
