package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/sqlstate"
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
	m, err := l.choose(ctx, o.Manifest)
	if err != nil {
		return err
	}
	damaged, err := l.verifyShown(ctx, o, m, m.files())
	if err = errors.Join(err, damaged.err()); err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.Out, "%s is intact: %s\n", m.name, describe(m.Tables))
	return err
}

// damage maps the path of each unusable file to the reason.
type damage map[string]error

func (d damage) err() error {
	var failures []error
	for _, path := range slices.Sorted(maps.Keys(d)) {
		failures = append(failures, d[path])
	}
	return joinFirst(failures, "files")
}

func joinFirst(failures []error, what string) error {
	if more := len(failures) - maxReported; more > 0 {
		failures = append(failures[:maxReported], fmt.Errorf("%d more %s cannot be used", more, what))
	}
	return errors.Join(failures...)
}

// verifyShown is verify with a progress bar of its own.
func (l *location) verifyShown(ctx context.Context, o Options, m *manifest, files []file) (damage, error) {
	_, total := totals(files)
	meter := o.startMeter("verify", total)
	defer meter.Stop()
	return l.verify(ctx, o.Jobs, m, files, meter)
}

// verify reads files of a backup. In m, it replaces each corrupt file by another backup's intact copy of the same rows.
// It returns the corrupt files that have no such copy.
func (l *location) verify(ctx context.Context, jobs int, m *manifest, files []file, meter *meter) (damage, error) {
	var mu sync.Mutex
	damaged, lacking := damage{}, map[string]file{}
	err := each(ctx, jobs, files, func(ctx context.Context, f file) error {
		if err := l.check(ctx, f, meter); err != nil {
			mu.Lock()
			defer mu.Unlock()
			damaged[f.Path], lacking[f.key()] = err, f
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	copies, tried := map[string]file{}, map[string]bool{}
	for _, name := range slices.Backward(l.manifests) {
		if len(lacking) == 0 {
			break
		}
		other, err := l.readManifest(ctx, name)
		if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, f := range other.files() {
			lost, ok := lacking[f.key()]
			if !ok || f.Path == lost.Path || tried[f.Path] {
				continue
			}
			if tried[f.Path] = true; l.check(ctx, f, meter) == nil {
				meter.Note(fmt.Sprintf("note: %s stands in for a file of %s: %s", f.Path, m.name, brief(damaged[lost.Path])))
				copies[lost.Path] = f
				delete(lacking, f.key())
				delete(damaged, lost.Path)
			}
		}
	}
	for _, t := range m.Tables {
		for i, f := range t.Files {
			if other, ok := copies[f.Path]; ok {
				t.Files[i] = other
			}
		}
	}
	return damaged, context.Cause(ctx)
}

// List prints the backups of a location, the oldest first.
func List(ctx context.Context, o Options) error {
	l, err := openLocation(ctx, o, false)
	if err != nil {
		return err
	}
	defer l.store.Close()
	if len(l.manifests) == 0 {
		_, err := l.choose(ctx, "")
		return err
	}
	var failures []error
	for _, name := range l.manifests {
		m, err := l.readManifest(ctx, name)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		} else if err != nil {
			failures = append(failures, err)
			continue
		}
		line := fmt.Sprintf("%s  %s  %s", name, m.Taken.Format(time.RFC3339), describe(m.Tables))
		if len(m.Excluded) > 0 {
			line += fmt.Sprintf("; %d excluded", len(m.Excluded))
		}
		if _, err := fmt.Fprintln(o.Out, line); err != nil {
			return err
		}
	}
	return joinFirst(failures, "manifests")
}
