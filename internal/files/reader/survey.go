package reader

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/source"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
)

// pass is one reading of a text file before a statement runs.
type pass struct {
	file        source.File
	layout      *Layout
	schema      *arrow.Schema // nil unless values are converted
	strict      bool          // a malformed row is an error
	parallelism int
	division    *division // nil if this process reads the whole file
}

// survey is what a pass finds out about a block, a range or a file. run replaces its findings by those of a block.
// Its exported fields travel between nodes.
type survey interface {
	task
	kind() string
	// empty returns a survey with the same parameters and no findings.
	empty(p *pass) survey
	// add merges the findings about the following rows, whose line numbers are too low by shift.
	add(later survey, shift int64) error
}

// shifted returns a line that survey.add has got. 0 stands for none.
func shifted(line, shift int64) int64 {
	if line == 0 {
		return 0
	}
	return line + shift
}

// errEnough ends a pass early.
var errEnough = errors.New("enough rows")

// extent is what a pass has read.
type extent struct {
	Start, End textrows.Position // only of a span
	Rows       int64             // an estimate for the file after errEnough
	Encoding   string            // "" for ASCII
	firstBad   error
	// These are set for a file that workers have read.
	starts []textrows.Position
	parts  []source.Part
}

func (in *inspection) newPass(info *fileInfo) *pass {
	strict := !in.SkipBad && (in.Table == nil || in.mayBeLog)
	return &pass{file: info.file, layout: info.layout, strict: strict, parallelism: in.parallelism, division: in.division}
}

// record sets the parts and the encoding of a file.
func (info *fileInfo) record(read extent) {
	l := info.layout
	l.Detected, info.parts = cmp.Or(read.Encoding, textenc.UTF8), []source.Part{{Rows: read.Rows, Bytes: info.file.Size()}}
	if read.starts != nil {
		l.Ranges, info.parts = read.ranges(), read.parts
	}
	if notice := l.encodingNotice(read.Encoding); notice != "" {
		info.notice("%s", notice)
	}
}

// surveyFile returns the findings about a whole file, for a survey with the parameters of like.
func surveyFile[S survey](ctx context.Context, p *pass, like S) (S, extent, error) {
	found, read, err := p.surveyOnWorkers(ctx, like)
	if errors.Is(err, errIndivisible) {
		found, read, err = p.surveyHere(ctx, like, nil)
	}
	all, _ := found.(S)
	return all, read, err
}

// surveyHere reads a span in this process, or the whole file if that is nil.
func (p *pass) surveyHere(ctx context.Context, like survey, s *span) (survey, extent, error) {
	all := like.empty(p)
	read, err := scanBlocks(ctx, p, s, like, func(found survey, _ *textrows.Block) error { return all.add(found, 0) })
	return all, read, err
}

// eachBlock visits the blocks of the file in this process.
func (p *pass) eachBlock(ctx context.Context, visit func(*textrows.Block) error) (extent, error) {
	serial := *p
	serial.parallelism = 1 // Reading ahead is wasted on a visitor that ends early.
	return scanBlocks(ctx, &serial, nil, new(boundarySurvey), func(_ survey, b *textrows.Block) error { return visit(b) })
}

// scanBlocks surveys each block of a span, and passes the findings to merge in the order of the file.
func scanBlocks(ctx context.Context, p *pass, s *span, like survey, merge func(survey, *textrows.Block) error) (read extent, err error) {
	l, f := p.layout, p.file
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	scanner, stream, err := openScanner(ctx, f, l, s, len(l.Columns))
	if err != nil {
		return read, err
	}
	read.Start = scanner.Position()
	blocks := newPipeline(ctx, scanner, parallelismFor(f, p.parallelism), func() (survey, error) { return like.empty(p), nil })
	defer func() {
		cancel()
		blocks.close()
		read.End, read.Encoding = scanner.Position(), stream.Encoding()
		err = cmp.Or(err, stream.Close())
	}()
	for {
		found, block, err := blocks.next()
		if block == nil {
			return read, err
		}
		if len(block.Bad) > 0 && read.firstBad == nil {
			bad := slices.MinFunc(block.Bad, func(a, b textrows.BadRow) int { return cmp.Compare(a.Line, b.Line) })
			read.firstBad = l.at(f, bad.Line, "", l.withHint(bad.Err))
			if p.strict {
				return read, read.firstBad
			}
		}
		read.Rows += int64(len(block.Rows))
		if err := merge(found, block); errors.Is(err, errEnough) {
			read.Rows = estimateRows(f, l, block)
			return read, nil
		} else if err != nil {
			return read, err
		}
	}
}

// boundarySurvey finds nothing but the extent of the records.
type boundarySurvey struct{}

func (*boundarySurvey) kind() string            { return "boundaries" }
func (s *boundarySurvey) empty(*pass) survey    { return s }
func (*boundarySurvey) run(*textrows.Block)     {}
func (*boundarySurvey) add(survey, int64) error { return nil }

// estimateRows extrapolates from the first block of a file.
func estimateRows(f source.File, l *Layout, first *textrows.Block) int64 {
	const usualCompression = 4
	size, sampled := f.Size(), int64(1)
	if l.Compression != "" {
		size *= usualCompression
	}
	for _, row := range first.Rows {
		sampled += int64(len(first.Raw(row)) + 1)
	}
	return max(int64(len(first.Rows)), int64(float64(size)*float64(len(first.Rows))/float64(sampled)))
}
