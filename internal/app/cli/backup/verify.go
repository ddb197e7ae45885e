package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"
)

// maxReported bounds the damaged files that an error names.
const maxReported = 20

// Verify checks the manifest and all files of a backup against their checksums. It needs no server.
func Verify(ctx context.Context, o Options) error {
	l, err := openLocation(ctx, o, false)
	if err != nil {
		return err
	}
	defer l.store.Close()
	m, err := l.chooseRepaired(ctx, o.Manifest)
	if err != nil {
		return err
	}
	if err := l.verify(ctx, o, m.files()); err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.Out, "%s is intact: %s\n", m.name, describe(len(m.Tables), m.files()))
	return err
}

// verify reads files and reports those that are damaged.
func (l *location) verify(ctx context.Context, o Options, files []file) error {
	_, total := totals(files)
	meter := o.startMeter("verify", total)
	defer meter.Stop()
	var group errgroup.Group
	group.SetLimit(o.Jobs)
	results := make([]error, len(files))
	for i, f := range files {
		group.Go(func() error {
			r, err := l.openChecked(ctx, f, meter)
			if err == nil {
				defer r.Close()
				_, err = io.Copy(io.Discard, r)
			}
			results[i] = err
			return ctx.Err()
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	var failures []error
	for _, err := range results {
		if err != nil {
			failures = append(failures, err)
		}
	}
	if more := len(failures) - maxReported; more > 0 {
		failures = append(failures[:maxReported], fmt.Errorf("%d more files cannot be used", more))
	}
	return errors.Join(failures...)
}

// List prints the backups of a location, the oldest first.
func List(ctx context.Context, o Options) error {
	l, err := openLocation(ctx, o, false)
	if err != nil {
		return err
	}
	defer l.store.Close()
	names := l.manifests()
	if len(names) == 0 {
		_, err := l.choose(ctx, "")
		return err
	}
	var failures []error
	for _, name := range names {
		m, err := l.choose(ctx, name)
		if err == nil {
			_, err = fmt.Fprintf(o.Out, "%s  %s  %s\n", name, m.Taken.Format(time.RFC3339), describe(len(m.Tables), m.files()))
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}
