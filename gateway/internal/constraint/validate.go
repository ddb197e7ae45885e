package constraint

import (
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/internal/metastore"
	"skein/planner"
)

// QueryFunc optimizes and runs a query.
type QueryFunc func(ctx context.Context, root planner.Node, read Read, emit func(*columnar.Batch) error) error

// Read says which rows a query reads. The zero value reads as a statement does, in the transaction of the QueryFunc.
type Read struct {
	// At, if not 0, replaces the transaction's snapshot. The snapshot may then still move.
	At uint64
	// Validation, if not nil, names the uncommitted rows to read. The query is then in no transaction.
	Validation *pb.Uncommitted
	// Others name those of further tablets, if Validation is for one tablet.
	Others []*pb.Uncommitted
}

// Checker validates prepared transactions. Its fields are set before the first write.
type Checker struct {
	Cluster *cluster.Client
	// Queries returns the function that runs the queries of a statement outside any transaction.
	Queries func(stmtstate.State) QueryFunc
	// Lock locks the keys of a write outside a transaction, before that prepares. It would otherwise
	// overtake an open transaction that has locked one of them. The caller calls release after the commit.
	// With noWait, a busy key is error 55P03, and nothing is locked.
	Lock func(ctx context.Context, txn string, writes []Prepared, noWait bool) (release func(), err error)
}

// Prepared is what a prepared transaction has written to one table.
type Prepared struct {
	State   stmtstate.State // of the statement that commits
	Txn     string
	Table   *catalog.Table
	Pending Pending
	// Catalog returns the present metadata, with the transaction's own changes.
	Catalog func() *metastore.MetaSnapshot
	// Checked says that each statement has passed its own check. A violation is then a conflict.
	Checked bool
}

// Validate checks the keys of a write against the committed and the other prepared transactions.
func (k *Checker) Validate(ctx context.Context, w Prepared) error {
	return retry.Usual.Do(ctx, k.Cluster.Pause(w.State, nil), func(retry.Attempt) (again bool, err error) {
		table, ok := k.Cluster.Current().TableByID(w.Table.ID) // with its present tablets
		if !ok || table.Version != w.Table.Version {
			return false, cluster.TabletsChanged(w.Table)
		}
		if err = w.Pending.Unique.Collisions(ctx, k.Queries(w.State), Read{Validation: &pb.Uncommitted{Prepared: w.Txn}}, w.Table.Over(table)); err == nil {
			err = k.validateReferences(ctx, w)
		}
		return retry.NeedsReplan(err), err
	})
}
