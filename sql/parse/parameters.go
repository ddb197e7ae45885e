package parse

import (
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
)

// CopyParameter returns the number of the parameter that is the path of a COPY, and whether the path is one.
func CopyParameter(stmt *pgquery.CopyStmt) (ordinal int32, ok bool) {
	digits, ok := strings.CutPrefix(stmt.Filename, dialect.CopyParameter)
	n, _ := strconv.ParseInt(digits, 10, 32) // The binder refuses a number that is out of range.
	return int32(n), ok
}

// IsPrepare reports whether the statement is a PREPARE, or a part of one.
func (s *Statement) IsPrepare() bool {
	lexer := sqllex.New(s.Text[s.Start:s.End])
	return strings.EqualFold(lexer.Next().Text, "prepare")
}
