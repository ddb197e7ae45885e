package pgserver

import (
	"bytes"
	"context"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/pgcodec"
	"skein/gateway/internal/statement"
)

const (
	// minBatch is the number of executions from which a batch is cheaper than their statements.
	minBatch = 4
	// minHalved is the number of executions from which a batch that has failed is tried again in halves.
	minHalved = 32
)

// batchRun runs the executions of a pipeline, and sends their results between the answers to its other messages.
//
// A batch takes effect as a whole or not at all, and an execution fails only when it runs alone. So the client gets the error
// of the first one that fails, after the results of all earlier ones.
type batchRun struct {
	*conn
	answers []byte
	sent    int       // bytes of the answers
	turn    execution // whose result is next
}

// runCollected runs a pipeline. After an error, the connection is as if the later messages had been skipped.
func (c *conn) runCollected(ctx context.Context, p *pipeline) error {
	if len(p.executions) == 0 {
		return nil
	}
	r := &batchRun{conn: c, answers: bytes.Clone(c.out.buf[p.start:])}
	c.out.buf = c.out.buf[:p.start]
	if err := r.runAll(ctx, p.executions); err != nil {
		c.statement, c.portal = r.turn.statement, r.turn.portal
		return err
	}
	r.sendAnswers(len(r.answers))
	return nil
}

// sendAnswers sends the held answers up to an offset.
func (r *batchRun) sendAnswers(to int) {
	r.out.reserve()
	r.out.buf, r.sent = append(r.out.buf, r.answers[r.sent:to]...), to
}

// advanceTo sends what precedes the result of an execution.
func (r *batchRun) advanceTo(e execution) {
	r.turn = e
	r.sendAnswers(e.answered)
}

// runAll runs executions in as few batches as it can.
func (r *batchRun) runAll(ctx context.Context, executions []execution) (err error) {
	for len(executions) > 0 && err == nil {
		batch := r.leadingBatch(ctx, executions)
		n, outcome := max(batch.Len(), 1), statement.BatchOneByOne
		if n >= minBatch {
			if outcome, err = r.runBatch(ctx, batch, executions[:n]); err != nil {
				return err
			}
		}
		switch {
		case outcome == statement.BatchDone:
		case outcome == statement.BatchInParts && n >= minHalved:
			if err = r.runAll(ctx, executions[:n/2]); err == nil {
				err = r.runAll(ctx, executions[n/2:n])
			}
		default:
			err = r.runEach(ctx, executions[:n])
		}
		executions = executions[n:]
	}
	return err
}

// leadingBatch returns the batch of as many leading executions as fit together. It stops before one that cannot be bound,
// which reports that when it runs alone.
func (r *batchRun) leadingBatch(ctx context.Context, executions []execution) *engine.Batch {
	batch := new(engine.Batch)
	for _, e := range executions {
		p := e.portal
		if r.rebind(ctx, p) != nil || !slices.Equal(p.formats, executions[0].portal.formats) || !r.engine.AddToBatch(ctx, batch, p.stmt, p.args) {
			break
		}
	}
	return batch
}

// runEach runs each execution as a statement.
func (r *batchRun) runEach(ctx context.Context, executions []execution) error {
	for _, e := range executions {
		r.advanceTo(e)
		if err := r.rebind(ctx, e.portal); err != nil {
			return err
		}
		end, err := r.run(ctx, e.portal, 0, false)
		if err != nil {
			return err
		}
		r.out.send(end)
		if err := r.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// runBatch runs the batch of some executions, and sends their results if it has taken effect.
func (r *batchRun) runBatch(ctx context.Context, batch *engine.Batch, executions []execution) (outcome statement.BatchOutcome, _ error) {
	r.advanceTo(executions[0])
	r.activity.run(executions[0].portal.stmt)
	r.epoch++
	var done dml.Result
	err := r.withNotices(ctx, func(ctx context.Context) (err error) {
		done, outcome, err = r.engine.ExecuteBatch(ctx, batch)
		return err
	})
	defer done.Returning.Close()
	if err != nil || outcome != statement.BatchDone {
		return outcome, err
	}
	return outcome, r.sendResults(ctx, executions, done)
}

// sendResults sends the rows and the CommandComplete of each execution of a batch.
func (r *batchRun) sendResults(ctx context.Context, executions []execution, done dml.Result) error {
	first, returned := executions[0].portal, returnedRows{batches: done.Returning.Batches()}
	if first.stmt.Result != nil {
		style, err := r.style(ctx, first.stmt)
		if err != nil {
			return err
		}
		returned.encoder, err = pgcodec.NewRowEncoder(descriptionOf(first.stmt).schema, first.formats, style)
		if err != nil {
			return err
		}
	}
	end := complete(first.stmt, done.Counts[0])
	for i, e := range executions {
		r.advanceTo(e)
		if returned.encoder != nil {
			if err := returned.send(&r.out, done.Counts[i]); err != nil {
				return err
			}
			e.portal.state = exhausted
		}
		if i > 0 && done.Counts[i] != done.Counts[i-1] {
			end = complete(first.stmt, done.Counts[i])
		}
		r.out.send(end)
		if err := r.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// returnedRows are the rows of a batch's RETURNING that have not been sent.
type returnedRows struct {
	encoder *pgcodec.RowEncoder
	batches []*columnar.Batch
	next    int // row of the first batch
}

// send sends the next n rows.
func (r *returnedRows) send(out *output, n int64) (err error) {
	for range n {
		for r.next == r.batches[0].Rows() {
			r.batches, r.next = r.batches[1:], 0
		}
		out.buf, err = r.encoder.AppendDataRows(out.buf, r.batches[0], r.next, r.next+1)
		if err != nil {
			return err
		}
		r.next++
		if err := out.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}
