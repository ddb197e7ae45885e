package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/planner"
)

// Operator is a pull-based stream of batches. It is used by one goroutine at a time.
//
// Next honours ctx, returns nil, nil at the end, and must not be called again after an error. The batch belongs to the
// operator, and is valid until the next call of Next or Close. Close releases all resources, including the inputs. It
// may be called at any time between calls of Next.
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

// ExchangeDescriber is an ExchangeReader that can describe its exchanges. Only with such a reader does a fragment
// shuffle its inputs to Env.Parallelism parts. Otherwise it has one part per source.
type ExchangeDescriber interface {
	DescribeExchange(source *planner.ExchangeSource) *planner.Exchange
}

// ExchangeReader opens the consuming end of an exchange.
type ExchangeReader interface {
	OpenExchange(ctx context.Context, source *planner.ExchangeSource) (Operator, error)
}
