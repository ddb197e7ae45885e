package worker

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/exec/operator"
	"skein/planner"
	"skein/sqlstate"
)

// groupWriteOp runs a planner.TabletWrite of several tablets, with a tabletWriteOp for each.
type groupWriteOp struct {
	tabletWriteOp
	env     *exec.Env
	writers exec.Operator // nil before the first Next
	release func()        // releases the write slot; nil until admitted
}

// newWriter returns the operator of a planner.TabletWrite.
func newWriter(service *writeService, q *query, plan *planner.TabletWrite, input exec.Operator, env *exec.Env) exec.Operator {
	admit := func() (func(), error) { return service.admit(q.user) }
	op := tabletWriteOp{service: service, query: q, plan: plan, input: input, admit: admit}
	if plan.Group == nil {
		return &op
	}
	return &groupWriteOp{tabletWriteOp: op, env: env}
}

func (o *groupWriteOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if o.writers == nil {
		if err := o.start(ctx); err != nil {
			return nil, err
		}
	}
	return o.writers.Next(ctx)
}

// start divides the input among the tablets. Their writes count as one against the worker's limit.
func (o *groupWriteOp) start(ctx context.Context) error {
	table, err := flightproto.DecodeDraft(o.query.write.GetDraft(), o.plan.Table) // The rows have the columns of the draft.
	if err != nil {
		return err
	}
	fan, err := exec.NewPartitioner(ctx, o.input, routeToTablets(o.plan, table.Partitioning), 1, o.env)
	if err != nil {
		return err
	}
	admit := sync.OnceValue(func() (err error) {
		o.release, err = o.admit()
		return err
	})
	writers := fan.Outputs()
	for i, rows := range writers {
		plan := &planner.TabletWrite{Table: o.plan.Table, Tablet: o.plan.Group.Tablets[i], MaxRows: o.plan.MaxRows, MaxBytes: o.plan.MaxBytes}
		writers[i] = &tabletWriteOp{service: o.service, query: o.query, plan: plan, input: rows, admit: func() (func(), error) { return func() {}, admit() }}
	}
	o.writers = operator.NewUnion(writers)
	return nil
}

func (o *groupWriteOp) Close() error {
	if o.writers == nil {
		return o.input.Close()
	}
	err := o.writers.Close()
	if o.release != nil {
		o.release()
		o.release = nil
	}
	return err
}

// routeToTablets divides the rows of a write among the tablets of its group.
func routeToTablets(plan *planner.TabletWrite, table catalog.Partitioning) exec.Partitioning {
	by := exec.Partitioning{Keys: table.Columns, Partitions: len(plan.Group.Tablets), Independent: true}
	tablets := planner.FindTablets(plan.Table, plan.Group.Tablets)
	switch table.Kind {
	case catalog.Hash, catalog.Tenant:
		by.Owners = make([]int32, table.Buckets) // No row of another worker's buckets arrives.
		for i, t := range tablets {
			for bucket := t.BucketLow; bucket < t.BucketHigh; bucket++ {
				by.Owners[bucket] = int32(i)
			}
		}
	case catalog.Range, catalog.TimeRange:
		for _, t := range tablets {
			by.KeyLows = append(by.KeyLows, t.KeyLow)
		}
	default:
		by.RunRows, by.InOrder = int(plan.Group.RunRows), plan.Group.InOrder
	}
	return by
}

// tabletWriteOp runs a planner.TabletWrite of one tablet. It only stages rows. The gateway commits.
type tabletWriteOp struct {
	service *writeService
	query   *query
	plan    *planner.TabletWrite
	input   exec.Operator
	admit   func() (release func(), err error)
	done    bool
}

func (o *tabletWriteOp) Schema() *arrow.Schema { return planner.WriteSchema() }

func (o *tabletWriteOp) Close() error { return o.input.Close() }

// Next stages the whole input. A tablet without rows does not join the transaction.
func (o *tabletWriteOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if o.done {
		return nil, nil
	}
	o.done = true
	result, err := o.stage(ctx)
	if err != nil {
		return nil, withCause(ctx, err)
	}
	if result == nil {
		return nil, nil
	}
	out := &columnar.Batch{Len: 1}
	for _, n := range []int64{int64(o.plan.Tablet), int64(result.GetRows()), int64(result.GetSegments())} {
		out.Cols = append(out.Cols, &columnar.Vector{Type: catalog.BigInt, Len: 1, Data: columnar.Bytes([]int64{n})})
	}
	return out, nil
}

// errWriteBound ends a write whose input has reached a bound of its plan.
var errWriteBound = errors.New("the write has reached its bound")

// stage stages the input. It returns nil if that has no rows.
func (o *tabletWriteOp) stage(ctx context.Context) (*pb.WriteResult, error) {
	writing, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var w *write // nil before the first row
	release := func() {}
	defer func() { release() }()
	start := func() (*write, error) {
		admitted, err := o.admit()
		if err != nil {
			return nil, err
		}
		release = admitted
		header := proto.CloneOf(o.query.write)
		header.TabletId, header.AutoCommit = uint64(o.plan.Tablet), false
		table, err := o.begin(ctx, header)
		if err != nil {
			return nil, err
		}
		w = newWrite(writing, cancel, o.service, o.query.user, header, table)
		w.touched = true // by Begin
		return w, nil
	}
	err := exec.Guard(writingRows, func() error { return o.copyRows(ctx, start) })
	switch {
	case w == nil:
		return nil, err
	case err == nil:
		return w.finish()
	}
	if err = w.fail(err); errors.Is(err, errWriteBound) {
		return &pb.WriteResult{}, nil
	}
	return nil, err
}

// begin checks the target and registers the transaction, so that a split waits for it.
func (o *tabletWriteOp) begin(ctx context.Context, header *pb.WriteHeader) (*catalog.Table, error) {
	table, err := o.service.writable(ctx, header)
	if err != nil {
		return nil, err
	}
	if !slices.EqualFunc(o.input.Schema().Fields(), table.Columns, func(f arrow.Field, c catalog.Column) bool {
		return arrow.TypeEqual(f.Type, catalog.PhysicalType(c.Type))
	}) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the rows to write do not have the columns of table %s", table.QualifiedName())
	}
	_, err = o.service.transact(ctx, &pb.TransactRequest{
		Step: pb.TransactRequest_BEGIN, TransactionId: header.GetTransactionId(), TabletId: header.GetTabletId(), Authorization: header.GetAuthorization(),
	})
	return table, err
}

// routeToWriters completes the partitioning of a fragment that feeds TabletWrites.
func routeToWriters(by *exec.Partitioning, outputs []*output) {
	by.Independent, by.RunRows = true, int(outputs[0].exchange.RunRows)
	for _, o := range outputs {
		for _, low := range append([][]byte{o.exchange.KeyLow}, o.exchange.MoreKeyLows...) {
			by.KeyLows, by.KeyOwners = append(by.KeyLows, low), append(by.KeyOwners, int32(o.slot()))
		}
	}
}
