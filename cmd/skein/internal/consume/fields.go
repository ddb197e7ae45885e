package consume

import (
	"context"
	"fmt"
	"math"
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
//
// A column must not change the outcome of earlier records. It could do that for a reject, and the column for a second
// spelling would take that field from them. Such a column waits until its record is the first of a transaction,
// and stop is that record if no other column comes earlier.
func (a *applier) newColumns(accepted []part, rejects []records.Reject) (columns []records.Addition, stop int) {
	for i := 0; a.consumer.AddColumns && i < len(accepted) && len(columns) == 0 && stop == 0; i++ {
		p := accepted[i]
		firstReject := p.firstReject(rejects)
		for j, column := range p.Additions {
			if a.badFields[column.Name] || a.writer.Table().Schema.HasField(column.Name) {
				continue
			}
			record := p.from + column.First
			if record > firstReject || p.Unknown[j].Respelled && record > accepted[0].from {
				columns, stop = slices.DeleteFunc(columns, func(c records.Addition) bool { return c.First >= column.First }), record
				break
			}
			columns = append(columns, column)
		}
	}
	return columns, stop
}

// firstReject returns the first record of some rejects, except for those that only lack the part's new columns.
func (p part) firstReject(rejects []records.Reject) int {
	first := math.MaxInt
	for i := 0; len(p.Additions) > 0 && i < len(rejects); i++ {
		record := rejects[i].Record
		if record < first && !slices.ContainsFunc(p.Additions, func(c records.Addition) bool { return p.from+c.First == record }) {
			first = record
		}
	}
	return first
}

// addColumns returns sink.ErrStale if the records must be decoded again.
func (a *applier) addColumns(ctx context.Context, columns []records.Addition, whole *records.Batch) error {
	c := a.consumer
	if err := a.writer.BeginAlter(ctx); err != nil {
		return fmt.Errorf("--add-columns: %w", err)
	}
	large, err := a.session.HasMoreRows(ctx, sink.MaxRewrittenRows/2) // The half leaves room for the rest of the batch.
	if err != nil {
		return fmt.Errorf("--add-columns: %w", err)
	}
	holdMixtures(columns, whole)
	if wide := a.writer.Table().Schema.NumFields()+len(columns) > records.MaxNotedColumns; large || wide {
		fixTypes(columns, whole)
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
		if column.Doubt != "" {
			c.warnings.once("default "+column.Name, fmt.Sprintf("column %q %s", column.Name, column.Doubt))
		}
	}
	c.metrics.progressed.Store(true)
	return sink.ErrStale
}

// holdMixtures gives columns the type text or jsonb if their values in a whole batch need that.
func holdMixtures(columns []records.Addition, whole *records.Batch) {
	for i, column := range columns {
		at := slices.IndexFunc(whole.Additions, func(c records.Addition) bool { return c.Name == column.Name })
		if at >= 0 && whole.Additions[at].HoldsAll() && !column.HoldsAll() {
			columns[i] = whole.Additions[at]
		}
	}
}

// fixTypes gives columns that cannot be widened the types for a whole batch, which shows more values.
func fixTypes(columns []records.Addition, whole *records.Batch) {
	for i := range columns {
		column := &columns[i]
		if at := slices.IndexFunc(whole.Unknown, func(c records.Column) bool { return c.Name == column.Name }); at >= 0 && whole.Unknown[at].Type != column.Type {
			column.Type, column.Default = whole.Unknown[at].Type, whole.Unknown[at].Default
		}
		column.Note = column.Note.Fixed()
	}
}

// addValidColumns returns the columns that it has added. It finds the bad fields by bisection.
func (a *applier) addValidColumns(ctx context.Context, columns []records.Addition) ([]records.Addition, error) {
	refusal := a.session.AddColumns(ctx, columns)
	if refusal == nil || !slices.Contains(badFieldCodes, sqlstate.CodeOf(refusal)) {
		return columns, refusal
	}
	if column := columns[0]; len(columns) == 1 {
		a.badFields[column.Name] = true
		a.consumer.warnings.once(fieldSubject(column.Column), fmt.Sprintf("the field %.100q cannot become a column, and is not stored: %v", column.Name, refusal))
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
