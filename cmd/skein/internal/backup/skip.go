package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/cli/client"
)

// relationError is a failure that concerns one table, view or function.
type relationError struct {
	id catalog.TableID
	error
}

func (e *relationError) Unwrap() error { return e.error }

// blame attributes an error to a relation, unless the error is nil or not specific to the relation.
func blame(ctx context.Context, t *catalog.Table, err error) error {
	if err == nil || concernsAll(ctx, err) {
		return err
	}
	return &relationError{t.ID, err}
}

func concernsAll(ctx context.Context, err error) bool {
	return ctx.Err() != nil || client.MayRepeat(err)
}

// tolerate marks the relation that an error blames as skipped, if the restore may go on without it.
// Otherwise it returns the error. The caller must plan again before it uses the selection.
func (r *restore) tolerate(err error) error {
	var failure *relationError
	if !r.ContinueOnError || !errors.As(err, &failure) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.skipped[failure.id] == "" {
		r.skipped[failure.id] = brief(failure.error)
	}
	return nil
}

// spoiled maps the tables whose rows cannot be restored to the reason.
type spoiled map[catalog.TableID]error

func spoiledBy(damaged damage, tables []*rows) spoiled {
	lost := spoiled{}
	for _, t := range tables {
		files := filesOf([]*rows{t})
		if at := slices.IndexFunc(files, func(f file) bool { return damaged[f.ID()] != nil }); at >= 0 {
			lost[t.ID] = damaged[files[at].ID()]
		}
	}
	return lost
}

// skipDamaged skips the tables that have damaged files, or fails.
func (r *restore) skipDamaged(damaged damage, lost spoiled) error {
	if !r.ContinueOnError && len(damaged) > 0 {
		return fmt.Errorf("%w\nnothing was restored; --continue-on-error restores the other tables", damaged.err())
	}
	for id, err := range lost {
		r.skipped[id] = brief(err)
	}
	return r.plan()
}

// skippedError returns an error that lists the skipped relations, or nil.
func (r *restore) skippedError() error {
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(r.skipped)) {
		lines = append(lines, fmt.Sprintf("  %s: %s", describedMember(r.source, id), r.skipped[id]))
	}
	if lines = append(lines, r.skippedKeys...); lines == nil {
		return nil
	}
	for _, t := range r.tables {
		for _, key := range t.ForeignKeys {
			if r.skipped[key.Parent] != "" && !r.hasOutsideParent(key) {
				lines = append(lines, fmt.Sprintf("  foreign key %q of %s: it references %s", key.Name, described(t), r.source.Relation(key.Parent).QualifiedName()))
			}
		}
	}
	return fmt.Errorf("the restore is incomplete, because it has skipped:\n%s", strings.Join(lines, "\n"))
}
