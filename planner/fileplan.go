package planner

import (
	"cmp"
	"slices"

	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// The vocabulary of file scans.
type (
	// FileSet is the files that a Scan reads instead of a table.
	FileSet = logical.FileSet
	// File is one version of a file, with some or all of its parts.
	File = logical.File
	// FilePart is a piece of a file that can be read alone.
	FilePart = logical.FilePart
	// FileScan is the operator that reads parts of files.
	FileScan = physical.FileScan
)

// WorkerCounter is a Locator that knows how many workers can read files. With another
// Locator, one fragment reads all files of a scan.
type WorkerCounter interface {
	WorkerCount() int
}

// FileRows estimates the rows in the files that a tree scans.
func FileRows(n Node) (rows uint64) {
	if scan, ok := n.(*logical.Scan); ok && scan.Files != nil {
		return scan.Files.Stats.Rows
	}
	for _, in := range n.Inputs() {
		rows = cost.SaturatingAdd(rows, FileRows(in))
	}
	return rows
}

// planFileScan prunes the parts of a file set and divides the rest among the workers.
func (p *distributor) planFileScan(n *logical.Scan) (_ *stage, err error) {
	if n.Files.Select != nil {
		listed := *n
		listed.Files, err = n.Files.Select(p.ctx, n.Projection, n.Filter, n.Files.Demand)
		if err != nil {
			return nil, err
		}
		n = &listed
	}
	workers := 1
	if counter, ok := p.locator.(WorkerCounter); ok {
		workers = max(counter.WorkerCount(), 1)
	}
	files, summary := pruneFiles(n)
	if p.options.WholeTextFiles || p.fileOrder.shows(n.Files) {
		joinRanges(n.Files, files)
	}
	var rows uint64
	for _, f := range files {
		for _, part := range f.Parts {
			rows += uint64(part.Rows)
		}
	}
	s := &stage{schema: n.Schema(), est: cost.Scan(n.Table, n.Projection, n.Files.Stats).Filter(n.Filter)}
	if rows < s.est.Rows {
		s.est = s.est.Limit(int64(rows), 0)
	}
	schema := n.Table.ArrowSchema()
	shares, first := fileShares(n.Files, files, workers)
	for i, share := range shares {
		if len(share) > 0 {
			share[0].Layout = slices.Concat(n.Files.Header, share[0].Layout)
			share[0].Version = cmp.Or(n.Files.Snapshot, share[0].Version)
		} else if len(files) > 0 {
			continue
		}
		slot := physical.Assignment{Tablet: physical.Slot((first + i) % workers)}
		scan := &physical.FileScan{
			Schema: schema, Projection: n.Projection, Filter: n.Filter, Files: share, PacksPaths: n.Files.PacksPaths, Summary: summary,
			InOrder: p.order.wanted || p.fileOrder.concatenates(),
		}
		s.producers = append(s.producers, p.graph.newFragment(slot, 0, 0, scan))
		s.places = append(s.places, slot)
	}
	s.share()
	return s, nil
}

// pruneFiles returns the files and parts that may hold rows for a scan.
func pruneFiles(n *logical.Scan) ([]File, *physical.FileScanSummary) {
	var files []File
	summary := &physical.FileScanSummary{Set: n.Files}
	mayMatch := n.Files.MayMatch(n.Projection, n.Filter)
	for _, f := range n.Files.Files {
		all := f.Parts
		f.Parts = nil
		for i, part := range all {
			if mayMatch[summary.Parts+i] {
				f.Parts = append(f.Parts, part)
			}
		}
		summary.Parts += len(all)
		summary.PartsRead += len(f.Parts)
		if len(f.Parts) > 0 {
			files = append(files, f)
		}
	}
	summary.FilesRead = len(files)
	return files, summary
}
