package worker

import (
	"context"
	"sync"

	"skein/internal/exec/execerr"
	"skein/internal/files/store"
)

// tasksAhead bounds the tasks of a scan that are prefetched and not yet taken.
const tasksAhead = 16

// taskPrefetcher fetches the footers and first row groups of a table's next tasks into the cache,
// which hides the latency of an object store. The zero value is ready for use.
type taskPrefetcher struct {
	mu      sync.Mutex // also guards the scan's tasks
	next    int        // Earlier tasks are prefetched or taken.
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// take removes a task from the scan, and prefetches those that follow. The distance grows with the
// tasks that are done, so that a query with a small LIMIT fetches little.
func (s *fileScan) take(ctx context.Context, task int, hints fileHints) fileTask {
	p := &s.prefetcher
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := s.tasks[task]
	s.tasks[task].shared = nil // It is freed with the last task of its file.
	p.next = max(p.next, task+1)
	if s.table == nil || !store.IsObject(taken.file.URL) {
		return taken
	}
	if p.ctx == nil {
		p.ctx, p.cancel = context.WithCancel(ctx)
	}
	end := min(task+1+min(2+4*int(s.done.Load()), tasksAhead), len(s.tasks))
	for ; p.next < end; p.next++ {
		t := s.tasks[p.next]
		p.running.Go(func() { // The task itself hits any error again, and reports it.
			_ = execerr.Guard("prefetching a file", func() error { return t.shared.data.Prefetch(p.ctx, s.readOptions(t, hints)) })
		})
	}
	return taken
}

// stop cancels the prefetches, and waits for them. All operators of the scan must be closed.
func (p *taskPrefetcher) stop() {
	if p.cancel != nil {
		p.cancel()
	}
	p.running.Wait()
}
