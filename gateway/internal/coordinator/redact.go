package coordinator

import (
	"context"
	"errors"

	"skein/columnar"
	"skein/planner"
)

// execute starts the fragments and sends the root's rows to the sink. If the role may not read the files of the query,
// the error is redacted. An error of the sink is not, because it concerns only rows of the result.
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
