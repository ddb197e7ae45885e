package scan

import (
	"slices"

	"skein/internal/base/ngram"
	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashindex"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// plan lists the segments that survive the filters, with the rows to read.
func plan(s Snapshot, r *chunks.Reader, filters []segment.Filter, opts *ScanOptions) ([]*scanUnit, error) {
	if segment.Unsatisfiable(filters) {
		return nil, nil
	}
	if opts.Rows != nil {
		return unitsOfRows(r, s.Segments(), opts.Rows)
	}
	segments, _, rows := s.Manifest()
	// A few rows are read faster than many keys are looked up among them.
	if probes := segment.KeyProbes(r.Table(), filters); len(probes) == 1 || (probes != nil && uint64(len(probes)*threshold.RowsPerKeyLookup.Int()) < rows) {
		return lookUp(s, r, filters, probes)
	}
	var units []*scanUnit
	index, err := chooseIndex(s, r, filters, opts)
	if err == nil {
		err = index.Search(r, s.Runs(), segments)
	}
	if err != nil {
		return nil, err
	}
	texts := opts.Texts.Clone()
	listed := s.Segments()
	for i, seg := range listed {
		if r.HasPaths() && i%zonesAhead == 0 {
			prefetchPathZones(r, listed[i:min(i+zonesAhead, len(listed))], filters)
		}
		if opts.idRange().excludes(seg) || index.Excludes(seg) {
			continue
		}
		if units, err = wantedRows(units, r, seg, filters, index, texts); err != nil {
			return nil, err
		}
	}
	return units, nil
}

// lookUp lists the rows that have one of the primary keys.
func lookUp(s Snapshot, r *chunks.Reader, filters []segment.Filter, probes []segment.KeyProbe) (units []*scanUnit, _ error) {
	places, err := locate(s, r, filters, probes)
	for _, p := range places {
		if p.segment != nil {
			units = append(units, newScanUnit(p.segment, p.row, p.row+1, nil))
		}
	}
	return units, err
}

// wantedRows appends the rows of a segment that may satisfy the filters.
func wantedRows(units []*scanUnit, r *chunks.Reader, seg *manifest.Entry, filters []segment.Filter,
	index hashindex.Lookup, texts *ngram.Query) ([]*scanUnit, error) {
	if segment.Prune(r.Table(), seg.Meta, filters) {
		return units, nil
	}
	if rows, ok, err := index.Rows(r, seg); err != nil {
		return nil, err
	} else if ok {
		return appendMatches(units, seg, rows), nil
	}
	from, to := 0, seg.Meta.Rows
	meta, err := metaForFilters(r, seg, filters)
	if err != nil || r.HasPaths() && segment.Prune(r.Table(), meta, filters) {
		return units, err
	}
	skip, left := segment.PruneBlocks(r.Table(), meta, filters)
	skip, mayMatch := hashindex.SkipByTexts(r, seg, texts, skip)
	if left == 0 || !mayMatch {
		return units, nil
	}
	if seg.Meta.Key != nil && seg.Meta.Key.Sorted && to >= segment.BlockRows {
		if from, to, err = narrowByKey(r, seg, filters, skip); err != nil || from >= to {
			return units, err
		}
	}
	u := newScanUnit(seg, from, to, skip)
	u.whole = true
	return append(units, u), nil
}

// appendMatches appends the rows of a segment that an index has found.
func appendMatches(units []*scanUnit, seg *manifest.Entry, rows []int) []*scanUnit {
	count := seg.Meta.Rows
	slices.Sort(rows)
	if rows = slices.Compact(rows); len(rows) > threshold.SingleRowMatches.Int() {
		skip := slices.Repeat([]bool{true}, (count+segment.BlockRows-1)/segment.BlockRows)
		for _, row := range rows {
			skip[row/segment.BlockRows] = false
		}
		u := newScanUnit(seg, 0, count, skip)
		u.found = rows
		return append(units, u)
	}
	for _, row := range rows {
		units = append(units, newScanUnit(seg, row, row+1, nil))
	}
	return units
}

// narrowByKey bounds the rows of a segment in key order by the filters on the
// first key column.
func narrowByKey(r *chunks.Reader, seg *manifest.Entry, filters []segment.Filter, skip []bool) (from, to int, err error) {
	from, to = 0, seg.Meta.Rows
	for from < to && skip != nil && skip[from/segment.BlockRows] {
		from = (from/segment.BlockRows + 1) * segment.BlockRows
	}
	for from < to && skip != nil && skip[(to-1)/segment.BlockRows] {
		to = (to - 1) / segment.BlockRows * segment.BlockRows
	}
	to = max(from, to)
	lead := r.Table().PrimaryKey[0]
	at := seg.Meta.ColumnIndex(r.Table().ColumnID(lead))
	for i := range filters {
		f := &filters[i]
		if !f.Narrows(lead, &seg.Meta.Columns[at].Zone) {
			continue
		}
		if from, to, err = r.Narrow(seg.ID, seg.Meta, lead, f, from, to); err != nil {
			return 0, 0, err
		}
	}
	return from, to, nil
}
