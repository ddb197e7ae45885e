package exec

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// maxRounds bounds the iterations of a recursive query.
const maxRounds = 1 << 20

// recursiveOp runs a recursive query. It emits the seed's rows, and then runs the step on the previous round's rows
// until a round is empty. Rows are streamed, so a limit above can stop an infinite recursion.
type recursiveOp struct {
	op     *planner.RecursiveOp
	env    *operator.Env
	schema *arrow.Schema
	inputs []operator.Operator // the seed, then those of the step
	stored []*spill.Log        // by index of StoredSource
	next   *spill.Log          // rows of this round
	round  int                 // 0: the seed
	step   operator.Operator   // of this round
	seen   *hashing.Grouper    // with Distinct: all rows so far
	acct   *mem.Account        // of seen
	out    columnar.Batch
	done   bool
	closed bool
}

func newRecursive(op *planner.RecursiveOp, inputs []operator.Operator, env *operator.Env) (operator.Operator, error) {
	r := &recursiveOp{op: op, env: env, schema: vec.PhysicalSchema(op.Schema), inputs: inputs}
	if err := checkTypes(inputs[0].Schema(), r.schema); err != nil {
		return nil, err
	}
	for i, in := range inputs {
		name := "an input of a recursive query"
		if i == 0 {
			name = "a round of a recursive query"
		}
		r.stored = append(r.stored, spill.NewLog(name, in.Schema(), env))
	}
	r.next = spill.NewLog("a round of a recursive query", r.schema, env)
	r.acct = operator.OverflowAccount(env, "the rows of a recursive query with UNION")
	if !op.Distinct {
		return r, nil
	}
	columns := make([]int, r.schema.NumFields())
	for i := range columns {
		columns[i] = i
	}
	var err error
	r.seen, err = hashing.NewGrouper(r.schema, columns, r.acct)
	return r, err
}

func (r *recursiveOp) Schema() *arrow.Schema { return r.schema }

func (r *recursiveOp) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	err := errors.Join(r.endStep(), operator.CloseAll(r.inputs), r.next.Reset())
	for _, l := range r.stored {
		err = errors.Join(err, l.Reset())
	}
	if r.seen != nil {
		r.seen.Reset()
	}
	r.acct.Close()
	return err
}

func (r *recursiveOp) endStep() error {
	if r.step == nil {
		return nil
	}
	err := r.step.Close()
	r.step = nil
	return err
}

func (r *recursiveOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for !r.done {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		source := r.step
		if r.round == 0 {
			source = r.inputs[0]
		}
		b, err := source.Next(ctx)
		if err != nil {
			return nil, err
		}
		if b == nil {
			if err := r.nextRound(ctx); err != nil {
				return nil, err
			}
			continue
		}
		if b, err = r.fresh(b); err != nil {
			return nil, err
		}
		if b == nil || b.Rows() == 0 {
			continue
		}
		if err := r.next.Append(b); err != nil {
			return nil, err
		}
		return b, nil
	}
	return nil, nil
}

// fresh removes the rows that were already emitted, if the recursion is Distinct. It may return nil.
func (r *recursiveOp) fresh(b *columnar.Batch) (*columnar.Batch, error) {
	if r.seen == nil {
		return b, nil
	}
	if _, err := r.seen.Assign(b, func(int) error { return nil }); err != nil {
		return nil, err
	}
	rows := r.seen.NewRows()
	if len(rows) == 0 {
		return nil, nil
	}
	r.out = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: rows}
	return &r.out, nil
}

// nextRound makes the rows of the last round those that the step reads.
func (r *recursiveOp) nextRound(ctx context.Context) error {
	if err := r.endStep(); err != nil {
		return err
	}
	if r.round == 0 {
		if err := r.store(ctx); err != nil {
			return err
		}
	}
	r.stored[0], r.next = r.next, r.stored[0]
	if err := r.next.Reset(); err != nil {
		return err
	}
	if r.stored[0].Rows() == 0 {
		r.done = true
		return nil
	}
	r.round++
	if r.round > maxRounds {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the recursive query %q has gone on for more than %d rounds", r.op.Name, maxRounds).
			WithHint("Make its recursive term stop, or put a LIMIT on the query around it.")
	}
	env := *r.env
	env.Keys = nil // a row that the consumers' filters reject may still produce a wanted row in a later round
	var err error
	r.step, err = buildOver(ctx, r.op.Step, &env, r.stored)
	if err != nil {
		return err
	}
	return checkTypes(r.step.Schema(), r.schema)
}

// store reads the inputs of the step, unless there is no first round.
func (r *recursiveOp) store(ctx context.Context) error {
	if r.next.Rows() == 0 {
		return nil
	}
	for i, in := range r.inputs[1:] {
		compact, err := operator.NewCompact(in, r.env.Budget)
		if err != nil {
			return err
		}
		r.inputs[i+1] = compact
		for {
			b, err := compact.Next(ctx)
			if err != nil {
				return err
			}
			if b == nil {
				break
			}
			if err := r.stored[i+1].Append(b); err != nil {
				return err
			}
		}
	}
	return nil
}

// storedSource opens the rows that a step reads.
func (b *builder) storedSource(op *planner.StoredSource) error {
	if op.Index < 0 || op.Index >= len(b.stored) {
		return execerr.Malformed("there are no stored rows %d", op.Index)
	}
	l := b.stored[op.Index]
	if err := checkTypes(l.Schema(), vec.PhysicalSchema(op.Schema)); err != nil {
		return err
	}
	b.push(&stream{parts: []operator.Operator{spill.NewLogReader(l)}})
	return nil
}

// recursive replaces the seed and the inputs of a recursion by its rows.
func (b *builder) recursive(op *planner.RecursiveOp) error {
	n := len(b.stack) - op.Inputs - 1
	if op.Inputs < 0 || n < 0 {
		return execerr.Malformed("a recursion of %d inputs has %d", op.Inputs, len(b.stack)-1)
	}
	inputs := make([]operator.Operator, op.Inputs+1)
	for i, s := range b.stack[n:] {
		inputs[i] = operator.NewUnion(s.parts)
		s.parts = []operator.Operator{inputs[i]}
	}
	r, err := newRecursive(op, inputs, b.env)
	if err != nil {
		return err
	}
	b.stack = append(b.stack[:n], &stream{parts: []operator.Operator{r}})
	return nil
}
