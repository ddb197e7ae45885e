package reader

import (
	"context"
	"sync"

	"skein/internal/base/cpusched"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// maxParallelism bounds the blocks in flight. One scanner cannot feed more.
const maxParallelism = 8

// task is the work on one block at a time, and holds its result.
type task interface {
	run(b *textrows.Block)
}

// pipeline scans a file and runs a task on each block. It returns the tasks in the order
// of the file. With parallelism, one goroutine scans and each task has one of its own.
type pipeline[T task] struct {
	ctx     context.Context
	cancel  context.CancelFunc
	scanner textrows.Scanner
	newTask func() (T, error)
	current *slot[T]

	free    chan *slot[T] // nil without parallelism
	ordered chan *slot[T]
	err     error // of the scanner; read it after ordered is closed
	running sync.WaitGroup
}

type slot[T task] struct {
	block textrows.Block
	task  T
	err   error
	done  chan struct{}
}

func newPipeline[T task](ctx context.Context, scanner textrows.Scanner, parallelism int, newTask func() (T, error)) *pipeline[T] {
	p := &pipeline[T]{scanner: scanner, newTask: newTask}
	p.ctx, p.cancel = context.WithCancel(ctx)
	if parallelism > 1 {
		slots := min(parallelism, maxParallelism) + 2
		p.free, p.ordered = make(chan *slot[T], slots), make(chan *slot[T], slots)
		for range slots {
			p.free <- new(slot[T])
		}
		p.running.Go(func() {
			defer close(p.ordered)
			p.err = p.scan()
		})
	}
	return p
}

func (p *pipeline[T]) scan() error {
	for {
		select {
		case s := <-p.free:
			if more, err := p.fill(s); !more {
				return err
			}
			p.running.Go(func() {
				cpusched.Yield(p.ctx)
				s.run()
			})
			p.ordered <- s
		case <-p.ctx.Done():
			return p.ctx.Err()
		}
	}
}

// fill reads the next block into a slot.
func (p *pipeline[T]) fill(s *slot[T]) (more bool, err error) {
	defer recovered(&err)
	cpusched.Yield(p.ctx)
	if err := p.ctx.Err(); err != nil {
		return false, err
	}
	if more, err := p.scanner.Next(&s.block); !more {
		return false, err
	}
	if s.done == nil {
		s.done = make(chan struct{}, 1)
		s.task, err = p.newTask()
	}
	return err == nil, err
}

func (s *slot[T]) run() {
	defer func() { s.done <- struct{}{} }()
	defer recovered(&s.err)
	s.task.run(&s.block)
}

// recovered turns a panic into an error, so that a defect fails one statement.
func recovered(err *error) {
	if r := recover(); r != nil {
		*err = sqlstate.New(sqlstate.InternalError, "reading the file: %v", r)
	}
}

// next returns the next task that has run, and its block, which is nil at the end. Both
// are valid until the next call.
func (p *pipeline[T]) next() (none T, _ *textrows.Block, _ error) {
	if p.free == nil {
		if p.current == nil {
			p.current = new(slot[T])
		}
		if more, err := p.fill(p.current); !more {
			return none, nil, err
		}
		p.current.run()
	} else {
		if p.current != nil {
			p.free <- p.current
		}
		p.current = <-p.ordered
		if p.current == nil {
			return none, nil, p.err
		}
	}
	if <-p.current.done; p.current.err != nil {
		return none, nil, p.current.err
	}
	return p.current.task, &p.current.block, nil
}

// close waits for the goroutines. The scanner is not used afterwards.
func (p *pipeline[T]) close() {
	p.cancel()
	p.running.Wait()
}
