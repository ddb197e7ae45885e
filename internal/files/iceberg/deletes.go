package iceberg

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/internal/files/lake"
)

const (
	// filePathID is the field id of the column file_path in a position delete file.
	filePathID = 2147483546
	// maxMatchCost bounds the comparisons of delete files' bounds with data files' bounds in one scan. Beyond it, a
	// data file gets all later delete files of its partition, which deletes the same rows.
	maxMatchCost = 64 << 20
	// matchCost is the cost of a comparison that excludes nothing. It thereby bounds the number of runs.
	matchCost = 256
)

// deleteFile is a position delete file, unless it has vector or equalityIDs.
type deleteFile struct {
	lake.File
	scope
	vector      *lake.Vector
	equalityIDs []int32
	keys        []lake.Bounds // of the columns among equalityIDs
	// The paths of the data files that it names lie between first and last, unless last is empty.
	first, last string
	index       int32 // in the snapshot's Positions or Equalities
}

// globalPartition is the partition key of a global equality delete file, which applies to all partitions.
const globalPartition = ""

func (w *snapshotReader) deleteFile(c *contentFile, at scope, p *spec) (deleteFile, error) {
	d := deleteFile{File: lake.File{URL: w.url(c.Path), Size: c.Size}, scope: at, first: c.Referenced, last: c.Referenced}
	switch format := strings.ToUpper(c.Format); {
	case c.Content != contentPositions && c.Content != contentEqualities:
		return d, unsupported(c.Path, "a file with the content type %d", c.Content)
	case c.Content == contentPositions && format == "PUFFIN":
		if c.Referenced == "" || c.ContentOffset == nil || c.ContentSize == nil {
			return d, damaged(w.name, "a deletion vector in %s lacks its data file, offset or size", c.Path)
		}
		d.vector = &lake.Vector{File: d.File, Offset: *c.ContentOffset, Length: *c.ContentSize, Rows: c.Rows}
	case format != "PARQUET":
		return d, unsupported(c.Path, "a delete file in the format %s", format).WithHint("Compact the table, so that it has no such files.")
	case c.Content == contentEqualities:
		d.equalityIDs = c.EqualityIDs
		if len(d.equalityIDs) == 0 {
			return d, damaged(w.name, "the equality delete file %s names no field", c.Path)
		}
		for _, f := range w.fields {
			if f.Kind == lake.Leaf && slices.Contains(d.equalityIDs, f.ID) {
				d.keys = append(d.keys, boundsOf(c, f.ID, f.Type))
			}
		}
		if p.unpartitioned() {
			d.partition = globalPartition
		}
	case c.Referenced == "":
		first, _ := c.Lower.get(filePathID)
		last, _ := c.Upper.get(filePathID)
		d.first, d.last = string(first), string(last)
	}
	return d, nil
}

// deleteIndex finds the deletes of data files. Its lists have the newest file first.
type deleteIndex struct {
	vectors     map[string]*deleteFile   // by the data file's path
	ofFile      map[string][]*deleteFile // position deletes for one path
	positions   map[string][]*deleteFile // the others, by partition
	equalities  map[string][]*deleteFile // by partition
	equalityIDs []int32                  // all that occur
	cost        int
	allDeletes  bool // See lake.Selection.
}

// newDeleteIndex also lists the delete files in out.
func newDeleteIndex(table string, all []*deleteFile, out *lake.Snapshot, allDeletes bool) (*deleteIndex, error) {
	x := &deleteIndex{
		vectors: map[string]*deleteFile{}, allDeletes: allDeletes,
		ofFile: map[string][]*deleteFile{}, positions: map[string][]*deleteFile{}, equalities: map[string][]*deleteFile{},
	}
	slices.SortStableFunc(all, func(a, b *deleteFile) int { return cmp.Compare(b.sequence, a.sequence) })
	for _, d := range all {
		switch {
		case d.vector != nil && x.vectors[d.first] != nil:
			return nil, damaged(table, "the data file %s has two deletion vectors", d.first)
		case d.vector != nil:
			x.vectors[d.first] = d
		case d.equalityIDs != nil:
			x.equalities[d.partition] = append(x.equalities[d.partition], d)
			x.equalityIDs = append(x.equalityIDs, d.equalityIDs...)
		case d.first == d.last && d.last != "":
			x.ofFile[d.first] = append(x.ofFile[d.first], d)
		default:
			x.positions[d.partition] = append(x.positions[d.partition], d)
		}
	}
	slices.Sort(x.equalityIDs)
	x.equalityIDs = slices.Compact(x.equalityIDs)
	out.Positions, out.Equalities = nil, nil
	var positions []*deleteFile
	if allDeletes {
		positions = slices.Concat(joined(x.ofFile), joined(x.positions))
	} else {
		positions = joined(x.positions, x.ofFile)
	}
	for i, d := range positions {
		d.index, out.Positions = int32(i), append(out.Positions, d.File)
	}
	for i, d := range joined(x.equalities) {
		d.index, out.Equalities = int32(i), append(out.Equalities, lake.Equality{File: d.File, IDs: d.equalityIDs})
	}
	return x, nil
}

// joined joins lists in the order of their partitions.
func joined(sets ...map[string][]*deleteFile) []*deleteFile {
	var lists [][]*deleteFile
	for _, set := range sets {
		for _, key := range slices.Sorted(maps.Keys(set)) {
			lists = append(lists, set[key])
		}
	}
	slices.SortStableFunc(lists, func(a, b []*deleteFile) int { return cmp.Compare(a[0].partition, b[0].partition) })
	return slices.Concat(lists...)
}

// matching returns the files of some lists that have at least a sequence number, and may delete a row of f.
func (x *deleteIndex) matching(f *dataFile, sequence int64, lists ...[]*deleteFile) lake.Runs {
	var runs []lake.Run
	for _, files := range lists {
		files = files[:sort.Search(len(files), func(i int) bool { return files[i].sequence < sequence })]
		if len(files) > 0 && x.takesAll(files) {
			runs = append(runs, lake.Run{From: files[0].index, To: files[len(files)-1].index + 1})
			continue
		}
		for _, d := range files {
			x.cost++
			if d.mayMatch(f) {
				runs, x.cost = append(runs, lake.Run{From: d.index, To: d.index + 1}), x.cost+matchCost
			}
		}
	}
	return lake.Union(runs)
}

// takesAll reports whether the files of a list apply without a comparison of their bounds.
func (x *deleteIndex) takesAll(files []*deleteFile) bool {
	if x.allDeletes {
		return files[0].equalityIDs != nil
	}
	return x.cost > maxMatchCost
}

// of returns the deletes that apply to a data file. Position deletes also apply to the rows of their own commit, and
// equality deletes only to older rows. A deletion vector replaces the position delete files.
func (x *deleteIndex) of(f *dataFile) (out lake.Deletes) {
	if d := x.vectors[f.path]; d != nil && d.sequence >= f.sequence {
		out.Vector = d.vector
	} else {
		out.Positions = x.matching(f, f.sequence, x.ofFile[f.path], x.positions[f.partition])
		if out.Positions != nil {
			out.Path = f.path
		}
	}
	out.Equalities = x.matching(f, f.sequence+1, x.equalities[globalPartition], x.equalities[f.partition])
	return out
}

// mayMatch reports whether the bounds of a delete file allow it to delete a row of a data file.
func (d *deleteFile) mayMatch(f *dataFile) bool {
	if d.equalityIDs == nil {
		return d.last == "" || d.first <= f.path && f.path <= d.last
	}
	for _, key := range d.keys {
		if value, constant := f.Constants[key.ID]; constant {
			if disjoint(key, lake.Bounds{Min: value, Max: value, NoNulls: value != nil, AllNull: value == nil}) {
				return false
			}
		} else if slices.ContainsFunc(f.Bounds, func(b lake.Bounds) bool { return b.ID == key.ID && disjoint(key, b) }) {
			return false
		}
	}
	return true
}

// disjoint reports whether two columns share no value. NULL equals NULL, and NaN equals NaN.
func disjoint(a, b lake.Bounds) bool {
	switch _, float := a.Min.(float64); {
	case !a.NoNulls && !b.NoNulls:
		return false
	case a.AllNull || b.AllNull:
		return true
	case float && !a.NoNaNs && !b.NoNaNs, !hasRange(a), !hasRange(b):
		return false
	}
	return below(a.Max, b.Min) || below(b.Max, a.Min)
}

func hasRange(b lake.Bounds) bool { return b.Min != nil && b.Max != nil && !below(b.Max, b.Min) }

// below reports whether an upper bound is less than a value of its type. The bound may be a
// prefix that its writer has not rounded up.
func below(bound, value lake.Value) bool {
	switch v := value.(type) {
	case int64:
		return bound.(int64) < v
	case float64:
		return bound.(float64) < v
	case decimal128.Num:
		return bound.(decimal128.Num).Less(v)
	case string:
		return bound.(string) < v && !strings.HasPrefix(v, bound.(string))
	case []byte:
		return bytes.Compare(bound.([]byte), v) < 0 && !bytes.HasPrefix(v, bound.([]byte))
	}
	return false
}
