package sweep

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"skein/internal/metastore/sweepstate"
)

// recordFormat is the version of pins and notices.
const recordFormat = 1

// errUnreadable reports a pin or notice that is damaged, or from a later release.
var errUnreadable = errors.New("is damaged, or from a later release")

// pin lists objects that the sweep must keep.
type pin struct {
	Format  int      `json:"format"`
	Objects []string `json:"objects"`
}

// notice has the clock at which each object was first found to be garbage.
type notice struct {
	Format int `json:"format"`
	// Resumed is that of the writer's state. Otherwise the times may be those of another cluster.
	Resumed sweepstate.Marker        `json:"resumed"`
	Since   map[string]time.Duration `json:"since"`
}

// read decodes a record. format points to its field of that name.
func (s *Sweeper) read(ctx context.Context, name string, record any, format *int) error {
	data, err := s.Bucket.Read(ctx, name)
	if err == nil && (json.Unmarshal(data, record) != nil || *format != recordFormat) {
		err = fmt.Errorf("%s in the bucket %w", name, errUnreadable)
	}
	return err
}

func (s *Sweeper) write(ctx context.Context, name string, record any) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return s.Bucket.Write(ctx, name, data)
}
