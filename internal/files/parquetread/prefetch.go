package parquetread

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"skein/internal/files/source"
)

const (
	// concurrentRequests bounds the prefetches of one reader.
	concurrentRequests = 16
	// maxGroupsAhead bounds the row groups that are prefetched at a time.
	maxGroupsAhead = 64
)

type byteRange struct{ offset, end int64 }

// Prefetch downloads the start of what Read needs for the same arguments, which must be valid.
// It does nothing unless the file's source is a source.Prefetcher.
func (f *File) Prefetch(ctx context.Context, groups, columns []int) error {
	src, ok := f.source.(source.Prefetcher)
	if !ok {
		return nil
	}
	ranges, _ := f.firstRanges(groups, columns, src.PrefetchBytes()/2)
	return prefetchRanges(ctx, src, ranges)
}

// firstRanges returns the ranges of some columns in as many of the groups as fit a limit, and the
// number of those groups. If the first group does not fit, it returns the start of each chunk.
func (f *File) firstRanges(groups, columns []int, limit int64) (ranges []byteRange, n int) {
	for left := limit; n < min(len(groups), maxGroupsAhead) && left >= 0; n++ {
		chunks := f.chunkRanges(groups[n], columns)
		for _, c := range chunks {
			left -= c.end - c.offset
		}
		if left < 0 && n > 0 {
			break
		}
		for _, c := range chunks {
			if left < 0 {
				c.end = min(c.end, c.offset+limit/int64(len(chunks)))
			}
			if last := len(ranges) - 1; last >= 0 && ranges[last].end <= c.offset && c.offset <= ranges[last].end+maxGap {
				ranges[last].end = c.end
			} else {
				ranges = append(ranges, c)
			}
		}
	}
	return ranges, n
}

// chunkRanges returns the chunks of some columns in a row group, by offset. It omits those outside the file.
func (f *File) chunkRanges(group int, columns []int) (ranges []byteRange) {
	for _, c := range columns {
		for _, ch := range f.groups[group].chunks[f.columns[c].first:f.columns[c].end] {
			if ch.offset > 0 && ch.size > 0 && ch.size <= f.source.Size()-ch.offset {
				ranges = append(ranges, byteRange{ch.offset, ch.offset + ch.size})
			}
		}
	}
	slices.SortFunc(ranges, func(a, b byteRange) int { return cmp.Compare(a.offset, b.offset) })
	return ranges
}

func prefetchRanges(ctx context.Context, src source.Prefetcher, ranges []byteRange) error {
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(concurrentRequests)
	for _, r := range ranges {
		requests.Go(func() error { return src.Prefetch(ctx, r.offset, r.end-r.offset) })
	}
	return requests.Wait()
}

// prefetcher downloads the next row groups of a stream while it decodes one. The nil value does nothing.
type prefetcher struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	file    *File
	columns []int
	// ahead counts the requested groups that the stream has not started, and last those of the last round.
	ahead, last int
}

func newPrefetcher(ctx context.Context, f *File, columns []int) *prefetcher {
	if _, ok := f.source.(source.Prefetcher); !ok {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	return &prefetcher{ctx: ctx, cancel: cancel, file: f, columns: columns}
}

// advance is called before the stream starts the first of its remaining groups. When the stream
// reaches the groups of the last round of requests, the next round begins.
func (p *prefetcher) advance(groups []int) {
	if p == nil {
		return
	}
	src := p.file.source.(source.Prefetcher)
	for p.ahead <= p.last && p.ahead < len(groups) {
		ranges, n := p.file.firstRanges(groups[p.ahead:], p.columns, src.PrefetchBytes()/2)
		p.ahead, p.last = p.ahead+n, n
		p.running.Go(func() { _ = prefetchRanges(p.ctx, src, ranges) }) // The stream repeats a failed request, and reports its error.
	}
	p.ahead--
}

// stop cancels the downloads, and waits for them.
func (p *prefetcher) stop() {
	if p != nil {
		p.cancel()
		p.running.Wait()
	}
}
