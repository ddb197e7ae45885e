package storage

import (
	"math/rand/v2"
	"slices"
	"sync"

	"skein/catalog"
	"skein/internal/types/pathstats"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// The statistics of JSON paths come from a sample of the documents, so segments of every format have them. The sample is
// some stretches of adjacent rows, because each costs the decoding of a block.
const (
	leastSampledTablet            = 1024 // rows
	leastStretches, mostStretches = 2, 16
	leastStretch, mostStretch     = 4, 256 // rows
	// Large documents get shorter and fewer stretches, to parse and to decode about so many bytes.
	sampledBytes, decodedBytes = 2 << 20, 32 << 20
	// A sample is outdated once 1/resampledShare of the rows have been written or deleted.
	resampledShare = 4
)

// pathSample is a tablet's last sample.
type pathSample struct {
	mu      sync.Mutex
	of      sampledState
	encoded map[int][]byte // by column id
}

// sampledState is what decides whether a sample still describes a tablet.
type sampledState struct {
	instance, analyses, tableVersion uint64
	rows, endRow                     uint64
}

func (s sampledState) resembles(now sampledState) bool {
	distance := func(a, b uint64) uint64 { return max(a, b) - min(a, b) }
	changed := max(distance(s.rows, now.rows), distance(s.endRow, now.endRow))
	return s.instance == now.instance && s.analyses == now.analyses && s.tableVersion == now.tableVersion && changed <= s.rows/resampledShare
}

// PathStats returns the statistics of the paths of each jsonb column by its id, in the form of pathstats.Encode. They
// must not be modified. If they are outdated, it asks mayRead whether to draw a new sample, and otherwise returns
// the old ones and false.
func (s *Snapshot) PathStats(mayRead func() bool) (_ map[int][]byte, current bool) {
	t, table := s.tablet, s.tablet.Table()
	isDocument := func(c catalog.Column) bool { return c.Type == catalog.JSONB }
	if !slices.ContainsFunc(table.Columns, isDocument) || s.Rows() < leastSampledTablet {
		return nil, true
	}
	now := sampledState{instance: s.view.instance, analyses: t.sketches.analyses.Load(), tableVersion: uint64(table.Version), rows: s.Rows()}
	_, now.endRow = t.RowIDs()
	t.paths.mu.Lock()
	defer t.paths.mu.Unlock()
	if t.paths.of.resembles(now) {
		return t.paths.encoded, true
	}
	if !mayRead() {
		return t.paths.encoded, false
	}
	t.paths.of, t.paths.encoded = now, map[int][]byte{}
	for column, c := range table.Columns {
		if !isDocument(c) {
			continue
		}
		sample, err := sampleDocuments(t.store.reader(table, s.view), s.segments(), column)
		if err != nil {
			// The planner does without; a scan will report damaged data.
			t.store.log.Warn("sampling the documents of a column failed", "tablet", uint64(t.id), "column", c.Name, "error", err)
			continue
		}
		t.paths.encoded[table.ColumnID(column)] = pathstats.Encode(sample.Paths(now.rows))
	}
	return t.paths.encoded, true
}

// sampleDocuments reads stretches that are spread evenly over the live rows.
func sampleDocuments(r *chunks.Reader, segments []*manifest.Entry, column int) (*pathstats.Sample, error) {
	// Each stretch of a cold segment costs requests, so local rows stand for all if there are enough.
	most := mostStretches
	if local := slices.DeleteFunc(slices.Clone(segments), isCold); liveRows(local) >= leastSampledTablet {
		segments = local
	} else if len(local) < len(segments) {
		most = leastStretches
	}
	live, stored, bytes := 0, 0, 0
	for _, seg := range segments {
		live, stored = live+seg.LiveRows(), stored+seg.Meta.Rows
		if at := seg.Meta.ColumnIndex(r.Table().ColumnID(column)); at >= 0 {
			bytes += seg.Meta.Columns[at].ExpandedBytes()
		}
	}
	width := bytes/max(stored, 1) + 1
	stretches := min(max(decodedBytes/(width*segment.BlockRows), leastStretches), most)
	length := min(max(sampledBytes/(width*stretches), leastStretch), mostStretch)
	sample, before := new(pathstats.Sample), 0 // before counts the live rows of the segments that are done
	places := rand.New(rand.NewPCG(1, 1))      // Even steps could follow a period of the documents.
	for i := range stretches {
		sample.NextStretch()
		first := i*live/stretches + places.IntN(max(live/stretches-length, 0)+1)
		for end := min(first+length, (i+1)*live/stretches); first < end; {
			for first >= before+segments[0].LiveRows() {
				before, segments = before+segments[0].LiveRows(), segments[1:]
			}
			rows := min(end, before+segments[0].LiveRows()) - first
			if err := sampleStretch(sample, r, segments[0], column, first-before, rows); err != nil {
				return nil, err
			}
			first += rows
		}
	}
	return sample, nil
}

func liveRows(segments []*manifest.Entry) (n int) {
	for _, s := range segments {
		n += s.LiveRows()
	}
	return n
}

// sampleStretch adds some adjacent live rows of a segment, after it has skipped others. It adds fewer if most rows are deleted.
func sampleStretch(sample *pathstats.Sample, r *chunks.Reader, seg *manifest.Entry, column, skip, rows int) error {
	var deleted []uint64
	row, end := skip, skip+rows
	if seg.LiveRows() < seg.Meta.Rows {
		const sparsest = 16
		deleted = seg.DeleteTimes()
		row = liveRow(deleted, skip)
		end = min(liveRow(deleted, skip+rows-1)+1, row+sparsest*rows)
	}
	pieces, err := r.DecodeRows(seg.ID, seg.Meta, column, row, min(end, seg.Meta.Rows))
	if err != nil {
		return err
	}
	for _, v := range pieces {
		for i := range v.Len {
			switch {
			case deleted != nil && deleted[row+i] != 0:
			case v.IsNull(i):
				sample.Add(nil)
			default:
				sample.Add(v.BytesAt(i))
			}
		}
		row += v.Len
	}
	return nil
}

// liveRow returns the position of the live row that so many others precede.
func liveRow(deleted []uint64, before int) (row int) {
	for ; row < len(deleted); row++ {
		if deleted[row] != 0 {
			continue
		}
		if before == 0 {
			break
		}
		before--
	}
	return row
}
