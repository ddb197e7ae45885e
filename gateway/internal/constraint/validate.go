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
	// At, if not 0, is read instead of the transaction's snapshot. Such a read does not fix that snapshot.
	At uint64
	// Validation, if not nil, names the uncommitted rows to read. The query is then in no transaction.
	Validation *pb.Uncommitted
	// Others names the uncommitted rows of further tablets, if Validation is for one tablet.
	Others []*pb.Uncommitted
	// Sought, if not nil, lets the scans skip rows that the query does not need.
	Sought *pb.SoughtKeys
}

// Checker validates prepared transactions. Its fields are set before the first write.
type Checker struct {
	Cluster *cluster.Client
	// Queries returns the function that runs the queries of a statement outside any transaction.
	Queries func(stmtstate.State) QueryFunc
	// Lock locks the keys of an autocommit write before it prepares. The write could otherwise overtake an open
	// transaction that has locked one of the keys. The caller calls release after the commit. With noWait, a busy key
	// gives error 55P03, and nothing is locked.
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
	// Checked is set if each statement has passed its own check. A violation is then due to a concurrent transaction.
	Checked bool
	// Prechecked is the result of Checker.Precheck, or nil.
	Prechecked Prechecked
}

// Validate checks the keys of a prepared write against the committed rows and the other prepared transactions.
//
// # Unique and foreign keys
//
// Invariant: two transactions that would together violate a constraint never both commit. The rows involved can be on
// different tablets, so no single Raft log can check this.
//
// Each transaction prepares on all its tablets first, and validates afterwards. The validation reads a snapshot that
// includes everything prepared before the read began. Of two concurrent transactions, at least the one that finished
// preparing later therefore sees the other's rows, and fails. Both may fail, which is safe. If validation preceded the
// prepare, or read an ordinary snapshot, each could miss the other (write skew).
//
// Locks on key values only make transactions queue, so that validation rarely fails. Losing them cannot violate a
// constraint.
func (k *Checker) Validate(ctx context.Context, w Prepared) error {
	return retry.Usual.Do(ctx, k.Cluster.Pause(w.State, nil), func(retry.Attempt) (again bool, err error) {
		table, ok := k.Cluster.Current().TableByID(w.Table.ID) // with its present tablets
		if !ok || table.Version != w.Table.Version {
			return false, cluster.TabletsChanged(w.Table)
		}
		if err = w.validateUnique(ctx, k.Queries(w.State), w.Table.Over(table)); err == nil {
			err = k.validateReferences(ctx, w)
		}
		return retry.NeedsReplan(err), err
	})
}
