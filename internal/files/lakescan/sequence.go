package lakescan

import (
	"context"
	"errors"
	"os"
	"slices"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/planner"
)

// readBudget is the memory budget of Plan.Read. Its deletes spill to the system's temporary folder.
const readBudget = 1 << 30

// Read returns some columns of all rows in this process, one file after another. It calls done, which may be nil, after
// each file.
func (p *Plan) Read(ctx context.Context, s *store.Store, columns []int, parallelism int, done func(planner.File)) (source.Batches, error) {
	files := slices.Clone(p.Files)
	if len(files) > 0 {
		files[0].Layout = slices.Concat(p.Header, files[0].Layout)
	}
	scanner, err := NewScanner(s, files, nil)
	if err != nil {
		return nil, err
	}
	env := operator.Env{Budget: mem.NewBudget("reader", readBudget, nil).Until(ctx), SpillDir: os.TempDir()}
	scanner.SpillWith(env.Shared())
	return &sequence{ctx: ctx, scanner: scanner, options: ReadOptions{Columns: columns, Parallelism: parallelism}, done: done}, nil
}

type sequence struct {
	ctx     context.Context
	scanner *Scanner
	options ReadOptions
	done    func(planner.File)
	file    int
	rows    source.Batches // nil between files
}

// Next implements source.Batches.
func (s *sequence) Next() (*columnar.Batch, error) {
	for ; s.file < len(s.scanner.files); s.file++ {
		file := s.scanner.files[s.file]
		if s.rows == nil {
			s.options.Parts = upTo(len(file.Parts))
			rows, err := s.scanner.File(s.file).Read(s.ctx, s.options)
			if err != nil {
				return nil, err
			}
			s.rows = rows
		}
		b, err := s.rows.Next()
		if b != nil {
			return b, nil
		}
		err, s.rows = errors.Join(err, s.rows.Close()), nil
		if err != nil {
			return nil, err
		}
		if s.done != nil {
			s.done(file)
		}
	}
	return nil, nil
}

// Close implements source.Batches.
func (s *sequence) Close() error {
	defer s.scanner.Close()
	if s.rows == nil {
		return nil
	}
	return s.rows.Close()
}
