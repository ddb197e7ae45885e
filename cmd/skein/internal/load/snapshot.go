package load

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/abspath"
	"skein/internal/files/lake"
	"skein/internal/files/lakescan"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// snapshot is a Delta or Iceberg table as one reader.Table with one part.
type snapshot struct {
	path, label string
	store       *store.Store
	content     *lake.Snapshot
	plan        *lakescan.Plan
	bytes       int64
	read        *atomic.Int64
}

// tableInputs returns a snapshot of a table as the only input. at is nil for the current one.
func tableInputs(ctx context.Context, format, path string, at *string) (*inputs, error) {
	open := openers[format]
	if open == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s is a table of the format %s, which is not supported", path, format)
	}
	absolute, err := abspath.Of(path)
	if err != nil {
		return nil, err
	}
	in := &inputs{plain: true}
	s := &snapshot{path: path, read: &in.read}
	s.store, err = store.New(store.Config{Roots: []string{"/"}})
	if err != nil {
		return nil, err
	}
	request := lake.Request{Path: absolute}
	if at != nil {
		if id, err := strconv.ParseInt(*at, 0, 64); err == nil {
			request.At = &id
		} else {
			request.Ref = *at
			if *at == "" {
				return nil, sqlstate.New(sqlstate.InvalidParameter, "--snapshot is empty")
			}
		}
	}
	table, err := open(ctx, s.store, request)
	if err != nil {
		return nil, err
	}
	content, err := table.Load(ctx)
	if err != nil {
		return nil, err
	}
	s.plan, err = lakescan.NewPlan(ctx, s.store, content, false)
	if err != nil {
		return nil, err
	}
	for _, f := range s.plan.Files {
		s.bytes += f.Size
	}
	s.content, s.label = content, format+" table, "+content.Label
	in.snapshot, in.files, in.bytes, in.notices = s, []source.File{s}, s.bytes, content.Notices
	return in, nil
}

// describePlan writes what identifies the rows of a snapshot and their order. Journals of earlier releases store its
// digest, so a change to a plan's encoding must still reproduce the old form, as releasedDigest does.
func describePlan(w io.Writer, plan *lakescan.Plan) {
	fmt.Fprintf(w, "%s", plan.Header)
	for _, f := range plan.Files {
		fmt.Fprintf(w, "%q %d %s\n", f.URL, f.Size, f.Layout)
	}
}

func planDigest(plan *lakescan.Plan) string {
	h := sha256.New()
	describePlan(h, plan)
	return hex.EncodeToString(h.Sum(nil))
}

// releasedDigest returns the planDigest that release 0.3 had for the snapshot, or "" if it could not read it.
func (s *snapshot) releasedDigest(ctx context.Context) (string, error) {
	plan, err := lakescan.PlanOfRelease03(ctx, s.store, s.content)
	if plan == nil || err != nil {
		return "", err
	}
	return planDigest(plan), nil
}

func (s *snapshot) Name() string          { return s.path }
func (s *snapshot) Size() int64           { return s.bytes }
func (s *snapshot) Schema() *arrow.Schema { return s.plan.Schema }

func (s *snapshot) OpenRange(context.Context, int64, int64) (io.ReadCloser, error) {
	return nil, sqlstate.New(sqlstate.InternalError, "the table %s has no bytes of its own", s.path)
}

func (s *snapshot) RowGroups() []source.Part {
	return []source.Part{{Bytes: s.bytes, Bounds: make([]source.Bounds, s.plan.Schema.NumFields())}}
}

func (s *snapshot) Read(ctx context.Context, _, columns []int, parallelism int) (source.Batches, error) {
	return s.plan.Read(ctx, s.store, columns, parallelism, func(f planner.File) { s.read.Add(f.Size) })
}
