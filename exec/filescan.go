package exec

import (
	"slices"

	"skein/internal/exec/execerr"
	"skein/internal/exec/operator"
	"skein/planner"
)

func (b *builder) fileScan(op *planner.FileScan) error {
	if b.env.Files == nil {
		return execerr.Malformed("files cannot be read here")
	}
	b.push(&stream{parts: b.env.Files(op, b.scans.Acquire(filePartBytes(op), b.parallelism))})
	if op.InOrder {
		b.top().keepScanOrder()
	}
	if scan, ok := b.top().parts[0].(operator.SpillingScan); ok {
		scan.SpillWith(b.env)
	}
	if read := b.columnsRead(op.Output()); op.Filter == nil && read != nil && !slices.Contains(read, true) {
		for _, part := range b.top().parts {
			if scan, ok := part.(operator.CountingScan); ok {
				scan.OnlyCounts()
			}
		}
	}
	return b.filterScan(op.Filter)
}

// A reader of files holds buffers and decoded batches, and at worst the projected columns
// of one row group. A text file is streamed, so larger parts count as maxFilePartBytes.
const (
	fileBufferBytes  = 8 << 20
	maxFilePartBytes = 64 << 20
)

// filePartBytes estimates the memory that one part of a file scan holds.
func filePartBytes(scan *planner.FileScan) int64 {
	var largest int64
	for _, f := range scan.Files {
		for _, p := range f.Parts {
			largest = max(largest, p.Bytes)
		}
	}
	projected := largest / int64(max(scan.Schema.NumFields(), 1)) * int64(len(scan.Projection))
	return fileBufferBytes + min(projected, maxFilePartBytes)
}
