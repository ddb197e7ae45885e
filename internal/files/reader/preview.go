package reader

import (
	"context"
	"errors"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
)

const (
	// minPreviewBytes is the size from which a sample saves a noticeable wait.
	minPreviewBytes = 16 << 20
	// After the head, a sample has previewSpans spans at equal distances. The last one ends the file.
	previewSpans     = 8
	previewSpanBytes = 32 << 10
)

// errNoSample says that only all rows can decide how to read a file.
var errNoSample = errors.New("the file cannot be sampled")

// preview inspects one large CSV file by a sample, if Options.PreviewRows allows that. It returns nil if the sample leaves
// any doubt or has an error. The inspection of all rows then decides, and reports the error with its line.
func (in *inspection) preview(ctx context.Context, files []source.File) *Dataset {
	needsAllRows := in.Table != nil || in.ragged() || in.SampleRows == math.MaxInt || in.Patterns != textcol.Patterns{}
	if in.PreviewRows == 0 || needsAllRows || len(files) > 1 || isMember(files[0]) || files[0].Size() < minPreviewBytes || hasLogName(files[0]) {
		return nil
	}
	l := in.newLayout(files[0])
	if err := detectFormat(ctx, files[0], in.Options, l); err != nil || l.Format != CSV || l.Compression != "" {
		return nil
	}
	sampling := *in
	sampling.whole, sampling.previewing = false, true
	infos, err := sampling.inspectAll(ctx, files)
	if err != nil {
		return nil
	}
	if undecided, err := sampling.findMerged(ctx, infos); undecided || err != nil {
		return nil
	}
	d, undecided, err := combine(infos, in.Options)
	if undecided || err != nil {
		return nil
	}
	var mayGroup, hasDecimalPoint bool
	for i, c := range infos[0].columns {
		if id := d.Schema.Field(i).Type.ID(); c.profile != nil && (arrow.IsFloating(id) || arrow.IsDecimal(id)) {
			doubtful, decimal := c.profile.Points()
			mayGroup, hasDecimalPoint = mayGroup || doubtful, hasDecimalPoint || decimal
		}
		fellToText := !in.allText && !c.partition && c.profile != nil && d.Schema.Field(i).Type.ID() == arrow.STRING
		if fellToText && c.profile.MayGetType() {
			return nil
		}
	}
	if mayGroup && !hasDecimalPoint { // A later 1.200,5 would make 1.200 twelve hundred.
		return nil
	}
	d.Sampled = true
	return d
}

// profileSample profiles the blocks that hold the first Options.PreviewRows rows, and spans from the rest of the file.
// A scan converts whole blocks, so all rows of those blocks must fit the types.
func (in *inspection) profileSample(ctx context.Context, info *fileInfo) ([]textcol.Profile, error) {
	if info.layout.Shape.Width < 2 { // The last value of a single column decides about its empty rows.
		return nil, errNoSample
	}
	p, rows := in.newPass(info), 0
	p.parallelism = 1
	like := new(csvSurvey)
	all := like.empty(p).(*csvSurvey)
	head, err := scanBlocks(ctx, p, nil, like, func(found survey, b *textrows.Block) error {
		if err := all.add(found, 0); err != nil {
			return err
		}
		if rows += len(b.Rows); rows >= in.PreviewRows {
			return errEnough
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if !textenc.Resumable(head.Encoding) {
		return nil, errNoSample
	}
	for i := range int64(previewSpans) {
		from := (info.file.Size()*(i+1)/previewSpans - previewSpanBytes) &^ 1 // UTF-16 needs even offsets.
		s := span{From: textrows.Position{Offset: from, Line: 1}, Stop: from + previewSpanBytes, Encoding: head.Encoding, RunUp: previewSpanBytes / 4}
		found, _, err := p.surveyHere(ctx, like, &s)
		if err != nil {
			return nil, err
		}
		for field, profile := range found.(*csvSurvey).Profiles {
			profile.ForgetLines()
			all.Profiles[field].Merge(&profile, "")
		}
	}
	info.record(head)
	return all.Profiles, nil
}
