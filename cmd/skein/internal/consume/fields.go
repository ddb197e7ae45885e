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

// addColumns carries out --add-columns. It returns sink.ErrStale if the records must be decoded again.
func (a *applier) addColumns(ctx context.Context, unknown []records.Column) (outcome error) {
	c, schema := a.consumer, a.writer.Table().Schema
	for _, column := range unknown {
		if !c.AddColumns || schema.HasField(column.Name) {
			continue
		}
		switch err := a.session.AddColumn(ctx, column); {
		case err == nil:
			c.logf("added the column %q of type %s", column.Name, column.Type)
			outcome = sink.ErrStale
		case !slices.Contains(badFieldCodes, sqlstate.CodeOf(err)):
			return fmt.Errorf("--add-columns: %w", err)
		default:
			c.warnings.once(fieldSubject(column), fmt.Sprintf("the field %.100q cannot become a column, and is not stored: %v", column.Name, err))
		}
	}
	return outcome
}

func fieldSubject(c records.Column) string { return fmt.Sprintf("field %.100q", c.Name) }
