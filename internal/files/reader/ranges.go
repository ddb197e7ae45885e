package reader

import (
	"context"
	"errors"
	"io"

	"skein/internal/files/source"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// Ranges divide a text file at verified boundaries of records. They are its parts from 1 on, and part 0 is the whole file.
type Ranges struct {
	Encoding string
	Starts   []textrows.Position
}

// Divided reports whether the parts of the file in its Dataset are several Ranges.
func (l *Layout) Divided() bool { return l.Ranges != nil && len(l.Ranges.Starts) > 1 }

// span selects the records of a text file that start from one offset on and before another.
type span struct {
	From     textrows.Position
	Stop     int64
	Encoding string // of the text before From
	// RunUp is positive if From may lie within a record. The scan then starts so many bytes earlier and discards those rows.
	// It usually falls into step with the records there. From.Line is the line of the first record that it keeps.
	RunUp int64 `json:",omitempty"`
}

// span returns the ranges Starts[first:end] of a file.
func (r *Ranges) span(f source.File, first, end int) *span {
	s := &span{From: r.Starts[first], Stop: f.Size(), Encoding: r.Encoding}
	if end < len(r.Starts) {
		s.Stop = r.Starts[end].Offset
	}
	return s
}

// spanOf returns the span of consecutive parts, or nil for the whole file.
func (l *Layout) spanOf(f source.File, parts []int) (*span, error) {
	if len(parts) == 0 || parts[0] == 0 {
		return nil, nil
	}
	for i, part := range parts {
		if l.Ranges == nil || part < 1 || part > len(l.Ranges.Starts) || part != parts[0]+i {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "the parts %v are not consecutive ranges of the file", parts)
		}
	}
	return l.Ranges.span(f, parts[0]-1, parts[len(parts)-1]), nil
}

// checkEnd fails unless the scan of a span of Ranges has ended where the next range starts.
func (s *span) checkEnd(f source.File, end textrows.Position) error {
	if s.Stop == f.Size() || end.Offset == s.Stop {
		return nil
	}
	return sqlstate.New(sqlstate.IOError, "%s changed while it was read: no record starts at byte %d", f.Name(), s.Stop).
		WithHint("Wait until the file is complete and the same on all nodes, and try again.")
}

// openScanner starts to scan a span, or the whole file if that is nil. The caller closes the stream.
func openScanner(ctx context.Context, f source.File, l *Layout, s *span, columns int) (textrows.RangeScanner, *textStream, error) {
	if s == nil {
		stream, err := openTextStream(ctx, f, l)
		if err != nil {
			return nil, nil, err
		}
		return l.scanner(stream, l.Shape, columns), stream, nil
	}
	from, shape := textrows.Position{Offset: max(s.From.Offset-s.RunUp, 0), Line: s.From.Line}, l.Shape
	raw := &rangeReader{ctx: ctx, file: f, offset: from.Offset, stop: s.Stop}
	stream := &textStream{Closer: raw}
	var err error
	if from.Offset == 0 {
		stream.Reader, err = textenc.NewReader(raw, l.Encoding)
	} else {
		shape.SkipLines, shape.Header = 0, false
		stream.Reader, err = textenc.Resume(raw, s.Encoding, l.Encoding == "" && l.Ranges == nil)
	}
	if err != nil {
		return nil, nil, errors.Join(err, raw.Close())
	}
	from.Offset += stream.Mark()
	scanner := l.scanner(stream, shape, columns)
	if s.RunUp > 0 {
		scanner.Bound(from, s.From.Offset, stream.Measure)
		for block, more := new(textrows.Block), true; more; {
			if more, err = scanner.Next(block); err != nil {
				return nil, nil, errors.Join(err, raw.Close())
			}
		}
		from.Offset = scanner.Position().Offset
	}
	scanner.Bound(from, s.Stop, stream.Measure)
	return scanner, stream, nil
}

// readAhead covers what the decoder and the scanner usually read beyond a span.
const readAhead = 80 << 10

// rangeReader reads from an offset to the end of a file. It requests little beyond stop, unless a long record needs more.
type rangeReader struct {
	ctx          context.Context
	file         source.File
	offset, stop int64
	body         io.ReadCloser // nil between requests
	end          int64         // of body
}

func (r *rangeReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if r.offset >= r.file.Size() {
		return 0, io.EOF
	}
	if r.body == nil {
		beyond := max(r.offset-r.stop, 0)
		r.end = min(r.stop+4*beyond+readAhead, r.file.Size())
		body, err := r.file.OpenRange(r.ctx, r.offset, r.end-r.offset)
		if err != nil {
			return 0, err
		}
		r.body = body
	}
	n, err := r.body.Read(p)
	r.offset += int64(n)
	if r.offset == r.end && (err == nil || err == io.EOF) {
		return n, r.Close()
	} else if err == io.EOF {
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

func (r *rangeReader) Close() error {
	body := r.body
	r.body = nil
	if body == nil {
		return nil
	}
	return body.Close()
}
