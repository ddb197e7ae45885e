package reader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/csvsniff"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/internal/files/unpack"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// concurrentFiles is how many files are inspected at once. It hides the latency of a store.
const concurrentFiles = 8

type inspection struct {
	*Options
	whole       bool                    // profile all rows of a CSV file, and not only its first block
	mayBeLog    bool                    // a bad row anywhere may show that the files are logs, so all rows are checked
	previewing  bool                    // profile a sample, for Options.PreviewRows
	parallelism int                     // within one file
	firstCSV    func() *csvsniff.Result // the layout of the first file; nil if it is no CSV
	firstName   string
	division    *division      // may be nil
	members     map[string]int // how many files each archive gives, by its name
}

// fileInfo is what is known of one file before its columns are matched with the others.
type fileInfo struct {
	file    source.File
	layout  *Layout
	columns []*fileColumn
	parts   []source.Part // with Bounds by field
	notices []string
}

// fileColumn is a column as one file has it.
type fileColumn struct {
	name string
	from Source
	// A column of text has a profile. Others have a stored type.
	profile   *textcol.Profile
	stored    arrow.DataType
	required  bool            // the file declares it NOT NULL
	valueless bool            // the statistics say that all values are NULL
	isUint64  bool            // the stored decimals stand for that type
	anyJSON   bool            // it has the whole values of a JSON file, and none of them suggests a type
	maps      arrowtype.Shape // those within stored
	partition bool
	optional  bool // it is left out if the table lacks it
}

func (info *fileInfo) notice(format string, args ...any) {
	info.notices = append(info.notices, fmt.Sprintf(format, args...))
}

// Inspect decides how to read a set of files as one table. It reads the footer of a Parquet file and all of a JSON
// file. It reads all of a CSV file if types must be inferred, or if the first rows leave a column's number or date
// format ambiguous.
func Inspect(ctx context.Context, files []source.File, o Options) (*Dataset, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, sqlstate.New(sqlstate.UndefinedFile, "there is no file to read")
	}
	given := o
	o.extend()
	if o.delimiter == noDelimiter {
		o.setLineDefaults()
	}
	mayBeLog := o.mayReadByLines(files) && (o.Table != nil || hasLogName(files[0]))
	in := &inspection{Options: &o, whole: o.Table == nil && !o.Guess || o.ragged() || o.Patterns != textcol.Patterns{} || mayBeLog, parallelism: max(1, runtime.GOMAXPROCS(0)/len(files))}
	in.mayBeLog = mayBeLog
	in.firstName, in.firstCSV = files[0].Name(), sync.OnceValue(func() *csvsniff.Result { return in.sniffFirst(ctx, files[0]) })
	in.members, in.division = map[string]int{}, newDivision(o.Workers, files)
	for _, f := range files {
		if isMember(f) {
			in.members[Container(f).Name()]++
		}
	}
	if d := in.preview(ctx, files); d != nil {
		return d, nil
	}
	d, err := in.dataset(ctx, files)
	if err != nil {
		return in.inspectAsLog(ctx, files, given, err)
	}
	return d, nil
}

// dataset inspects the files by their first rows if that decides, and otherwise by all.
func (in *inspection) dataset(ctx context.Context, files []source.File) (*Dataset, error) {
	for {
		infos, err := in.inspectAll(ctx, files)
		if err != nil {
			return nil, err
		}
		if in.fallBackToValues(infos) {
			continue
		}
		noticeMixedRows(infos)
		if undecided, err := in.findMerged(ctx, infos); err != nil {
			return nil, err
		} else if undecided {
			in.whole = true
			continue
		}
		if err := in.unifyTypes(ctx, infos); err != nil {
			return nil, err
		}
		d, undecided, err := combine(infos, in.Options)
		if err != nil {
			return nil, err
		}
		if !undecided || in.whole {
			return d, in.surveyStoredDates(ctx, files, d)
		}
		in.whole = true
	}
}

func (in *inspection) inspectAll(ctx context.Context, files []source.File) ([]*fileInfo, error) {
	infos := make([]*fileInfo, len(files))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentFiles)
	for i, f := range files {
		infos[i] = &fileInfo{file: f}
		group.Go(func() error {
			err := in.inspect(ctx, infos[i])
			if _, placed := errors.AsType[*RowError](err); err != nil && !placed {
				err = inFile(f, infos[i].layout.explain(err))
			}
			if infos[i].layout.Shares > 1 {
				err = in.withMemberHint(err)
			}
			return err
		})
	}
	return infos, group.Wait()
}

func (in *inspection) newLayout(f source.File) *Layout {
	l := &Layout{Conventions: in.conventions, MaxExpansion: in.maxExpansion}
	l.Conventions.Syntax = in.Syntax
	l.Numerics = in.Table != nil && slices.ContainsFunc(in.Table.Fields(), func(f arrow.Field) bool { return coltype.HasNumeric(f.Type) })
	if in.Zone != "UTC" {
		l.Conventions.Zone = in.Zone
	}
	if m, ok := f.(*unpack.Member); ok {
		l.Member, l.Shares = &m.Entry, in.members[m.Archive.Name()]
	}
	return l
}

func (in *inspection) inspect(ctx context.Context, info *fileInfo) (err error) {
	defer recovered(&err)
	defer hold(info.file)()
	l := in.newLayout(info.file)
	info.layout = l
	if err := ctx.Err(); err != nil {
		return err
	}
	if _, ok := info.file.(Table); ok {
		l.Format = Parquet
		return inspectTyped(ctx, info)
	}
	if err := detectFormat(ctx, info.file, in.Options, l); err != nil {
		return err
	}
	if err := cmp.Or(in.refuseWorkbookOptions(l), in.refuseExtended(l.Format)); err != nil {
		return err
	}
	if l.Format == CSV || l.Format == JSON {
		l.Encoding, l.MaxRow = in.encoding, cmp.Or(in.maxRow, textrows.DefaultMaxRow)
	}
	switch l.Format {
	case CSV:
		err = in.inspectCSV(ctx, info)
	case JSON:
		err = in.inspectJSON(ctx, info)
	case XLSX:
		err = in.inspectWorkbook(ctx, info)
	default:
		l.Variants = l.Format == Parquet && !in.RawVariants && !in.declaresStoredVariant()
		err = inspectTyped(ctx, info)
	}
	if err == nil {
		err = in.verify(ctx, info.file, l)
	}
	if err != nil || len(info.columns) == 0 {
		return err
	}
	if l.Format != CSV && l.Format != XLSX {
		in.renameStored(info.columns)
	}
	return in.addPathColumns(info)
}

// samples reports whether only the first block of a CSV file is profiled. The empty rows of
// a single column are decided by its last value, so it is never guessed.
func (in *inspection) samples(l *Layout) bool {
	return !in.whole && (in.Table != nil || l.Shape.Width > 1)
}
