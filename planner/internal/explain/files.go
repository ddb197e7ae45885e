package explain

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// ExplainedFiles is what all fragments of a FileScan read. The rest is pruned.
type ExplainedFiles struct {
	Files           int      `json:"files"`
	FilesPruned     int      `json:"files_pruned"`
	RowGroups       int      `json:"row_groups,omitempty"`
	RowGroupsPruned int      `json:"row_groups_pruned,omitempty"`
	Notices         []string `json:"notices,omitempty"`
}

func explainedFiles(s *physical.FileScanSummary) *ExplainedFiles {
	if s == nil {
		return nil
	}
	files := len(s.Set.Files) + s.Set.Skipped
	out := &ExplainedFiles{Files: files, FilesPruned: files - s.FilesRead, Notices: s.Set.Notices}
	if s.Set.RowGroups {
		out.RowGroups, out.RowGroupsPruned = s.Parts, s.Parts-s.PartsRead
	}
	return out
}

func (t *explainText) files(depth int, f *ExplainedFiles) {
	s := fmt.Sprintf("files: %d read, %d pruned", f.Files-f.FilesPruned, f.FilesPruned)
	if f.RowGroups > 0 {
		s += fmt.Sprintf("; row groups: %d read, %d pruned", f.RowGroups-f.RowGroupsPruned, f.RowGroupsPruned)
	}
	t.line(depth, "%s", s)
	for _, notice := range f.Notices {
		t.line(depth, "notice: %s", notice)
	}
}

// fileScanTarget describes what the fragments of a FileScan have in common.
func fileScanTarget(op *physical.FileScan) string {
	source := "files"
	if op.Summary != nil {
		source = op.Summary.Set.Source
	}
	return readTarget(source, op.Output().Fields(), op.Filter)
}

func fileScanLine(op *physical.FileScan) string {
	parts := 0
	for _, f := range op.Files {
		parts += len(f.Parts)
	}
	return fmt.Sprintf("FileScan of %d %s in %d %s, %s", parts, plural("part", parts), len(op.Files), plural("file", len(op.Files)), fileScanTarget(op))
}

func readTarget(name string, columns []arrow.Field, filter logical.Expr) string {
	s := name + " [" + fieldNames(columns) + "]"
	if filter != nil {
		s += " where " + filter.String()
	}
	return s
}
