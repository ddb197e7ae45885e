package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// definition is what the rows of a batch depend on.
type definition struct {
	records.Table
	// drawn are the serial and identity columns.
	drawn []string
	// restricted says that policies apply to the session's upserts and deletions.
	restricted bool
}

func (d definition) equal(o definition) bool {
	sameColumns := d.Schema.Equal(o.Schema) && slices.Equal(d.Key, o.Key) && slices.Equal(d.Padded, o.Padded)
	return sameColumns && d.restricted == o.restricted && slices.Equal(d.Defaults, o.Defaults) && slices.Equal(d.Generated, o.Generated) && slices.Equal(d.drawn, o.drawn)
}

func (s *Session) describe(ctx context.Context) (d definition, err error) {
	var visible bool
	d.Schema, visible, err = s.client.TableSchema(ctx, s.table)
	if err != nil {
		return d, err
	}
	if !visible {
		return d, sqlstate.New(sqlstate.InsufficientPrivilege, "table %s was dropped, or the user has no privilege on it", quoted(s.table)).WithHint("Grant INSERT on it.")
	}
	d.Key, err = s.client.PrimaryKey(ctx, s.table)
	if err != nil {
		return d, err
	}
	d.Cascades, d.CascadesUpdates, err = s.cascades(ctx)
	if err != nil {
		return d, err
	}
	d.Padded, err = s.paddedKeys(ctx, d)
	if err != nil {
		return d, err
	}
	d.restricted, err = s.isRestricted(ctx)
	if err != nil {
		return d, err
	}
	d.Zone = s.zone
	// Any domain may have a default.
	rows, err := s.query(ctx, "SELECT column_name, is_generated, is_identity, coalesce(column_default, domain_name) FROM information_schema.columns WHERE "+
		named(s.table)+" ORDER BY ordinal_position")
	for _, r := range rows {
		switch name, generated, identity, initial := r[0], r[1] == "ALWAYS", r[2] == "YES", r[3]; {
		case generated:
			d.Generated = append(d.Generated, name)
		case identity || strings.HasPrefix(initial, "nextval("):
			d.Defaults, d.drawn = append(d.Defaults, name), append(d.drawn, name)
		case initial != "":
			d.Defaults = append(d.Defaults, name)
		}
	}
	return d, err
}

func (s *Session) isRestricted(ctx context.Context) (bool, error) {
	if s.moved.Name == "" {
		return false, nil
	}
	rows, err := s.query(ctx, "SELECT row_security_active("+sqllex.QuoteString(quoted(s.table))+")")
	return err == nil && rows[0][0] == "true", err
}

// cascades reports whether foreign keys act on deletions from the table, and on updates that keep its primary key.
func (s *Session) cascades(ctx context.Context) (deletes, updates bool, _ error) {
	rows, err := s.query(ctx, fmt.Sprintf(`SELECT confdeltype IN ('c', 'n', 'd'), confupdtype IN ('c', 'n', 'd')
		AND conindid NOT IN (SELECT conindid FROM pg_catalog.pg_constraint WHERE contype = 'p' AND conrelid = to_regclass(%[1]s))
		FROM pg_catalog.pg_constraint WHERE contype = 'f' AND confrelid = to_regclass(%[1]s)`, sqllex.QuoteString(quoted(s.table))))
	for _, r := range rows {
		deletes, updates = deletes || r[0] == "true", updates || r[1] == "true"
	}
	return deletes, updates, err
}

// Unused reports whether neither the target table nor its offsets exist.
func (s *Session) Unused(ctx context.Context) (bool, error) {
	ids, err := s.identify(ctx)
	return ids.table == "" && ids.offsets == "", err
}

// prepare creates the target's companions. It looks first, because IF NOT EXISTS needs the privilege to create.
func (s *Session) prepare(ctx context.Context) (identity, error) {
	ids, err := s.identify(ctx)
	if err != nil {
		return ids, err
	}
	if ids.table == "" {
		return ids, s.missing(ids)
	}
	if ids.offsets == "" {
		err = s.exec(ctx, "CREATE TABLE IF NOT EXISTS "+quoted(s.offsets)+offsetsDefinition)
	}
	if ids.rejects == "" && err == nil {
		err = s.exec(ctx, "CREATE TABLE IF NOT EXISTS "+quoted(s.rejects)+rejectsDefinition)
	}
	if err != nil {
		return ids, fmt.Errorf("creating %s and %s: %w", quoted(s.offsets), quoted(s.rejects), err)
	}
	if s.moved.Name != "" && ids.moved == "" {
		if err := s.exec(ctx, "CREATE TABLE IF NOT EXISTS "+quoted(s.moved)+movedDefinition); err != nil {
			return ids, fmt.Errorf("creating %s: %w", quoted(s.moved), err)
		}
	}
	if s.versions.Name != "" && ids.versions == "" {
		if err := s.exec(ctx, "CREATE TABLE IF NOT EXISTS "+quoted(s.versions)+versionsDefinition); err != nil {
			return ids, fmt.Errorf("creating %s: %w", quoted(s.versions), err)
		}
	}
	if ids, err = s.identify(ctx); err != nil {
		return ids, err
	}
	return ids, s.checkOwners(ctx)
}

func (s *Session) missing(ids identity) error {
	err := sqlstate.New(sqlstate.UndefinedTable, "table %s does not exist", quoted(s.table))
	if ids.offsets == "" {
		return err.WithHint("Create it, or add --create.")
	}
	return err.WithHint("If it was renamed, rename %s and %s likewise, and change --table. If it was dropped, use UNDROP TABLE, or drop those two to start over.", quoted(s.offsets), quoted(s.rejects))
}
