package flightserver

import (
	"context"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/gateway/internal/callheader"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/engine"
	"skein/sql/bind"
	"skein/sqlstate"
)

// transactionService serves the actions of transactions and savepoints. A transaction's id is its handle.
type transactionService struct {
	engine *engine.Engine
}

// BeginTransaction begins a transaction. If the client has a session token, the session's calls without a transaction
// id also run in it, because ADBC sends no id with an ingest.
func (s *transactionService) BeginTransaction(ctx context.Context, _ flightsql.ActionBeginTransactionRequest) (id []byte, err error) {
	handle, err := s.engine.Begin(ctx)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return []byte(handle), nil
}

// EndTransaction commits or rolls back. Rolling back a transaction that has ended is no error.
func (s *transactionService) EndTransaction(ctx context.Context, req flightsql.ActionEndTransactionRequest) error {
	switch handle := string(req.GetTransactionId()); req.GetAction() {
	case flightsql.EndTransactionRollback:
		return fail(ctx, s.engine, s.engine.Rollback(ctx, handle))
	case flightsql.EndTransactionCommit:
		err := s.engine.Commit(ctx, handle)
		// After a failed commit ADBC begins no new transaction. Its calls without an id must not autocommit.
		if err != nil && callheader.IsADBC(ctx) {
			s.engine.BeginAborted(ctx, err)
		}
		return fail(ctx, s.engine, err)
	}
	return fail(ctx, s.engine, sqlstate.New(sqlstate.ProtocolViolation, "EndTransaction names neither commit nor rollback"))
}

// BeginSavepoint sets a savepoint. Its id is the transaction's, a space and a unique name.
func (s *transactionService) BeginSavepoint(ctx context.Context, req flightsql.ActionBeginSavepointRequest) ([]byte, error) {
	id := string(req.GetTransactionId()) + " " + cluster.NewID()
	return []byte(id), s.savepoint(ctx, id, bind.Savepoint)
}

// EndSavepoint releases a savepoint or rolls back to it.
func (s *transactionService) EndSavepoint(ctx context.Context, req flightsql.ActionEndSavepointRequest) error {
	switch req.GetAction() {
	case flightsql.EndSavepointRelease:
		return s.savepoint(ctx, string(req.GetSavepointId()), bind.Release)
	case flightsql.EndSavepointRollback:
		return s.savepoint(ctx, string(req.GetSavepointId()), bind.RollbackTo)
	}
	return fail(ctx, s.engine, sqlstate.New(sqlstate.ProtocolViolation, "EndSavepoint names neither release nor rollback"))
}

func (s *transactionService) savepoint(ctx context.Context, id string, action bind.TransactionAction) error {
	handle, name, _ := strings.Cut(id, " ")
	return fail(ctx, s.engine, s.engine.Savepoint(ctx, handle, action, name))
}
