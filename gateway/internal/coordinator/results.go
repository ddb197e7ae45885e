package coordinator

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/gateway/internal/stmtstate"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/spill"
	"skein/planner"
)

// Results holds intermediate results of a statement, which its later queries scan as
// tables. Rows that do not fit the statement's memory limit are spilled.
type Results struct {
	env  *exec.Env
	logs map[catalog.TableID]*spill.Log
}

// NewResults returns empty Results under the limits of a statement. The caller closes them.
func (c *Coordinator) NewResults(state stmtstate.State) *Results {
	budget := mem.LimitSpill(c.NewBudget(state), state.Settings.UserLimits().Spill.Value)
	env := &exec.Env{Budget: budget, SpillDir: c.cfg.SpillDir, MaxSpill: c.cfg.Planner.MaxSpill}
	return &Results{env: env.Shared(), logs: map[catalog.TableID]*spill.Log{}}
}

// Add starts a table and returns the function that appends its rows.
func (r *Results) Add(t *catalog.Table) BatchFunc {
	log := spill.NewLog("WITH "+t.Name, flightproto.PhysicalSchema(t.ArrowSchema()), r.env)
	r.logs[t.ID] = log
	return log.Append
}

// Close releases the memory and the files. r may be nil.
func (r *Results) Close() (err error) {
	if r == nil {
		return nil
	}
	for _, log := range r.logs {
		err = errors.Join(err, log.Reset())
	}
	return err
}

// reader returns a reader of the results, which passes scans of other tables to others. r may be nil.
func (r *Results) reader(others exec.TableReader) exec.TableReader {
	if r == nil {
		return others
	}
	return resultReader{r, others}
}

type resultReader struct {
	results *Results
	others  exec.TableReader
}

// OpenScan implements exec.TableReader.
func (r resultReader) OpenScan(ctx context.Context, scan *planner.TabletScan, parallelism int) ([]exec.Operator, error) {
	log, ok := r.results.logs[scan.Table.ID]
	if !ok {
		return r.others.OpenScan(ctx, scan, parallelism)
	}
	all := scan.Table.ArrowSchema()
	exprs, fields := make([]planner.Expr, len(scan.Projection)), make([]arrow.Field, len(scan.Projection))
	for i, c := range scan.Projection {
		exprs[i], fields[i] = planner.ColumnOf(all, c), all.Field(c)
	}
	op, err := operator.NewProject(spill.NewLogReader(log), &planner.ProjectOp{Exprs: exprs, Schema: arrow.NewSchema(fields, nil)}, r.results.env.Budget)
	if err != nil {
		return nil, err
	}
	return []exec.Operator{op}, nil
}
