package compiler

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

// resolution is a relation that the binder has found, either by name or, if name is empty, by id.
type resolution struct {
	schema, name string
	relation     *catalog.Table
	object       *catalog.Object // a function or type, in place of the other fields
	// in is where the name was looked up. An unresolved function body has another role and path than its statement.
	in *sessionctx.Scope
}

// resolved records a relation for Verifier. It advances the gateway's clock past the commit of the relation's
// definition.
func (c relationCatalog) resolved(schema, name string, t *catalog.Table) {
	if t == nil || t.System || c.sources.bound {
		return
	}
	c.sources.relations = append(c.sources.relations, resolution{schema, name, t, nil, c.in})
	c.compiler.cluster.Clock.Observe(t.Defined)
	for i := range t.Columns {
		c.compiler.cluster.Clock.Observe(t.Columns[i].Added)
	}
}

// Verifier returns a function that checks that a statement was bound to the definitions that are valid at its read
// timestamp. The gateway must have received all catalog changes up to that timestamp. st may be nil.
func (c *Compiler) Verifier(st *Statement) func(at uint64) error {
	if st == nil || len(st.reads.relations) == 0 {
		return nil
	}
	return func(at uint64) error {
		snap := c.cluster.Current()
		var defined uint64
		for _, r := range st.reads.relations {
			if o := r.object; o != nil {
				if now := st.Scope.Catalog(snap).Object(o.ID); now == nil || now.Revision != o.Revision {
					return retry.AsStale(sqlstate.New(sqlstate.SerializationFailure, "%s %w", o, coordinator.ErrRedefined).WithHint("Run the statement again."))
				}
				continue
			}
			bound, now := r.relation, r.relation
			switch {
			case snap.Version() == st.version:
			case r.name == "":
				now = st.Scope.Catalog(snap).Relation(bound.ID)
			default:
				now, _ = r.in.Find(snap, r.schema, r.name)
			}
			if now == nil || now.ID != bound.ID || now.Defined != bound.Defined || len(now.Columns) != len(bound.Columns) {
				return coordinator.Redefined(bound)
			}
			// Stored SQL that refers to a table by id also refers to its columns by id, so a rename does not affect it.
			if bound.Defined > at && (r.name != "" || bound.Kind() == catalog.KindView) {
				return txn.TooNew(bound)
			}
			if !bound.Draft && bound.Temporary == nil {
				defined = max(defined, min(bound.Defined, at))
			}
		}
		// A definition commits ahead of the clocks. Other gateways use the former one until those have passed it.
		c.cluster.Clock.AwaitVisible(context.Background(), defined)
		return nil
	}
}
