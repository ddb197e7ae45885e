package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/cmd/skein/internal/load"
	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// maxDefaultBytes bounds the defaults that one step fetches.
const maxDefaultBytes = 64 << 20

// fillable returns the columns whose defaults the writer can compute for the gaps of a step. Records that omit one of the
// others need a statement of their own, as all do on a server without skein_column_default.
func (s *Session) fillable(ctx context.Context, d definition) ([]string, error) {
	var names, calls []string
	for _, f := range load.SQLColumns(d.Schema).Fields() {
		leaf, _ := coltype.Leaf(f.Type)
		// An upsert keeps the numbers that a row has drawn. No cast gives a struct the types in which its members are sent.
		if slices.Contains(d.Defaults, f.Name) && !slices.Contains(d.drawn, f.Name) && leaf.ID() != arrow.STRUCT {
			names, calls = append(names, f.Name), append(calls, s.defaultCall(f.Name))
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	_, err := s.query(ctx, "SELECT "+strings.Join(calls, ", ")+" WHERE false")
	if err == nil {
		return names, nil
	}
	// A default that this session cannot evaluate must fail only the records that need it.
	code := string(sqlstate.CodeOf(err))
	if unusable := strings.HasPrefix(code, "42") || strings.HasPrefix(code, "22") || sqlstate.CodeOf(err) == sqlstate.ObjectNotInState; unusable {
		return nil, nil
	}
	return nil, err
}

func (s *Session) defaultCall(column string) string {
	return "skein_column_default(" + sqllex.QuoteString(quoted(s.table)) + ", " + sqllex.QuoteString(column) + ")"
}

// fillGaps returns a step with the defaults that its rows omit. They are evaluated in the open transaction, once for each row.
func (s *Session) fillGaps(ctx context.Context, step records.Step) (records.Step, error) {
	if len(step.Gaps) == 0 {
		return step, nil
	}
	values, rows := make([]string, len(step.Gaps)), 0
	for i, gap := range step.Gaps {
		field := step.Schema.Field(gap.Column)
		value := s.defaultCall(field.Name)
		if leaf, dimensions := coltype.Leaf(field.Type); leaf.ID() == arrow.STRING {
			value += "::text" + strings.Repeat("[]", dimensions)
		}
		// A default may draw from a sequence, so it must not run for the further rows of a longer gap.
		values[i] = fmt.Sprintf("CASE WHEN n <= %d THEN %s END", len(gap.Rows), value)
		rows = max(rows, len(gap.Rows))
	}
	var defaults []arrow.RecordBatch
	var size uint64
	query := fmt.Sprintf("SELECT %s FROM generate_series(1, %d) n", strings.Join(values, ", "), rows)
	err := s.client.QueryWith(ctx, query, nil, func(batch arrow.RecordBatch) {
		for _, column := range batch.Columns() {
			size += column.Data().SizeInBytes()
		}
		if size <= maxDefaultBytes {
			batch.Retain()
			defaults = append(defaults, batch)
		}
	})
	if err != nil {
		return step, err
	}
	if size > maxDefaultBytes { // The caller then tries fewer records.
		return step, sqlstate.New(sqlstate.ProgramLimitExceeded, "the defaults of the rows have more than %d MiB", maxDefaultBytes>>20)
	}
	return step.Filled(defaults)
}
