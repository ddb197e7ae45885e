package exec

import (
	"context"
	"slices"

	"skein/internal/base/fastpath"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/pathscan"
	"skein/planner"
)

// This file lets a scan read paths of jsonb in place of documents. The optimizer has moved the extractions into the
// scan's filter and the projection after it. The operators keep their places in the program, so the plan need not know.

// tabletScan is a scan as the builder runs it.
type tabletScan struct {
	pathscan.Scan
	// restore, if not nil, makes the planned columns from those that are read.
	restore *planner.ProjectOp
}

// readPaths restates the current operator, and a projection that follows it, over the paths that they read.
func (b *builder) readPaths(planned *planner.TabletScan) tabletScan {
	plain := tabletScan{Scan: pathscan.Plain(planned)}
	if _, reads := b.env.Tables.(operator.PathReader); !reads || !plain.HasDocuments() {
		return plain
	}
	next, projects := b.neighbour(1).(*planner.ProjectOp)
	if !projects && isWellFormed(planned, nil, nil) {
		next = b.readColumnsOf(planned)
	}
	if next == nil || !isWellFormed(planned, []*planner.ProjectOp{next}, nil) {
		return plain
	}
	scan, exprs := pathscan.Restate(planned, next.Exprs)
	if scan == nil {
		return plain
	}
	mem.NoteBudgetPath(b.env.Budget, fastpath.JSONPaths)
	if !scan.HasDocuments() {
		mem.NoteBudgetPath(b.env.Budget, fastpath.NoJSONDocuments)
	}
	restated := &planner.ProjectOp{Exprs: exprs, Schema: next.Schema}
	if !projects {
		return tabletScan{Scan: *scan, restore: restated}
	}
	b.ops = slices.Clone(b.ops)
	b.ops[b.at+1] = restated
	return tabletScan{Scan: *scan}
}

// readColumnsOf returns the projection that repeats the columns of a scan, with NULL for those that the next operator ignores.
func (b *builder) readColumnsOf(scan *planner.TabletScan) *planner.ProjectOp {
	exprs, schema := sourcesOf(scan, nil)
	for c, read := range b.columnsRead(schema) {
		if !read {
			exprs[c] = &planner.Literal{DataType: exprs[c].Type()}
		}
	}
	return &planner.ProjectOp{Exprs: exprs, Schema: schema}
}

// openScan returns the parts of a scan.
func (b *builder) openScan(ctx context.Context, scan pathscan.Scan) ([]operator.Operator, error) {
	if scan.Paths == nil {
		return b.env.Tables.OpenScan(ctx, scan.Read, b.scans.Acquire(scanPartBytes(scan.Read), b.parallelism))
	}
	// The paths together are about as large as their documents at most, and many are constant.
	bytes := min(scanPartBytes(scan.Read), scanPartBytes(scan.Planned))
	return b.env.Tables.(operator.PathReader).OpenPathScan(ctx, scan, b.scans.Acquire(bytes, b.parallelism))
}
