// Package gateway is the stateless front of a cluster, which serves Flight SQL to
// clients. It holds the configuration and assembles the stages of a statement. The
// stages are internal packages, and each imports only those below it:
//
//	flightserver  Flight and Flight SQL handlers
//	statement     dispatch table of the statements
//	procedure     CALL
//	ingest        bulk loads
//	dml, ddl      changes of rows and of tables
//	compiler      parsing, binding, optimizing and the plan cache
//	callheader    the headers that carry login and session tokens
//	sessionctx    the session of a call
//	coordinator   distributed queries
//	txn           write transactions and two-phase commit
//	cluster       client of the workers and the meta group
//	admission     admission control
//
// Packages arrowconv, batchutil and retry serve several stages. No gateway package
// may import package worker. The gateway reaches workers through flightproto, even
// in the same process.
package gateway
