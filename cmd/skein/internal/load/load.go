// Package load is `skein load`: it reads local files with package reader and sends their
// rows to a server as bulk ingests.
package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"time"

	"skein/cmd/skein/internal/progress"
	"skein/internal/base/notice"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/files/reader"
)

// Options describe a load.
type Options struct {
	Paths []string // files, folders, globs, or - for standard input
	Stdin *os.File
	// Reading has the options of package reader, as names and values.
	Reading [][2]string
	// Snapshot is the version of a Delta table or the id, tag or branch of an Iceberg snapshot; nil for the current one.
	Snapshot *string

	Table      string // as SQL spells it; only a dry run may have none
	Mode       client.Mode
	OnConflict client.Conflict
	// PrimaryKey is the key of a table that is created. It is empty for no key. If it is
	// nil, a replaced table keeps its key.
	PrimaryKey []string
	// SortKey is the option sort_key of such a table, or "" for none. If it is nil, a replaced table keeps its sort key.
	SortKey *string

	// Workers is the number of connections that send writes of BatchRows rows. With 0, the
	// load is one atomic write.
	Workers, BatchRows int
	Retry              time.Duration
	Journal            string // file that makes the load resumable
	Rejects            string // file for bad rows; without it, a bad row fails the load
	DryRun, Quiet      bool

	Dial        func() (*client.Client, error)
	Out, Status io.Writer // for the result; for progress and notices
}

// loader is the state of one call of Run.
type loader struct {
	*Options
	inputs  *inputs
	target  target
	dataset *reader.Dataset
	journal *journal // nil for none
	rejects *rejects // nil for none
	bar     *progress.Bar

	shown notice.List
	held  *notice.List // notices that depend on a guess; nil if there is none
}

// guessThreshold is the input size above which types are inferred from the first rows, to save a pass.
const guessThreshold = 4 << 20

// Run loads the files and prints how many rows were stored.
func Run(ctx context.Context, o Options) (err error) {
	began := time.Now()
	l := &loader{Options: &o}
	if err := l.check(); err != nil {
		return err
	}
	switch format := o.tableFormat(); {
	case format != "" && len(o.Reading) > 0:
		err = fmt.Errorf("%s is a table, whose metadata says how to read it: remove --%s", o.Paths[0], strings.ReplaceAll(o.Reading[0][0], "_", "-"))
	case format != "":
		l.inputs, err = tableInputs(ctx, format, o.Paths[0], o.Snapshot)
	case o.Snapshot != nil:
		err = errors.New("--snapshot needs a Delta or Iceberg table as the only path")
	default:
		l.inputs, err = findInputs(ctx, o.Paths, o.Stdin)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.inputs.close()) }()
	reading, err := l.readerOptions()
	if err == nil && l.inputs.snapshot == nil {
		err = l.inputs.unpack(ctx, reading)
	}
	if err != nil {
		return err
	}
	status := o.Status
	if o.Quiet {
		status = struct{ io.Writer }{status} // no terminal, so the bar shows only notes
	}
	l.bar = progress.Start(status, render.EscapeName(l.inputs.title()), l.inputs.progress)
	for _, text := range l.inputs.notices {
		l.notice(text)
	}
	report, err := l.run(ctx, reading, began)
	l.bar.Stop()
	if _, bad := errors.AsType[*reader.RowError](err); bad && o.Rejects == "" && !o.DryRun {
		stop := ""
		if !strings.HasSuffix(err.Error(), ".") {
			stop = "."
		}
		err = fmt.Errorf("%w%s Nothing was stored. --rejects FILE loads the good rows and keeps the bad ones in FILE", err, stop)
	}
	_, writeErr := io.WriteString(o.Out, report)
	return cmp.Or(err, writeErr)
}

func (l *loader) check() error {
	switch {
	case l.Table == "" && !l.DryRun:
		return errors.New("name the table to load into with --table")
	case l.Workers < 0 || l.BatchRows < 1:
		return errors.New("--workers must not be negative, and --batch-rows must be positive")
	case l.Journal != "" && l.Mode != client.Append && l.Mode != client.CreateAppend:
		return fmt.Errorf("a load with a journal appends: --mode %s is not possible", l.Mode)
	case l.Table == "":
		return nil
	}
	var err error
	l.target.Table, err = client.ParseTable(l.Table)
	return err
}

func (l *loader) readerOptions() (reader.Options, error) {
	// Separately committed writes would be stored before the checksum at the end of a file reveals corruption.
	o := reader.Options{Syntax: reader.Flags, SkipBad: l.Rejects != "", Alone: l.inputs.plain, Verify: l.Workers > 0}
	for _, s := range l.Reading {
		if err := o.Set(s[0], s[1]); err != nil {
			return o, err
		}
	}
	return o, nil
}

// run returns the text for standard output.
func (l *loader) run(ctx context.Context, reading reader.Options, began time.Time) (_ string, err error) {
	var c *client.Client
	if l.Table != "" {
		if c, err = l.Dial(); err != nil {
			return "", err
		}
		defer func() { err = errors.Join(err, c.Close()) }()
		if err := l.lookUp(ctx, c, &reading); err != nil {
			return "", err
		}
	}
	if l.Journal != "" && !l.DryRun {
		if err := l.openJournal(ctx); err != nil {
			return "", err
		}
		defer func() { err = errors.Join(err, l.journal.end(err == nil)) }()
	}
	// One atomic write can be abandoned, so it need not wait for a pass that infers the types.
	reading.Guess = l.inputs.bytes > guessThreshold && !l.target.appends && l.Workers == 0 && l.Journal == "" && l.Rejects == "" && !l.DryRun
	if reading.Guess {
		l.held = new(notice.List)
		report, err := l.attempt(ctx, c, reading, began)
		held := l.held.All()
		l.held, reading.Guess = nil, false
		if !errors.Is(err, reader.ErrWrongGuess) {
			for _, text := range held {
				l.notice(text)
			}
			return report, err
		}
	}
	return l.attempt(ctx, c, reading, began)
}

func (l *loader) attempt(ctx context.Context, c *client.Client, reading reader.Options, began time.Time) (_ string, err error) {
	if err := l.inspect(ctx, reading); err != nil {
		return "", err
	}
	if err := l.decideKey(ctx, c); err != nil {
		return "", err
	}
	if err := l.decideSortKey(ctx, c); err != nil {
		return "", err
	}
	if l.Rejects != "" {
		l.rejects, err = createRejects(l.Rejects, l.inputs, l.Journal)
		if err != nil {
			return "", err
		}
		defer func() { err = errors.Join(err, l.rejects.close()) }()
	}
	if l.DryRun {
		return l.dryRun(ctx)
	}
	rows, err := l.store(ctx, c)
	if err != nil {
		return "", err
	}
	took := time.Since(began).Seconds()
	return fmt.Sprintf("%d rows into %s in %.2f s (%.0f rows/s)%s\n", rows, l.Table, took, float64(rows)/took, l.rejects.summary()), nil
}

// inspect decides how the files are read. A resumed load reads them as its first run did,
// because the journal counts rows.
func (l *loader) inspect(ctx context.Context, reading reader.Options) (err error) {
	if l.journal != nil && l.journal.plan != nil {
		l.dataset = l.journal.plan.dataset()
		return nil
	}
	l.dataset, err = reader.Inspect(ctx, l.inputs.files, reading)
	if err != nil {
		return err
	}
	if err := reader.RefuseStrays(l.inputs.files, l.dataset); err != nil {
		return err
	}
	for _, text := range l.dataset.Notices {
		l.notice(text)
	}
	if l.journal != nil {
		return l.journal.begin(planOf(l.dataset))
	}
	return nil
}

// notice prints a text once. It is safe for concurrent use.
func (l *loader) notice(text string) {
	if l.held != nil {
		l.held.Add(text)
		return
	}
	for _, text := range l.shown.Add(text) {
		l.bar.Note("skein: notice: " + text)
	}
}

// open starts a pass over the rows of all files.
func (l *loader) open(ctx context.Context) (*Records, error) {
	o := reader.ReadOptions{Parallelism: runtime.GOMAXPROCS(0), Notice: l.notice}
	l.inputs.read.Store(0)
	if l.rejects != nil {
		if err := l.rejects.restart(); err != nil {
			return nil, err
		}
		o.Reject = l.rejects.add
	}
	rows := NewRecords(ctx, l.inputs.files, l.dataset, o)
	if l.rejects != nil {
		rows.atEnd = l.rejects.sync // before the server commits
	}
	return rows, nil
}

// count reads all rows without storing them.
func (l *loader) count(ctx context.Context) (n int64, _ error) {
	rows, err := l.open(ctx)
	if err != nil {
		return 0, err
	}
	defer rows.Release()
	for rows.Next() {
		n += rows.RecordBatch().NumRows()
	}
	return n, rows.Err()
}
