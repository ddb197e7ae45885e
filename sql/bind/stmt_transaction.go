package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

func init() {
	registerOn((*binder).session, (*sessionBinder).transaction)
}

// TransactionAction is what a Transaction does, as SQL spells it.
type TransactionAction string

// The actions.
const (
	Begin          TransactionAction = "BEGIN"
	Commit         TransactionAction = "COMMIT"
	Rollback       TransactionAction = "ROLLBACK"
	Savepoint      TransactionAction = "SAVEPOINT"
	Release        TransactionAction = "RELEASE SAVEPOINT"
	RollbackTo     TransactionAction = "ROLLBACK TO SAVEPOINT"
	SetTransaction TransactionAction = "SET TRANSACTION"
)

// Transaction begins, changes or ends a transaction.
type Transaction struct {
	Action    TransactionAction
	Savepoint string
	ReadOnly  *bool  // nil if the statement does not say
	Isolation string // the level in lower case; "" if the statement does not say
	Chain     bool   // COMMIT or ROLLBACK begins a transaction with the same modes
}

func (t *Transaction) substitute(*substitution) (Statement, error) { return t, nil }

var transactionActions = map[pgquery.TransactionStmtKind]TransactionAction{
	pgquery.TransactionStmtKind_TRANS_STMT_BEGIN:       Begin,
	pgquery.TransactionStmtKind_TRANS_STMT_START:       Begin,
	pgquery.TransactionStmtKind_TRANS_STMT_COMMIT:      Commit,
	pgquery.TransactionStmtKind_TRANS_STMT_ROLLBACK:    Rollback,
	pgquery.TransactionStmtKind_TRANS_STMT_SAVEPOINT:   Savepoint,
	pgquery.TransactionStmtKind_TRANS_STMT_RELEASE:     Release,
	pgquery.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO: RollbackTo,
}

func (b *sessionBinder) transaction(stmt *pgquery.TransactionStmt) (*Transaction, error) {
	action, ok := transactionActions[stmt.Kind]
	if !ok {
		return nil, b.Unsupported(-1, "a prepared transaction")
	}
	return transactionModes(&Transaction{Action: action, Savepoint: stmt.SavepointName, Chain: stmt.Chain}, stmt.Options), nil
}

// transactionModes binds READ ONLY and ISOLATION LEVEL. DEFERRABLE has no effect, because every snapshot is safe for a
// transaction that only reads.
func transactionModes(t *Transaction, modes []*pgquery.Node) *Transaction {
	for _, n := range modes {
		switch mode := n.GetDefElem(); mode.GetDefname() {
		case "transaction_read_only":
			t.ReadOnly = new(mode.Arg.GetAConst().GetIval().GetIval() != 0)
		case "transaction_isolation":
			t.Isolation = mode.Arg.GetAConst().GetSval().GetSval()
		}
	}
	return t
}
