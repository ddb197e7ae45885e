package queryhistory

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/system"
)

// layout describes an internal table with rows of type R. The first column is the key, and the second is the TTL
// column. Existing clusters already have these tables, so adding a column needs a table with a new name.
type layout[R any] struct {
	name    string
	columns []column[R]
}

// column is a column with the function that appends a row's value.
type column[R any] struct {
	name   string
	dt     arrow.DataType
	append func(*columnar.Builder, *R) error
}

func fixed[R any, T int64 | float64](name string, dt arrow.DataType, value func(*R) T) column[R] {
	return column[R]{name, dt, func(b *columnar.Builder, r *R) error {
		columnar.AppendFixed(b, value(r))
		return nil
	}}
}

// text is a column whose values are made valid, because a refused statement can have any bytes.
func text[R any](name string, value func(*R) string) column[R] {
	return column[R]{name, catalog.Text, func(b *columnar.Builder, r *R) error {
		return b.AppendBytes([]byte(strings.ReplaceAll(strings.ToValidUTF8(value(r), "\uFFFD"), "\x00", "\uFFFD")))
	}}
}

var moment = arrow.FixedWidthTypes.Timestamp_us

// The tables of release 0.6 take the rows until the upgrade is finalized, and keep theirs until those expire.
var formerListedLayout = layout[listed]{"stored_queries", []column[listed]{
	fixed("id", catalog.BigInt, func(s *listed) int64 { return s.row }),
	fixed("started", moment, func(s *listed) int64 { return s.Started.UnixMicro() }),
	fixed("user_id", catalog.BigInt, func(s *listed) int64 { return int64(s.userID) }),
	text("user_name", func(s *listed) string { return s.user }),
	fixed("queryid", catalog.BigInt, func(s *listed) int64 { return s.fingerprint }),
	text("query_id", func(s *listed) string { return s.ID }),
	text("statement", func(s *listed) string { return withoutSecrets(s.Text) }),
	text("kind", func(s *listed) string { return s.Kind }),
	fixed("duration_us", catalog.BigInt, func(s *listed) int64 { return s.Took.Microseconds() }),
	fixed("row_count", catalog.BigInt, func(s *listed) int64 { return s.Rows }),
	text("sqlstate", func(s *listed) string { return string(s.Code) }),
	text("error", func(s *listed) string { return s.Error }),
}}

var formerTotalsLayout = layout[total]{"stored_totals", []column[total]{
	fixed("id", catalog.BigInt, func(t *total) int64 { return t.row }),
	fixed("last_call", moment, func(t *total) int64 { return t.last.UnixMicro() }),
	fixed("user_id", catalog.BigInt, func(t *total) int64 { return int64(t.userID) }),
	text("user_name", func(t *total) string { return t.user }),
	fixed("queryid", catalog.BigInt, func(t *total) int64 { return t.fingerprint }),
	fixed("userid", catalog.BigInt, func(t *total) int64 { return system.RoleOID(t.user) }),
	fixed("reset_at", catalog.BigInt, func(t *total) int64 { return t.reset }),
	text("query", func(t *total) string { return t.text }),
	fixed("first_call", moment, func(t *total) int64 { return t.first.UnixMicro() }),
	fixed("calls", catalog.BigInt, func(t *total) int64 { return t.calls }),
	fixed("errors", catalog.BigInt, func(t *total) int64 { return t.errors }),
	fixed("row_count", catalog.BigInt, func(t *total) int64 { return t.rows }),
	fixed("sum_ms", catalog.Double, func(t *total) float64 { return t.sum }),
	fixed("squares_ms", catalog.Double, func(t *total) float64 { return t.squares }),
	fixed("min_ms", catalog.Double, func(t *total) float64 { return t.least }),
	fixed("max_ms", catalog.Double, func(t *total) float64 { return t.most }),
}}

var listedLayout = layout[listed]{"stored_queries_2", slices.Concat(formerListedLayout.columns, []column[listed]{
	fixed("cpu_us", catalog.BigInt, func(s *listed) int64 { return s.used.CPU.Microseconds() }),
	fixed("peak_memory_bytes", catalog.BigInt, func(s *listed) int64 { return s.used.Memory }),
	fixed("scanned_bytes", catalog.BigInt, func(s *listed) int64 { return s.used.Scanned }),
	fixed("fetched_bytes", catalog.BigInt, func(s *listed) int64 { return s.used.Fetched }),
})}

var totalsLayout = layout[total]{"stored_totals_2", slices.Concat(formerTotalsLayout.columns, []column[total]{
	fixed("cpu_ms", catalog.Double, func(t *total) float64 { return millis(t.used.CPU) }),
	fixed("peak_memory_bytes", catalog.BigInt, func(t *total) int64 { return t.used.Memory }),
	fixed("scanned_bytes", catalog.BigInt, func(t *total) int64 { return t.used.Scanned }),
	fixed("fetched_bytes", catalog.BigInt, func(t *total) int64 { return t.used.Fetched }),
})}

// definition returns the table to create.
func (l *layout[R]) definition() *catalog.Table {
	t := &catalog.Table{
		Schema: system.Schema, Name: l.name, PrimaryKey: []int{0}, Partitioning: catalog.Partitioning{Kind: catalog.Unpartitioned},
		Tablets: make([]catalog.Tablet, 1), ManualSplit: true, TTL: &catalog.TTL{Column: 2},
	}
	for _, c := range l.columns {
		t.Columns = append(t.Columns, catalog.Column{Name: c.name, Type: c.dt})
	}
	return t
}

// encode returns rows as a batch.
func (l *layout[R]) encode(rows []R) (*columnar.Batch, error) {
	out := &columnar.Batch{Len: len(rows)}
	for _, c := range l.columns {
		b, err := columnar.NewBuilder(c.dt)
		for i := 0; i < len(rows) && err == nil; i++ {
			err = c.append(b, &rows[i])
		}
		if err != nil {
			return nil, fmt.Errorf("encoding column %s: %w", c.name, err)
		}
		out.Cols = append(out.Cols, b.Finish())
	}
	return out, nil
}
