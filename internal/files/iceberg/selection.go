package iceberg

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/lake"
)

// totals returns the live data files and rows of a manifest. Format version 1 may omit them.
func (m *manifestFile) totals() (t lake.Totals) {
	if m.Content != contentData {
		return t
	}
	if m.AddedFiles != nil && m.ExistingFiles != nil {
		t.Files = int64(*m.AddedFiles) + int64(*m.ExistingFiles)
	}
	if m.AddedRows != nil && m.ExistingRows != nil {
		t.Rows = *m.AddedRows + *m.ExistingRows
	}
	return t
}

// selectManifests returns the manifests with a partition that the selection may need, and counts
// the data files of the others.
func (w *snapshotReader) selectManifests(list []manifestFile) (kept []manifestFile, skipped int) {
	for some := range slices.Chunk(list, lake.BatchFiles) {
		summaries := make([]lake.DataFile, len(some))
		for i := range some {
			summaries[i].Bounds = w.manifestBounds(&some[i])
		}
		for i, keep := range w.by.Keeps(summaries) {
			if keep {
				kept = append(kept, some[i])
			} else {
				skipped += int(some[i].totals().Files)
			}
		}
	}
	return kept, skipped
}

// manifestBounds derives the columns' bounds from the partition summaries of a manifest.
func (w *snapshotReader) manifestBounds(m *manifestFile) (bounds []lake.Bounds) {
	p, err := w.spec(m.SpecID) // Reading the manifest reports an unknown spec.
	if err != nil || m.Partitions == nil || len(*m.Partitions) != len(p.Fields) {
		return nil
	}
	for _, f := range w.fields {
		b := lake.Bounds{ID: f.ID}
		for i, s := range *m.Partitions {
			if p.Fields[i].Source == f.ID && f.Kind == lake.Leaf && s.Lower != nil && s.Upper != nil {
				narrowBySummary(&b, f.Type, p.Fields[i].Transform, s)
			}
		}
		if b.Min != nil || b.NoNulls || b.Holds != nil {
			bounds = append(bounds, b)
		}
	}
	return bounds
}

// narrowBySummary is narrow for a range of partition values.
func narrowBySummary(b *lake.Bounds, dt arrow.DataType, transform string, s fieldSummary) {
	var first, last lake.Bounds
	if transform == identity {
		first = lake.Bounds{Min: fromBound(dt, *s.Lower), NoNulls: true}
		last.Max, b.NoNaNs = fromBound(dt, *s.Upper), s.HasNaN != nil && !*s.HasNaN
	} else {
		low, high := summaryValue(dt, transform, *s.Lower), summaryValue(dt, transform, *s.Upper)
		narrow(&first, dt, transform, low)
		narrow(&last, dt, transform, high)
		if first.Holds != nil && last.Holds != nil {
			_, buckets := splitTransform(transform)
			b.Holds = inBuckets(b.Holds, dt, uint32(buckets), uint32(low.(int32)), uint32(high.(int32)))
		}
	}
	b.NoNulls = b.NoNulls || first.NoNulls && !s.HasNull
	if first.Min != nil && last.Max != nil {
		b.Min, b.Max = first.Min, last.Max
	}
}

// summaryValue decodes a bound of a transform's results to the value that Avro would have.
func summaryValue(dt arrow.DataType, transform string, data []byte) any {
	switch truncates := strings.HasPrefix(transform, "truncate"); {
	case truncates && dt.ID() == arrow.STRING:
		return string(data)
	case truncates && !arrow.IsInteger(dt.ID()):
	case len(data) == 4:
		return int32(binary.LittleEndian.Uint32(data))
	case len(data) == 8:
		return int64(binary.LittleEndian.Uint64(data))
	}
	return data
}

// candidates are entries of a manifest that have not been tested yet.
type candidates struct {
	data       []dataFile
	deletes    []deleteFile
	partitions []lake.DataFile // of the deletes
}

// selectFiles empties the candidates, and returns those that the selection may need.
func (w *snapshotReader) selectFiles(c *candidates) (out batch) {
	files := make([]lake.DataFile, len(c.data))
	for i := range files {
		files[i] = c.data[i].DataFile
	}
	for i, keep := range w.by.Keeps(files) {
		if !keep {
			out.skipped++
		} else {
			out.data = append(out.data, c.data[i])
		}
	}
	for i, keep := range w.by.Keeps(c.partitions) {
		if keep {
			out.deletes = append(out.deletes, c.deletes[i])
		}
	}
	*c = candidates{c.data[:0], c.deletes[:0], c.partitions[:0]}
	return out
}
