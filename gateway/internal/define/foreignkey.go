package define

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// findOrphans fails if stored rows violate one of the plan's foreign keys. conversion.Rows converts the stored rows to
// the plan's columns.
func (e *Executor) findOrphans(ctx context.Context, env txn.Env, plan, conversion *bind.AlterPlan, stored *catalog.Table) error {
	for _, key := range plan.ForeignKeys {
		r := catalog.Reference{Key: key, Child: plan.Table, Parent: plan.Table}
		children, err := conversion.Rows(env.Context(ctx), stored, plan.Table)
		if err != nil {
			return err
		}
		var parents planner.Node
		if key.Parent == 0 {
			if parents, err = conversion.Rows(env.Context(ctx), stored, plan.Table); err != nil {
				return err
			}
			parents = constraint.Project(parents, r.ParentOrdinals())
		} else {
			r.Parent, _ = e.txns.Catalog(env.Tx).Table(key.Parent)
			if r.Parent != nil && r.Fits() {
				parents = &planner.Scan{Table: r.Parent, Alias: r.Parent.Name, Projection: r.ParentOrdinals()}
			} else {
				return sqlstate.New(sqlstate.SerializationFailure, "another statement has altered the table that foreign key %q references", key.Name).WithHint("Run the statement again.")
			}
		}
		orphans := constraint.Orphans(r, constraint.Project(children, r.ChildOrdinals()), parents)
		err = e.dml.Query(ctx, env, orphans, constraint.Read{}, func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) error {
				return constraint.NotPresent(r, catalog.AppendKey(nil, b.Cols, row)).WithHint("Correct the stored rows first. Until then, the constraint can only be NOT VALID.")
			})
		})
		if err != nil {
			return e.sessions.Redact(ctx, env.Tx, err, constraint.Written{Table: plan.Table})
		}
	}
	return nil
}
