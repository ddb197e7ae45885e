package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/cmd/skein/internal/progress"
	"skein/sqlstate"
)

// printSpans prints the spans of an archive and the gaps between them.
func printSpans(w io.Writer, s *archive.Survey) error {
	var text strings.Builder
	var reached int64
	for _, span := range s.Spans {
		if reached != 0 && span.From > reached+1 {
			fmt.Fprintf(&text, "gap   %s\n", archive.Span{From: reached + 1, To: span.From - 1})
		}
		fmt.Fprintf(&text, "span  %s\n", span)
		reached = max(reached, span.To)
	}
	if s.Cold != nil {
		text.WriteString("some records or bases are in cold storage, so the archive may cover more\n")
	}
	if s.Uncovered {
		text.WriteString("the last records of the archive cover no moment, because no base backup and intact records lead up to them\n")
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// readBase reads the manifest of a base backup without decrypting it.
func (l *location) readBase(ctx context.Context, b archive.Base) (*manifest, error) {
	m, err := l.readManifest(ctx, b.Manifest)
	if err == nil && m.base() != b {
		err = unusableManifest(l.root+b.Manifest, errors.New("it is not the base backup that the archive names"))
	}
	return m, err
}

// verifyArchive checks all bases, records and files of the archive, if there is one, and prints the spans that can
// be restored. It skips the files that are known to be good.
func (l *location) verifyArchive(ctx context.Context, o Options, good intactFiles) error {
	meter := o.startMeter("verify", 0)
	var locked int
	report, err := l.archive().Verify(ctx, archive.Checks{
		Jobs: o.Jobs,
		Base: func(ctx context.Context, b archive.Base) error {
			m, err := l.readBase(ctx, b)
			if err != nil {
				return err
			}
			if err := l.decrypt(m); errors.Is(err, backupstore.ErrNoKey) {
				locked++
			} else if err != nil {
				return err
			}
			damaged, err := good.verify(ctx, l, o.Jobs, m, meter)
			cold := damaged.takeCold()
			return cmp.Or(err, damaged.err(), cold)
		},
		File: func(ctx context.Context, f file) error { return l.store.Check(ctx, f, &meter.Progress) },
	})
	if meter.Stop(); err != nil || report.Next == 1 && len(report.Damage) == 0 {
		return err
	}
	if err := errors.Join(printSpans(o.Out, report.Survey), joinFirst(report.Damage, "files")); err != nil {
		return err
	}
	if len(report.Spans) == 0 {
		return sqlstate.New(sqlstate.ObjectNotInState, "the archive in %s covers no moment, because its records have no base backup", l.root).
			WithHint("Let skein backup --follow finish one. If the location is a copy, check that it has the folder archive/bases.")
	}
	line := fmt.Sprintf("the archive is intact: %s, %s, %s, %s in %s", count(len(report.Spans), "span"), count(len(report.Bases), "base backup"),
		count(int(report.Records), "record"), progress.Size(float64(report.Bytes)), count(int(report.Files), "file"))
	if report.Unread > 0 {
		line += fmt.Sprintf("; %s in cold storage could not be checked", count(int(report.Unread), "part"))
	}
	if _, err := fmt.Fprintln(o.Out, line); err != nil || !o.Keys.CanDecrypt() || locked == 0 && report.Locked == 0 {
		return err
	}
	return sqlstate.New(sqlstate.InvalidParameter, "the private keys do not decrypt %s and %s of the archive", count(locked, "base backup"), count(int(report.Locked), "record")).
		WithHint("If the recipients have changed, give --identity a key of the earlier ones too.")
}

// intactFiles are the files of the backup that was checked last. Neighbours share most of their files.
type intactFiles map[file]bool

func (good intactFiles) reset(files []file, damaged damage) {
	clear(good)
	for _, f := range files {
		good[f] = damaged[f.Path] == nil
	}
}

// verify checks the other files of a backup, and remembers its files instead.
func (good intactFiles) verify(ctx context.Context, l *location, jobs int, m *manifest, meter *meter) (damage, error) {
	listed := m.files()
	damaged, err := l.verify(ctx, jobs, m, slices.DeleteFunc(m.files(), func(f file) bool { return good[f] }), meter)
	if err == nil {
		good.reset(listed, damaged)
	}
	return damaged, err
}
