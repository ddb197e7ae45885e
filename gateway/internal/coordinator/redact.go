package coordinator

import (
	"context"
	"errors"

	"skein/columnar"
	"skein/planner"
)

// execute starts the fragments and passes the root's rows on. If the role may not read the files of the query,
// the error does not quote them. That of the sink stays, because it concerns rows of the result.
func (r *run) execute(ctx context.Context, t *Template, j *Job, to Sink) error {
	var refused error
	if batch := to.Batch; batch != nil {
		to.Batch = func(b *columnar.Batch) error {
			refused = batch(b)
			return refused
		}
	}
	err := r.stream(ctx, t, j, to)
	if err == nil || errors.Is(err, refused) || !j.redacted && !planner.ReadsRedactedFiles(j.Root) {
		return err
	}
	return planner.WithoutFileContents(err)
}
