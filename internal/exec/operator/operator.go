package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/planner"
)

// Operator is a pull-based stream of batches.
//
// Next returns nil, nil at the end and after an error must not be called
// again. The batch belongs to the operator and is valid until its next Next or
// Close. A call of Next honours ctx. Operators are used by one goroutine at a
// time. Close releases everything, inputs included, may be called at any
// time between Next calls, and once is enough.
type Operator interface {
	// Schema is the output with physical types (catalog.PhysicalType).
	Schema() *arrow.Schema
	Next(ctx context.Context) (*columnar.Batch, error)
	Close() error
}

// TableReader opens scans over tablets; the worker implements it.
type TableReader interface {
	// OpenScan pins the tablet at env.Snapshot and returns at least one and at
	// most parallelism operators that share its rows: each row comes out of
	// exactly one. The scan's filter may be used to skip data, but the rows
	// returned may still include ones that do not match, unless the operators
	// have a method Exact that says otherwise.
	OpenScan(ctx context.Context, scan *planner.TabletScan, parallelism int) ([]Operator, error)
}

// ExchangeDescriber is an ExchangeReader that knows its exchanges. Only the fragments of such
// a reader deal their inputs to Env.Parallelism parts. Others have one part per source.
type ExchangeDescriber interface {
	DescribeExchange(source *planner.ExchangeSource) *planner.Exchange
}

// ExchangeReader opens the consuming end of an exchange.
type ExchangeReader interface {
	OpenExchange(ctx context.Context, source *planner.ExchangeSource) (Operator, error)
}
