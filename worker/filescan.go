package worker

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/internal/base/cpusched"
	"skein/internal/base/notice"
	"skein/internal/base/usage"
	"skein/internal/exec/operator"
	"skein/internal/files/frames"
	"skein/internal/files/lakescan"
	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/internal/files/zonemap"
	"skein/planner"
	"skein/sqlstate"
)

// fileScan is what the parallel operators of one FileScan share. Each operator takes the
// next task when it has finished one.
type fileScan struct {
	service *fragmentService
	plan    *planner.FileScan
	schema  *arrow.Schema // of the output, with physical types
	tasks   []fileTask
	meter   *usage.Meter // of the query
	notices *notice.List // nil if the gateway does not ask for them
	tally   reader.Tally // holds back the notices that count, until all tasks are done
	// decoders is how many goroutines may decode one task. It exceeds 1 if there are
	// fewer tasks than cores.
	decoders    int
	taken, done atomic.Int64 // tasks

	table     *lakescan.Scanner // nil unless the files belong to an Iceberg or Delta table
	malformed error             // of the table's layouts
	operators atomic.Int64      // that are not closed

	prefetcher taskPrefetcher
}

// fileTask is consecutive parts of one file.
type fileTask struct {
	file   *planner.File
	parts  []int
	shared *sharedFile
}

// sharedFile is what the tasks of one file share.
type sharedFile struct {
	footer reader.Footer
	data   *lakescan.File // of a table

	once sync.Once
	file source.File // unless it is of a table
	err  error
}

// open finds the plan's file on this worker. All tasks then read the same version of it.
func (f *sharedFile) open(ctx context.Context, files *store.Store, planned *planner.File) (source.File, error) {
	f.once.Do(func() {
		var e store.Entry
		e, f.err = files.Adopt(ctx, store.Entry{URL: planned.URL, Size: planned.Size, Version: planned.Version})
		if f.err == nil {
			f.file, f.err = files.File(e)
		}
	})
	return f.file, f.err
}

// tasksPerCore balances the cores against the cost of a task, which opens a reader.
const tasksPerCore = 8

// A scan that keeps its order buffers the rows of later tasks, so it wants tasks of orderedTaskBytes in the projected
// columns. A task above largeTaskBytes may not fit the buffer. It then runs alone, and needs several decoders.
const (
	orderedTaskBytes  = 512 << 10
	largeTaskBytes    = 16 << 20
	largeTaskDecoders = 4
)

// openFiles implements exec.Env.Files for a query.
func (s *fragmentService) openFiles(q *query, plan *planner.FileScan, parallelism int) []exec.Operator {
	scan := &fileScan{service: s, plan: plan, meter: q.meter, schema: flightproto.PhysicalSchema(plan.Output())}
	if len(plan.Files) > 0 && lakescan.HasHeader(plan.Files[0].Layout) {
		scan.table, scan.malformed = lakescan.NewScanner(s.cfg.files.Cached(s.fileCache, plan.Files[0].Version), plan.Files, q.budget)
	}
	tasks, orderedBytes := parallelism*tasksPerCore, int64(0)
	if plan.InOrder && parallelism > 1 {
		orderedBytes = storedBytes(plan.Files) / int64(max(plan.Schema.NumFields(), 1)) * int64(len(plan.Projection))
	}
	scan.tasks = fileTasks(plan.Files, scan.table, max(tasks, int(orderedBytes/orderedTaskBytes)))
	scan.notices = s.registry.noticesOf(q.id)
	operators := make([]exec.Operator, max(min(parallelism, len(scan.tasks)), 1))
	scan.decoders = (parallelism + len(operators) - 1) / len(operators)
	if orderedBytes > int64(len(scan.tasks))*largeTaskBytes {
		scan.decoders = max(scan.decoders, min(parallelism, largeTaskDecoders))
	}
	scan.operators.Store(int64(len(operators)))
	for i := range operators {
		operators[i] = &fileScanOp{fileScan: scan}
	}
	q.scans.add(operators[0])
	return operators
}

// SpillWith implements operator.SpillingScan.
func (s *fileScan) SpillWith(env *exec.Env) {
	if s.table != nil {
		s.table.SpillWith(env)
	}
}

func storedBytes(files []planner.File) (total int64) {
	for _, f := range files {
		for _, p := range f.Parts {
			total += p.Bytes
		}
	}
	return total
}

// fileTasks cuts files into tasks of about one nth of all bytes, or of one whole file.
func fileTasks(files []planner.File, table *lakescan.Scanner, n int) (tasks []fileTask) {
	total := storedBytes(files)
	for i := range files {
		bytes, shared := int64(0), new(sharedFile)
		if table != nil {
			shared.data = table.File(i)
		}
		for k, p := range files[i].Parts {
			if k == 0 || bytes >= total/int64(n) {
				tasks, bytes = append(tasks, fileTask{file: &files[i], shared: shared}), 0
			}
			last := &tasks[len(tasks)-1]
			last.parts, bytes = append(last.parts, p.Index), bytes+p.Bytes
		}
	}
	return tasks
}

// readOptions describes a task of a table.
func (s *fileScan) readOptions(t fileTask, hints fileHints) lakescan.ReadOptions {
	if hints.counts {
		return lakescan.ReadOptions{Parts: t.parts}
	}
	return lakescan.ReadOptions{Parts: t.parts, Columns: s.plan.Projection, Parallelism: s.decoders, Tests: hints.tests, Keep: func(groups []source.Part) []bool {
		return zonemap.New(s.plan.Schema, groups).MayMatch(s.plan.Projection, s.plan.Filter)
	}}
}

// open starts a task. The store checks the file against this worker's roots.
func (s *fileScan) open(ctx context.Context, t fileTask, hints fileHints) (source.Batches, error) {
	if s.malformed != nil {
		return nil, s.malformed
	}
	if s.table != nil {
		return t.shared.data.Read(ctx, s.readOptions(t, hints))
	}
	if frames.IsFrame(t.file) {
		if hints.counts {
			return frames.Open(ctx, t.file, s.plan.Schema, t.parts, nil)
		}
		return frames.Open(ctx, t.file, s.plan.Schema, t.parts, s.plan.Projection)
	}
	file, err := t.shared.open(ctx, s.service.cfg.files, t.file)
	if err != nil {
		return nil, err
	}
	var layout reader.Layout
	if err := json.Unmarshal(t.file.Layout, &layout); err != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s is malformed: %w", t.file.URL, err)
	}
	columns := append([]int{}, s.plan.Projection...) // nil would mean all
	return reader.Open(ctx, file, s.plan.Schema, &layout, reader.ReadOptions{
		Parts: t.parts, Columns: columns, Parallelism: s.decoders, Footer: &t.shared.footer, Notice: s.notice,
	})
}

func (s *fileScan) notice(text string) {
	if s.notices != nil && !s.tally.Add(text) {
		s.notices.Add(text)
	}
}

// explain adds this worker's id to an error, because the node that listed the file may be able to read it.
func (s *fileScan) explain(err error) error {
	var e *sqlstate.Error
	if !errors.As(err, &e) {
		return err
	}
	const sameFiles = "Every gateway and worker must see the same files, beneath a root in its own file_roots."
	switch {
	case e.Code == sqlstate.UndefinedFile && s.table != nil:
		return sqlstate.New(e.Code, "worker %d cannot read a file of the table: %s", s.service.node.ID(), e.Message).WithHint("%s %s", e.Hint, sameFiles)
	case e.Code == sqlstate.InsufficientPrivilege && s.table != nil && s.table.Credentials != nil:
		return sqlstate.New(e.Code, "worker %d: %s", s.service.node.ID(), e.Message).WithHint("%s", e.Hint)
	case e.Code == sqlstate.UndefinedFile, e.Code == sqlstate.InsufficientPrivilege:
		return sqlstate.New(e.Code, "worker %d cannot read a file that the gateway has listed: %s", s.service.node.ID(), e.Message).WithHint(sameFiles)
	}
	return err
}

// Progress counts tasks, where a scan of a tablet counts blocks.
func (s *fileScan) Progress() (done, all int) { return int(s.done.Load()), len(s.tasks) }

// ScanStats makes the profile count the rows that were read.
func (s *fileScan) ScanStats() planner.ScanStats { return planner.ScanStats{} }

// Schema is the projection, with physical types.
func (s *fileScan) Schema() *arrow.Schema { return s.schema }

// fileScanOp reads one task after the other.
type fileScanOp struct {
	*fileScan
	batches source.Batches // nil between tasks
	hints   fileHints
	morsels operator.Morsels // nil unless the scan keeps its order
	closed  bool
}

// Next returns the next batch of the current task, or of a new one.
func (o *fileScanOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if o.table != nil {
		ctx = o.table.Credentials.Context(ctx)
	}
	batch, err := o.next(ctx)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if batch != nil && err == nil && !o.hints.counts {
		o.meter.Scan(decodedBytes(batch))
		if err := o.meter.Exceeded(); err != nil {
			return nil, err
		}
	}
	if batch != nil && o.hints.counts {
		batch = &columnar.Batch{Len: batch.Len}
		for _, f := range o.schema.Fields() {
			batch.Cols = append(batch.Cols, columnar.NewNull(f.Type, batch.Len))
		}
	}
	return batch, o.explain(err)
}

// decodedBytes returns how many bytes count as scanned for a batch of a file: the size of its values.
func decodedBytes(b *columnar.Batch) int64 {
	bytes := exec.VariableBytes(b)
	for _, v := range b.Cols {
		bytes += max(columnar.Width(v.Type), 1) * b.Len
	}
	return int64(bytes)
}

func (o *fileScanOp) next(ctx context.Context) (*columnar.Batch, error) {
	for ctx.Err() == nil {
		cpusched.Yield(ctx)
		if o.batches == nil {
			task, ok := o.claim()
			if !ok {
				break
			}
			batches, err := o.open(ctx, o.take(ctx, task, o.hints), o.hints)
			if err != nil {
				return nil, err
			}
			o.batches = batches
		}
		if batch, err := o.batches.Next(); batch != nil || err != nil {
			return batch, err
		}
		if int(o.done.Add(1)) == len(o.tasks) {
			o.notices.Add(o.tally.Subtotals()...)
		}
		if err := o.endTask(); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// KeepOrder implements operator.OrderedScan. A morsel is one task.
func (o *fileScanOp) KeepOrder(morsels operator.Morsels) bool {
	o.morsels = morsels
	return false
}

// claim takes the next task, if one is left.
func (o *fileScanOp) claim() (task int, ok bool) {
	next := func() bool {
		task = int(o.taken.Add(1)) - 1
		return task < len(o.tasks)
	}
	if o.morsels == nil {
		ok = next()
	} else {
		ok = o.morsels.Begin(next)
	}
	return task, ok
}

// Close ends the current task. The last operator also frees the deletes of a table.
func (o *fileScanOp) Close() error {
	err := o.endTask()
	if !o.closed && o.operators.Add(-1) == 0 && o.table != nil {
		o.prefetcher.stop()
		o.table.Close()
	}
	o.closed = true
	return err
}

func (o *fileScanOp) endTask() error {
	batches := o.batches
	o.batches = nil
	if batches == nil {
		return nil
	}
	return batches.Close()
}
