package planner

import (
	"context"
	"errors"
	"slices"
	"strings"

	"skein/sqlstate"
)

// A view can expose part of some files to a role that may not read them. The notices and errors of the file readers can
// quote any part of a file. So can the errors of expressions that run on rows which the view excludes.

// RedactFiles returns a copy of a set for such a role. It has no notices, and its errors quote nothing.
func RedactFiles(set *FileSet) *FileSet {
	out := *set
	out.Redacted, out.Notices = true, nil
	redact := func(found *FileSet, err error) (*FileSet, error) {
		if err != nil {
			return nil, WithoutFileContents(err)
		}
		return RedactFiles(found), nil
	}
	if set.Select != nil {
		out.Select = func(ctx context.Context, projection []int, filter Expr, demand FileDemand) (*FileSet, error) {
			return redact(set.Select(ctx, projection, filter, demand))
		}
	}
	if set.Measure != nil {
		out.Measure = func(ctx context.Context) (*FileSet, error) { return redact(set.Measure(ctx)) }
	}
	return &out
}

// ReadsRedactedFiles reports whether a tree scans a result of RedactFiles.
func ReadsRedactedFiles(n Node) bool {
	if scan, ok := n.(*Scan); ok {
		return scan.Files != nil && scan.Files.Redacted
	}
	return slices.ContainsFunc(n.Inputs(), ReadsRedactedFiles)
}

// safeErrorCodes lists the classes and SQLSTATEs of errors that never quote a file: connections, constraints,
// transactions, resources, cancellation, locks, cardinality violation and division by zero. Errors about privileges and
// missing objects are not listed, because they quote the path of a data file, or the input of a cast to regclass.
var safeErrorCodes = strings.Fields("080 23 25 40 53 57 55P03 21000 22012")

// WithoutFileContents replaces the texts of an error that may quote a file. The result keeps the SQLSTATE
// and the position, and wraps the error. Err may be nil.
func WithoutFileContents(err error) error {
	code := sqlstate.CodeOf(err)
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) ||
		slices.ContainsFunc(safeErrorCodes, func(prefix string) bool { return strings.HasPrefix(string(code), prefix) }) {
		return err
	}
	out := sqlstate.New(code, "%w", err)
	out.Message = "a query on the files of a view has failed, and the reason is hidden because it may quote them"
	out.Hint = "The view's owner, or another role with pg_read_server_files, gets the full error from the same statement."
	if cause, ok := errors.AsType[*sqlstate.Error](err); ok {
		out.Position = cause.Position
	}
	return out
}
