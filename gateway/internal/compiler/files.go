package compiler

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/notice"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/bind"
)

// Files implements bind.FileCatalog.
func (c fileCatalog) Files(ctx context.Context, r bind.FileRequest) (*planner.FileSet, *arrow.Schema, error) {
	c.sources.files = true
	set, schema, err := c.compiler.files.Files(ctx, c.sources.lakes, r)
	switch {
	case c.redactsFiles() && err != nil:
		return nil, nil, planner.WithoutFileContents(err)
	case c.redactsFiles():
		return c.sources.redact(set), schema, nil
	case err == nil && !c.sources.bound:
		c.sources.notices = new(notice.List).Add(slices.Concat(c.sources.notices, set.Notices)...)
	}
	return set, schema, err
}

// redactsFiles reports whether the session's role reaches files only through the views of other roles.
func (c *binding) redactsFiles() bool {
	return c.in.Access(c.snapshot()).Files(privilege.Select) != nil
}

// redact returns the same redacted copy each time for a set, because the planner recognizes equal scans by the address
// of their set.
func (s *sources) redact(set *planner.FileSet) *planner.FileSet {
	if s.bound {
		return planner.RedactFiles(set)
	}
	if s.redacted == nil {
		s.redacted = map[*planner.FileSet]*planner.FileSet{}
	}
	if s.redacted[set] == nil {
		s.redacted[set] = planner.RedactFiles(set)
	}
	return s.redacted[set]
}
