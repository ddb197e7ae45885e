package reader

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"

	"golang.org/x/sync/errgroup"

	"skein/internal/files/source"
	"skein/internal/files/unpack"
	"skein/sqlstate"
)

var (
	// notesName matches the names of documentation files, which certainly hold no rows.
	notesName = regexp.MustCompile(`(?i)^((read_?me|licen[cs]e|copying)([-_.][^.]*)?\.(txt|text|html?|pdf)|(read_?me|licen[cs]e|copying)([-_][^.]*)?|.*\.(md|markdown|rst|adoc|cff))$`)
	// likelyNotesName matches the names of files that are probably documentation, but may hold rows.
	likelyNotesName = regexp.MustCompile(`(?i)^(notes?|notice|about|info|description|changelog|changes|authors|citation|sources?|todo|terms)(\.te?xt)?$`)
	lfsPointer      = regexp.MustCompile(`^version https://(git-lfs|hawser)\.github\.com/spec/`)
)

// skipNotes returns the files that may hold rows, and notices about the skipped documentation files. named means that
// the user named one file, which is then always read. A Git LFS pointer is an error, because its rows would be missing.
func skipNotes(ctx context.Context, files []source.File, named bool, syntax Syntax) (kept []source.File, notices []string, _ error) {
	const maxPointer = 1024 // by the specification of Git LFS
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentFiles)
	skipped := 0
	for _, f := range files {
		if !named && notesName.MatchString(path.Base(f.Name())) {
			if skipped++; skipped <= maxNotices {
				notices = append(notices, f.Name()+": the name is that of notes, so the file is skipped; "+howToRead(f, syntax))
			}
			continue
		}
		if kept = append(kept, f); f.Size() > 50 && f.Size() <= maxPointer {
			group.Go(func() error { return refusePointer(ctx, f) })
		}
	}
	if skipped > maxNotices {
		notices = append(notices, fmt.Sprintf("%d files of notes are skipped in all", skipped))
	}
	if len(kept) == 0 && skipped > 0 {
		hint := "Name such a file alone to read it."
		if isMember(files[0]) {
			hint = howToRead(files[0], syntax) + "."
		}
		return nil, nil, sqlstate.New(sqlstate.UndefinedFile, "there are no data files, only notes such as %s", files[0].Name()).WithHint("%s", hint)
	}
	return kept, notices, group.Wait()
}

// howToRead returns a hint on how to read a file that was skipped as documentation.
func howToRead(f source.File, syntax Syntax) string {
	if m, ok := f.(*unpack.Member); ok {
		return syntax.Option("member", m.Entry.Name) + " reads it"
	}
	return "name it alone to read it"
}

func refusePointer(ctx context.Context, f source.File) error {
	r, err := f.OpenRange(ctx, 0, f.Size())
	if err != nil {
		return inFile(f, err)
	}
	text, err := readHead(r, f.Size())
	if err != nil {
		return inFile(f, err)
	}
	if lfsPointer.Match(bytes.TrimPrefix(text, []byte("\ufeff"))) {
		return inFile(f, sqlstate.New(sqlstate.BadCopyFormat, "the file is a Git LFS pointer, and not the data").WithHint("Run `git lfs pull` in its repository."))
	}
	return nil
}

// RefuseStrays fails if a file of a dataset may be documentation: it is of a different kind than the main file, and
// shares no column with the files of the main kind.
func RefuseStrays(files []source.File, d *Dataset) error {
	if len(d.Layouts) < 2 {
		return nil
	}
	fields := func(i int) (columns []int) {
		for c, from := range d.Layouts[i].Columns {
			if from.Field >= 0 {
				columns = append(columns, c)
			}
		}
		return columns
	}
	// rank is the confidence that a file has rows.
	rank := func(i int) int {
		switch l, name := d.Layouts[i], files[i].Name(); {
		case len(fields(i)) == 0:
			return 0
		case l.Format.typed():
			return 5
		case extensions[extension(name)] == l.Format:
			return 4
		case likelyNotesName.MatchString(path.Base(name)):
			return 1
		case l.Shape.Width == 1:
			return 2
		}
		return 3
	}
	ranks, main := make([]int, len(files)), 0
	for i := range files {
		ranks[i] = rank(i)
		if ranks[i] > ranks[main] || ranks[i] == ranks[main] && files[i].Size() > files[main].Size() {
			main = i
		}
	}
	alike := func(i int) bool { return ranks[i] == ranks[main] && d.Layouts[i].Format == d.Layouts[main].Format }
	known := make([]bool, d.Schema.NumFields())
	for i := range files {
		for _, c := range fields(i) {
			known[c] = known[c] || alike(i)
		}
	}
	for i, f := range files {
		l := d.Layouts[i]
		empty := ranks[i] == 0 && !slices.ContainsFunc(d.Parts[i], func(p source.Part) bool { return p.Rows > 0 })
		// Prose fits any table of one column, so there only a header counts.
		prose := ranks[i] == 1 && l.Shape.Width == 1 && !l.Shape.Header
		if !alike(i) && !empty && (prose || !slices.ContainsFunc(fields(i), func(c int) bool { return known[c] })) {
			glob := "*" + path.Ext(files[main].Name())
			if l.Member != nil {
				glob = l.Conventions.Syntax.Option("member", glob)
			}
			return inFile(f, sqlstate.New(sqlstate.BadCopyFormat, "the file may be notes and not rows: it has none of the columns of %s", files[main].Name()).
				WithHint("Select the data files with a glob, such as %s.", glob))
		}
	}
	return nil
}
