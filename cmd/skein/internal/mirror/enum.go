package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

const (
	// enumComment marks the enum types to which mirrors may add labels.
	enumComment = "Created by skein mirror"
	// mostEnumNames bounds the names that are tried for an enum type.
	mostEnumNames = 100
)

// createEnums gives each enum column a type in Skein that has its labels in their order. It runs outside a transaction.
// Labels are only ever added, so the rows of other tables keep their meaning.
func (s *session) createEnums(ctx context.Context, t *table) error {
	s.enums.Lock()
	defer s.enums.Unlock()
	for i := range t.Columns {
		c := &t.Columns[i]
		if !c.Target.Enum {
			continue
		}
		schema := cmp.Or(s.Schema, c.BaseSchema)
		var fits bool
		var err error
		if c.Target.EnumName != "" { // The column has rows of this type.
			if fits, err = s.target.fitEnum(ctx, c.Target.EnumSchema, c.Target.EnumName, c.LabelOrder); err == nil && !fits {
				err = needsCopy("the labels of %s have another order in Skein", c.TypeName)
			}
		}
		for n := 1; err == nil && !fits; n++ {
			name := c.BaseName
			if n > mostEnumNames {
				return sqlstate.New(sqlstate.DuplicateObject, "Skein has no free name for the enum %s", c.TypeName).WithHint("Drop unused types, or store the column with --text.")
			} else if n > 1 {
				name = fmt.Sprintf("%s_%d", strings.ToValidUTF8(name[:min(len(name), 58)], ""), n)
			}
			fits, err = s.target.fitEnum(ctx, schema, name, c.LabelOrder)
			c.Target.EnumSchema, c.Target.EnumName, c.Target.Name = schema, name, sqllex.QuoteName(schema, name)+c.brackets()
		}
		if err != nil {
			return fmt.Errorf("creating the enum %s in Skein: %w", c.TypeName, err)
		}
	}
	return nil
}

// fitEnum creates or extends the type of a name. It returns false if that name cannot have the labels.
func (t *target) fitEnum(ctx context.Context, schema, name string, labels []string) (bool, error) {
	rows, err := t.query(ctx, `SELECT enumlabel, description FROM pg_catalog.pg_enum JOIN pg_catalog.pg_type t ON t.oid = enumtypid
		JOIN pg_catalog.pg_namespace n ON n.oid = typnamespace LEFT JOIN pg_catalog.pg_description ON objoid = t.oid
		WHERE nspname = $1 AND typname = $2 ORDER BY enumsortorder`, parameters(schema, name))
	if err != nil {
		return false, err
	}
	qualified := sqllex.QuoteName(schema, name)
	var statements []string
	if len(rows) == 0 {
		if err := t.createSchema(ctx, schema); err != nil {
			return false, err
		}
		statements = []string{"CREATE TYPE " + qualified + " AS ENUM (" + join(labels, ", ", func(_ int, l string) string { return sqllex.QuoteString(l) }) + ")",
			"COMMENT ON TYPE " + qualified + " IS " + sqllex.QuoteString(enumComment)}
	} else {
		var existing []string
		for _, r := range rows {
			existing = append(existing, r[0].text)
		}
		additions, ok := addedLabels(existing, labels)
		if !ok || len(additions) == 0 || rows[0][1].text != enumComment {
			return ok && len(additions) == 0, nil
		}
		for _, addition := range additions {
			statements = append(statements, "ALTER TYPE "+qualified+" ADD VALUE "+addition)
		}
	}
	t.open = true
	err = t.exec(ctx, "BEGIN; %s; COMMIT", strings.Join(statements, "; "))
	if t.open = err != nil; !t.open {
		return true, nil
	}
	if code := sqlstate.CodeOf(err); code == sqlstate.DuplicateObject || code == sqlstate.DuplicateTable || code == sqlstate.ReservedName {
		err = nil
	}
	return false, cmp.Or(err, t.rollback(ctx))
}

// addedLabels returns the clauses of ADD VALUE that give a type the wanted labels. It returns false if their orders conflict.
func addedLabels(existing, wanted []string) (clauses []string, ok bool) {
	last, place := -1, " BEFORE "+sqllex.QuoteString(existing[0])
	for _, label := range wanted {
		switch at := slices.Index(existing, label); {
		case at < 0:
			clauses = append(clauses, sqllex.QuoteString(label)+place)
		case at < last:
			return nil, false
		default:
			last = at
		}
		place = " AFTER " + sqllex.QuoteString(label)
	}
	return clauses, true
}
