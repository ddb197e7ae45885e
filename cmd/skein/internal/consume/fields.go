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

// part is a range of a batch that the server has accepted.
type part struct {
	*records.Batch
	from int
}

// newColumns returns the columns that --add-columns owes to the first accepted part of a batch that needs any.
// Their types are those for the whole batch, which shows more values.
//
// The column for a second spelling would take that field from the records before it. So it waits until its record is
// the first of a transaction, and stop is that record if no other column comes earlier.
func (a *applier) newColumns(accepted []part, whole *records.Batch) (columns []records.Column, stop int) {
	for i := 0; a.consumer.AddColumns && i < len(accepted) && len(columns) == 0 && stop == 0; i++ {
		for _, column := range accepted[i].Unknown {
			if a.badFields[column.Name] || a.writer.Table().Schema.HasField(column.Name) {
				continue
			}
			if at := slices.IndexFunc(whole.Unknown, func(c records.Column) bool { return c.Name == column.Name }); at >= 0 {
				column.Type, column.Default = whole.Unknown[at].Type, whole.Unknown[at].Default
			}
			if record := accepted[i].from + column.First; column.Respelled && record > accepted[0].from {
				columns, stop = slices.DeleteFunc(columns, func(c records.Column) bool { return c.First >= column.First }), record
				break
			}
			columns = append(columns, column)
		}
	}
	return columns, stop
}

// addColumns returns sink.ErrStale if the records must be decoded again.
func (a *applier) addColumns(ctx context.Context, columns []records.Column) error {
	c := a.consumer
	if err := a.writer.BeginAlter(ctx); err != nil {
		return fmt.Errorf("--add-columns: %w", err)
	}
	added, err := a.addValidColumns(ctx, columns)
	if err != nil {
		return fmt.Errorf("--add-columns: %w", err)
	}
	if err := a.writer.CommitAlter(ctx); err != nil || len(added) == 0 {
		return err
	}
	for _, column := range added {
		c.logf("added the column %q of type %s", column.Name, column.Type)
	}
	c.metrics.progressed.Store(true)
	return sink.ErrStale
}

// addValidColumns returns the columns that it has added. It finds the bad fields by bisection.
func (a *applier) addValidColumns(ctx context.Context, columns []records.Column) ([]records.Column, error) {
	refusal := a.session.AddColumns(ctx, columns)
	if refusal == nil || !slices.Contains(badFieldCodes, sqlstate.CodeOf(refusal)) {
		return columns, refusal
	}
	if column := columns[0]; len(columns) == 1 {
		a.badFields[column.Name] = true
		a.consumer.warnings.once(fieldSubject(column), fmt.Sprintf("the field %.100q cannot become a column, and is not stored: %v", column.Name, refusal))
		return nil, nil
	}
	head, err := a.addValidColumns(ctx, columns[:len(columns)/2])
	if err != nil {
		return nil, err
	}
	tail, err := a.addValidColumns(ctx, columns[len(columns)/2:])
	return slices.Concat(head, tail), err
}

func fieldSubject(c records.Column) string { return fmt.Sprintf("field %.100q", c.Name) }
