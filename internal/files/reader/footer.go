package reader

import (
	"context"
	"sync"

	"skein/internal/files/source"
)

// Footer lets several calls of Open on one version of a Parquet file parse its footer once.
// The zero value is ready, and safe for concurrent use.
type Footer struct {
	mu    sync.Mutex
	file  typedFile
	parts []source.Part
}

func (s *Footer) open(ctx context.Context, f source.File, l *Layout) (typedFile, []source.Part, error) {
	if s == nil || l.Format != Parquet {
		s = new(Footer)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file == nil {
		file, err := openTypedFile(ctx, f, l)
		if err != nil {
			return nil, nil, err
		}
		s.file, s.parts = file, file.RowGroups()
	}
	return s.file, s.parts, nil
}
