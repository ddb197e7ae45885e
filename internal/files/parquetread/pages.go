package parquetread

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"skein/internal/files/source"
	"skein/sqlstate"
)

const (
	// readAhead is the number of stored bytes that all columns of a stream buffer together.
	readAhead = 32 << 20
	// minWindow is the least that one column reads at a time.
	minWindow = 64 << 10
	// maxGap is the longest stretch of unneeded bytes that is read to save a request.
	maxGap = 64 << 10
	// maxPageBytes bounds a page, which is decompressed as a whole.
	maxPageBytes = 1 << 30
	// maxHeaderBytes bounds a page header. Its statistics can hold long values.
	maxHeaderBytes = 32 << 20
)

// readError is a failure of the file's source, as opposed to damage in the file.
type readError struct{ error }

func (e readError) Unwrap() error { return e.error }

func readAt(ctx context.Context, f source.File, dst []byte, offset int64) error {
	r, err := f.OpenRange(ctx, offset, int64(len(dst)))
	if err != nil {
		return readError{err}
	}
	_, err = io.ReadFull(r, dst)
	if err = cmp.Or(err, r.Close()); err != nil {
		return readError{err}
	}
	return nil
}

// pages reads the pages of one column chunk after the other. It holds no open request.
type pages struct {
	file  source.File
	codec int
	// data is fetched and not yet parsed. The bytes from offset to end follow it.
	data        []byte
	offset, end int64
	window      int
	// The buffers outlive the chunk.
	stored, plain []byte
}

// fetchChunks fetches the chunks that fit their share of readAhead, with one request for
// neighbouring chunks. It returns the buffer, for reuse. Other chunks are fetched in
// windows when they are read.
func fetchChunks(ctx context.Context, f source.File, chunks []*pages, buffer []byte) ([]byte, error) {
	var total int64
	for _, c := range chunks {
		total += c.end - c.offset
	}
	window := readAhead
	if total > readAhead {
		window = max(readAhead/len(chunks), minWindow)
	}
	var small []*pages
	for _, c := range chunks {
		c.window = window
		if c.end-c.offset <= int64(window) {
			small = append(small, c)
		}
	}
	slices.SortFunc(small, func(a, b *pages) int { return cmp.Compare(a.offset, b.offset) })
	type request struct {
		offset, end int64
		chunks      []*pages
	}
	var requests []request
	size := 0
	for _, c := range small {
		if len(requests) == 0 || c.offset > requests[len(requests)-1].end+maxGap {
			requests = append(requests, request{offset: c.offset, end: c.offset})
		}
		r := &requests[len(requests)-1]
		size += int(max(c.end-r.end, 0))
		r.end, r.chunks = max(r.end, c.end), append(r.chunks, c)
	}
	buffer = grow(buffer[:0], size)
	free := buffer
	for _, r := range requests {
		data := free[:r.end-r.offset]
		if err := readAt(ctx, f, data, r.offset); err != nil {
			return buffer, err
		}
		for _, c := range r.chunks {
			c.data, c.offset = data[c.offset-r.offset:c.end-r.offset], c.end
		}
		free = free[len(data):]
	}
	return buffer, nil
}

// need fetches until data has n bytes.
func (p *pages) need(ctx context.Context, n int) error {
	have := len(p.data)
	if n <= have {
		return nil
	}
	if int64(n-have) > p.end-p.offset {
		return errTruncated
	}
	more := int(min(int64(max(n, p.window)-have), p.end-p.offset))
	p.stored = grow(append(p.stored[:0], p.data...), more)
	p.data = p.stored
	p.offset += int64(more)
	return readAt(ctx, p.file, p.data[have:], p.offset-int64(more))
}

// next returns the next page, verified and decompressed. It is valid until the next call.
func (p *pages) next(ctx context.Context) (pageHeader, []byte, error) {
	h, n, err := parsePageHeader(p.data)
	for errors.Is(err, errTruncated) && p.offset < p.end && len(p.data) < maxHeaderBytes {
		if err := p.need(ctx, len(p.data)+int(min(int64(len(p.data)+1), p.end-p.offset))); err != nil {
			return h, nil, err
		}
		h, n, err = parsePageHeader(p.data)
	}
	if err != nil {
		return h, nil, fmt.Errorf("a page header cannot be read: %w", err)
	}
	if size := max(h.size, h.storedSize); size > maxPageBytes {
		return h, nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "a page has %d bytes, and the limit is %d", size, maxPageBytes).
			WithHint("Write the file with smaller pages.")
	}
	p.data = p.data[n:]
	if err := p.need(ctx, h.storedSize); err != nil {
		return h, nil, err
	}
	body := p.data[:h.storedSize]
	p.data = p.data[h.storedSize:]
	if h.hasChecksum {
		if sum := crc32.ChecksumIEEE(body); sum != h.checksum {
			return h, nil, fmt.Errorf("the checksum (CRC) of a page is %08x instead of %08x", sum, h.checksum)
		}
	}
	levels := h.repBytes + h.defBytes
	if p.codec == codecNone || h.uncompressed {
		return h, body, nil
	}
	p.plain = grow(p.plain[:0], h.size+decodeSlack)[:h.size]
	if copy(p.plain, body[:levels]); h.size > levels {
		if err := codecs[p.codec](p.plain[levels:], body[levels:]); err != nil {
			return h, nil, fmt.Errorf("a page cannot be decompressed: %w", err)
		}
	}
	return h, p.plain, nil
}

// decodeSlack is spare capacity behind a page, which lets zstd use its faster loop.
const decodeSlack = 64
