package consume

import (
	"context"
	"fmt"
	"slices"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

// evolve ends the next transaction before the first record that changes the table. If that record is the next one,
// it makes the change and returns sink.ErrStale, because the records must be decoded again.
func (a *applier) evolve(ctx context.Context, d decoded, s *search) error {
	if lacksColumns := len(d.rows.Unknown)+len(d.rows.Members)+len(d.rows.Rejects) > 0; lacksColumns && a.consumer.Records.Registry != nil {
		if err := a.writer.CheckNotes(ctx); err != nil { // Another consumer may have met an alias.
			return err
		}
	}
	changes := d.rows.Changes
	from, _ := slices.BinarySearchFunc(changes, s.done, func(c records.Change, record int) int { return c.Record - record })
	change, err := a.decoder.NextChange(ctx, d.Records, changes[from:])
	switch {
	case err != nil || change == nil:
		return err
	case change.Record > s.done:
		s.end = min(s.end, change.Record)
		return nil
	}
	return a.makeChange(ctx, change)
}

// makeChange returns sink.ErrStale unless it fails.
func (a *applier) makeChange(ctx context.Context, change *records.Change) error {
	switch err := a.changeColumns(ctx, change.Columns); {
	case refusesChange(err):
		a.keepUnsaved(change.Columns, err)
	case err != nil:
		return err
	}
	a.consumer.metrics.progressed.Store(true)
	return sink.ErrStale
}

// refusesChange reports whether the same change of a table would fail again.
func refusesChange(err error) bool {
	return err != nil && (!transient(err) || sqlstate.CodeOf(err) == sqlstate.ProgramLimitExceeded)
}

// changeColumns makes the changes that the server allows, and notes that the other columns stay as they are.
func (a *applier) changeColumns(ctx context.Context, changes []records.ColumnChange) error {
	if err := a.writer.BeginAlter(ctx); err != nil {
		return err
	}
	var lines []string
	for _, change := range changes {
		done, refusal := a.writer.ChangeColumn(ctx, change)
		if refusal != nil && !refusesChange(refusal) {
			return refusal
		}
		if refusal != nil {
			if err := a.writer.KeepColumn(ctx, change); err != nil {
				return err
			}
			done = fmt.Sprintf("warning: column %q no longer follows the records, so those that do not fit it are rejected: %v", change.Name, refusal)
		}
		if done != "" {
			lines = append(lines, done)
		}
		if change.Absorbs != "" { // The other changes may name the dropped column. The record asks for them again.
			break
		}
	}
	if err := a.writer.CommitAlter(ctx); err != nil {
		return err
	}
	for _, change := range changes {
		a.consumer.Records.Unsaved.Forget(change.Name)
	}
	for _, line := range lines {
		a.consumer.Log(line)
	}
	return nil
}

// keepUnsaved holds the notes of columns in this process, because the user may not comment on the table.
func (a *applier) keepUnsaved(changes []records.ColumnChange, refusal error) {
	for _, change := range changes {
		note := change.Note.Fixed()
		a.consumer.Records.Unsaved.Set(change.Name, note)
		text := fmt.Sprintf("column %q keeps its type, so records that do not fit it are rejected: %v", change.Name, refusal)
		if len(note.Fields)+len(note.Members) > 0 {
			text = fmt.Sprintf("the other names of the field in column %q are known only until this consumer stops: %v; to keep them, let the table's owner run: %s",
				change.Name, refusal, a.writer.NoteStatement(change.Name, note))
		}
		a.consumer.warnings.once(text, text)
	}
}
