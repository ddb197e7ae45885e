package consume

import (
	"context"
	"fmt"
	"slices"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

// maxColumns keeps a producer that uses data as field names from widening a table without end.
const maxColumns = 1000

// badFieldCodes mean that no column can have a field's name or type. Such a field must not block the topic.
var badFieldCodes = []sqlstate.Code{
	sqlstate.DuplicateColumn, sqlstate.NameTooLong, sqlstate.ReservedName, sqlstate.InvalidName,
	sqlstate.SyntaxError, sqlstate.InvalidByteSequence, sqlstate.ProgramLimitExceeded,
}

// newColumns returns the columns that --add-columns owes to the first accepted part of a batch that needs any.
// Their types are those for the whole batch, which shows more values.
func (a *applier) newColumns(accepted []*records.Batch, whole *records.Batch) (columns []records.Column) {
	for i := 0; a.consumer.AddColumns && i < len(accepted) && columns == nil; i++ {
		for _, column := range accepted[i].Unknown {
			if at := slices.IndexFunc(whole.Unknown, func(c records.Column) bool { return c.Name == column.Name }); at >= 0 {
				column = whole.Unknown[at]
			}
			if !a.badFields[column.Name] && !a.writer.Table().Schema.HasField(column.Name) {
				columns = append(columns, column)
			}
		}
	}
	return columns
}

// addColumns returns sink.ErrStale if the records must be decoded again.
func (a *applier) addColumns(ctx context.Context, columns []records.Column) (outcome error) {
	c := a.consumer
	for _, column := range columns {
		switch err := a.session.AddColumn(ctx, column); {
		case err == nil:
			c.logf("added the column %q of type %s", column.Name, column.Type)
			c.metrics.progressed.Store(true)
			outcome = sink.ErrStale
		case !slices.Contains(badFieldCodes, sqlstate.CodeOf(err)):
			return fmt.Errorf("--add-columns: %w", err)
		default:
			a.badFields[column.Name] = true
			c.warnings.once(fieldSubject(column), fmt.Sprintf("the field %.100q cannot become a column, and is not stored: %v", column.Name, err))
		}
	}
	return outcome
}

func fieldSubject(c records.Column) string { return fmt.Sprintf("field %.100q", c.Name) }
