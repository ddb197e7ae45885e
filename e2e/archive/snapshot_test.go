package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/e2e/internal/dbstate"
	"skein/e2e/internal/randomsql"
	"skein/internal/metastore"
)

// snapshot is what a database has shown at a moment.
type snapshot struct {
	at          moment
	catalog     *metastore.MetaSnapshot
	definitions map[string]string
	rows        map[string][]string // of tables and materialized views
}

// snapshot reads the present state. Rows may change meanwhile, but definitions may not.
func (db *database) snapshot() *snapshot {
	db.t.Helper()
	s := db.describe()
	s.rows = db.rowsAsOf(s.catalog.Tables, s.at)
	return s
}

// describe is snapshot without the rows.
func (db *database) describe() *snapshot {
	db.t.Helper()
	s := &snapshot{catalog: db.catalog()} // The positions of sequences must be from before the moment.
	s.at = db.now()
	s.definitions = retried(db.t, "reading the definitions", func(ctx context.Context) (map[string]string, error) { return dbstate.Definitions(ctx, db.sql) })
	return s
}

func (db *database) catalog() *metastore.MetaSnapshot {
	db.t.Helper()
	return retried(db.t, "reading the catalog", func(ctx context.Context) (*metastore.MetaSnapshot, error) { return dbstate.Catalog(ctx, db.sql) })
}

func (db *database) rowsAsOf(tables []*catalog.Table, at moment) map[string][]string {
	db.t.Helper()
	rows := map[string][]string{}
	for _, table := range tables {
		if table.View != nil && table.View.Unpopulated {
			continue
		}
		query := fmt.Sprintf("SELECT * FROM %s AS OF SYSTEM TIME '%s'", randomsql.Name(table), at)
		rows[table.QualifiedName()] = retried(db.t, "reading rows", func(ctx context.Context) ([]string, error) { return dbstate.Rows(ctx, db.sql, query) })
	}
	return rows
}

// compare returns the differences between the snapshot and a restored database.
func (s *snapshot) compare(target *database) error {
	target.t.Helper()
	return s.diff(target.snapshot())
}

func (s *snapshot) diff(restored *snapshot) error {
	err := errors.Join(diffByName("definition", s.definitions, restored.definitions), diffByName("rows", s.rows, restored.rows), sequencesBehind(s.catalog, restored.catalog))
	if err != nil {
		return fmt.Errorf("the restore to %s differs (-source +restored):\n%w", s.at, err)
	}
	return nil
}

func diffByName[T any](what string, want, got map[string]T) error {
	names := slices.AppendSeq(slices.Collect(maps.Keys(want)), maps.Keys(got))
	slices.Sort(names)
	var all []error
	for _, name := range slices.Compact(names) {
		if diff := cmp.Diff(want[name], got[name]); diff != "" {
			all = append(all, fmt.Errorf("%s of %s:\n%s", what, name, diff))
		}
	}
	return errors.Join(all...)
}

// sequencesBehind reports the restored sequences that would repeat a value. One that cycles does so by design.
func sequencesBehind(source, restored *metastore.MetaSnapshot) error {
	var all []error
	for _, want := range source.Sequences {
		for _, got := range restored.Sequences {
			if got.QualifiedName() == want.QualifiedName() && !want.Cycle && isBehind(got, want) {
				all = append(all, fmt.Errorf("sequence %s is at %d (called: %t), behind %d (called: %t)", got.QualifiedName(), got.Last, got.Called, want.Last, want.Called))
			}
		}
	}
	return errors.Join(all...)
}

func isBehind(a, b *metastore.SequenceState) bool {
	if a.Last == b.Last {
		return b.Called && !a.Called
	}
	return (a.Last < b.Last) == (b.Increment > 0)
}
