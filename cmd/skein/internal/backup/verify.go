package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
)

// maxReported bounds the damaged files that an error names.
const maxReported = 20

// Verify checks the manifest and all files of a backup against their checksums, and the archive unless a backup is named.
// It needs no server and no key. With a private key, it also checks that the key decrypts the backup.
func Verify(ctx context.Context, o Options) error {
	l, err := openLocation(ctx, o, false)
	if err != nil {
		return err
	}
	defer l.store.Close()
	good := intactFiles{}
	if err = l.verifyBackup(ctx, o, good); o.Manifest != "" || ctx.Err() != nil || errors.Is(err, backupstore.ErrNoKey) {
		return err
	}
	return errors.Join(err, l.verifyArchive(ctx, o, good))
}

func (l *location) verifyBackup(ctx context.Context, o Options, good intactFiles) error {
	m, err := l.chooseHeader(ctx, o.Manifest)
	if err == nil && o.Keys.CanDecrypt() {
		err = l.decrypt(m)
	}
	if err != nil {
		return err
	}
	damaged, err := l.verifyShown(ctx, o, m, m.files())
	if err = errors.Join(err, damaged.err()); err != nil {
		return err
	}
	good.reset(m.files(), nil)
	line := m.name + " is intact: " + describe(m.Tables)
	if m.encrypted != nil && m.Catalog == nil {
		line += "; encrypted, and --identity would test a key"
	} else if m.encrypted != nil {
		line += "; encrypted, and the key decrypts it"
	}
	_, err = fmt.Fprintln(o.Out, line)
	return err
}

// damage maps the ID of each unusable file to the reason.
type damage map[string]error

func (d damage) err() error {
	var failures []error
	for _, path := range slices.Sorted(maps.Keys(d)) {
		failures = append(failures, d[path])
	}
	return joinFirst(failures, "files")
}

// takeCold removes the files that are only in cold storage, and returns the error of one of them.
func (d damage) takeCold() (cold error) {
	for path, err := range d {
		if backupstore.IsCold(err) {
			cold = err
			delete(d, path)
		}
	}
	return cold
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
	irreplaceable := m.pathsWithDeletions()
	err := each(ctx, jobs, files, func(ctx context.Context, f file) error {
		if err := l.store.Check(ctx, f, &meter.Progress); err != nil {
			mu.Lock()
			defer mu.Unlock()
			damaged[f.ID()] = err
			if !irreplaceable[f.Path] {
				lacking[keyOf(f)] = f
			}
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
		if isUnreadable(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		// Only decrypting shows that the other header has not been rewritten.
		if other.recipients() != m.recipients() || m.encrypted != nil && m.Catalog != nil && l.decrypt(other) != nil {
			continue
		}
		for _, f := range other.files() {
			lost, ok := lacking[keyOf(f)]
			if !ok || f.Path == lost.Path || tried[f.Path] {
				continue
			}
			tried[f.Path] = true
			if l.store.Check(ctx, f, &meter.Progress) == nil {
				meter.Note(fmt.Sprintf("note: %s stands in for a file of %s: %s", f.Path, m.name, brief(damaged[lost.Path])))
				copies[lost.Path] = f
				delete(lacking, keyOf(f))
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

// List prints the backups of a location, the oldest first, and the spans of its archive.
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
		} else if wasPruned(err) {
			continue
		} else if backupstore.IsCold(err) {
			if _, err := fmt.Fprintln(o.Out, name+"  in cold storage"); err != nil {
				return err
			}
			continue
		} else if err != nil {
			failures = append(failures, err)
			continue
		}
		line := fmt.Sprintf("%s  %s  %s", name, m.Taken.Format(time.RFC3339), describe(m.Tables))
		if m.Chain != nil {
			line += "; base as of " + archive.FormatMoment(m.Chain.Moment)
		}
		if m.excludedCount() > 0 {
			line += fmt.Sprintf("; %d excluded", m.excludedCount())
		}
		if m.encrypted != nil {
			line += fmt.Sprintf("; encrypted to key set %.8s", m.recipients())
		}
		if _, err := fmt.Fprintln(o.Out, line); err != nil {
			return err
		}
	}
	survey, err := l.archive().Survey(ctx)
	if err == nil {
		err = errors.Join(printSpans(o.Out, survey), joinFirst(survey.Damage, "files"))
	}
	return errors.Join(joinFirst(failures, "manifests"), err)
}
