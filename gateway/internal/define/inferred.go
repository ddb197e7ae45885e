package define

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/exec/shapefit"
	"skein/sqlstate"
)

// WidenColumn is the dml.WidenFunc. It checks no ownership, because the role may write the column, and the column of release 0.6
// took any value from such a role.
func (e *Executor) WidenColumn(ctx context.Context, env txn.Env, bound *catalog.Table, wide catalog.Column) error {
	was := bound.Columns[bound.Column(wide.Name)]
	err := e.untilLocked(ctx, env, func() (again bool, err error) {
		if _, err := e.cluster.Fresh(ctx); err != nil {
			return false, err
		}
		t, ok := e.txns.Catalog(env.Tx).TableNamed(bound.Schema, bound.Name)
		if !ok || !hasColumn(t, &was) { // Another session was faster, so the write may fit now.
			return false, nil
		}
		if t.Lock != nil {
			return false, cluster.Locked(t)
		}
		err = e.rewriteWider(ctx, env, t, wide)
		if wider, ok := shapefit.Widen(wide, err); ok { // A stored value does not fit, as a large integer does not fit a double.
			wide = wider
			return true, err
		}
		wasRewritten := sqlstate.CodeOf(err) == sqlstate.UndefinedTable && e.rewritten(ctx, t)
		return retry.CanRerun(err) && !txn.IsConflict(err) || wasRewritten, err
	})
	if err != nil {
		return fmt.Errorf("widening column %q for the new values: %w", wide.Name, err)
	}
	return nil
}

func hasColumn(t *catalog.Table, c *catalog.Column) bool {
	at := t.Column(c.Name)
	return at >= 0 && arrow.TypeEqual(t.Columns[at].Type, c.Type) && t.Columns[at].ArrowType == c.ArrowType
}

// rewriteWider gives a column a wider type.
func (e *Executor) rewriteWider(ctx context.Context, env txn.Env, t *catalog.Table, wide catalog.Column) error {
	err := e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
		plan, err := e.compiler.PlanWiderColumn(ctx, env, t, wide)
		if err != nil {
			return err
		}
		if err := env.Tx.Deferred.Settle(ctx, "alter", t); err != nil {
			return err
		}
		return e.alterInTransaction(ctx, env, plan, t)
	})
	if err == nil {
		was := t.Columns[t.Column(wide.Name)]
		notice.From(ctx).Add(fmt.Sprintf("column %q of table %s changes from %s to %s, because the type that was inferred from its first file "+
			"does not hold the new values", wide.Name, cluster.DisplayName(t.Schema, t.Name), catalog.TypeName(was.Type), catalog.TypeName(wide.Type)))
	}
	return err
}
