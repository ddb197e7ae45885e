package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

const (
	// enumComment precedes the enumOrigin in the comment of an enum type.
	enumComment = "Created by skein mirror: "
	// maxEnumNames bounds the names that are tried for an enum type.
	maxEnumNames = 100
)

// enumOrigin identifies the source type of an enum in Skein. It commits together with the enum's labels.
type enumOrigin struct {
	Mirror string
	Type   uint32
	Labels []uint32 // the OID of each label in order, or 0 for one that the source lacks
}

// createEnums gives each enum column a type in Skein that has its labels in their order. It runs outside a transaction.
func (s *session) createEnums(ctx context.Context, t *table) error {
	s.enums.Lock()
	defer s.enums.Unlock()
	for i := range t.Columns {
		if c := &t.Columns[i]; c.Target.Enum {
			if err := s.createEnum(ctx, t, c); err != nil {
				return fmt.Errorf("mirroring the enum %s: %w", c.TypeName, err)
			}
		}
	}
	return nil
}

func (s *session) createEnum(ctx context.Context, t *table, c *column) error {
	if c.Target.EnumName != "" { // The column has rows of this type.
		if fits, err := s.fitEnum(ctx, t, c); err != nil || fits {
			return err
		}
		return needsCopy("its labels have another order in Skein")
	}
	c.Target.EnumSchema, c.Target.EnumName = cmp.Or(s.Schema, c.BaseSchema), c.BaseName
	for n := 1; n <= maxEnumNames; n++ {
		c.Target.Name = sqllex.QuoteName(c.Target.EnumSchema, c.Target.EnumName) + c.brackets()
		fits, err := s.fitEnum(ctx, t, c)
		if fits && n > 1 {
			s.warnf("the enum %s is %s in Skein, where another type has its name", c.TypeName, c.Target.Name)
		}
		if err != nil || fits {
			return err
		}
		c.Target.EnumName = fmt.Sprintf("%s_%d", strings.ToValidUTF8(c.BaseName[:min(len(c.BaseName), 58)], ""), n+1)
	}
	return sqlstate.New(sqlstate.DuplicateObject, "Skein has no free name for it").WithHint("Drop unused types, or store the column with --text.")
}

// readEnum returns the labels of a type in Skein, or none. The origin is zero for a user's type.
func (t *target) readEnum(ctx context.Context, of sqlType) (labels []string, origin enumOrigin, _ error) {
	err := t.eachRow(ctx, `SELECT enumlabel, CASE WHEN enumsortorder = 1 THEN description END FROM pg_catalog.pg_enum JOIN pg_catalog.pg_type t ON t.oid = enumtypid
		JOIN pg_catalog.pg_namespace n ON n.oid = typnamespace LEFT JOIN pg_catalog.pg_description ON objoid = t.oid
		WHERE nspname = $1 AND typname = $2 ORDER BY enumsortorder`, parameters(of.EnumSchema, of.EnumName), func(r row) {
		labels = append(labels, r[0].text)
		if text, ok := strings.CutPrefix(r[1].text, enumComment); ok && json.Unmarshal([]byte(text), &origin) != nil {
			origin = enumOrigin{}
		}
	})
	if len(origin.Labels) != len(labels) { // A user has added a label.
		origin = enumOrigin{}
	}
	return labels, origin, err
}

// fitEnum creates or alters the type that a column's target names. It returns false if that name cannot have the labels.
func (s *session) fitEnum(ctx context.Context, t *table, c *column) (bool, error) {
	labels, origin, err := s.target.readEnum(ctx, c.Target)
	ours := origin.Mirror == s.target.state.ID
	if err == nil && ours && origin.Type != c.Base { // The source type was replaced, so the enum is reused for the new type.
		if ours, err = pgsource.Value[bool](ctx, s.source.Conn, "SELECT NOT EXISTS (SELECT FROM pg_enum WHERE enumtypid = $1)", origin.Type); !ours {
			return false, err
		}
		clear(origin.Labels)
	}
	if err != nil || len(labels) > 0 && origin.Mirror == "" {
		return false, err
	}
	name, oids := sqllex.QuoteName(c.Target.EnumSchema, c.Target.EnumName), map[string]uint32{}
	var statements []string
	if ours {
		renames := renamedLabels(labels, origin.Labels, c.Labels)
		if len(renames) > 0 { // An old snapshot must not undo a rename.
			if changed, err := s.source.outdated(ctx, fingerprints{c.Base: t.Fingerprints[c.Base]}); err != nil || len(changed) > 0 {
				return false, cmp.Or(err, errChanged)
			}
		}
		for i, label := range labels {
			oids[label] = origin.Labels[i]
		}
		var additions []string
		additions, labels = addedLabels(labels, c.LabelOrder)
		for _, action := range append(renames, additions...) {
			statements = append(statements, "ALTER TYPE "+name+" "+action)
		}
		if ours = labels != nil; ours && len(statements) == 0 && origin.Type == c.Base {
			return true, nil
		}
	}
	if !ours {
		if statements, labels = nil, c.LabelOrder; origin.Mirror != "" {
			statements = []string{"DROP TYPE " + name} // The statement fails while the type is in use.
		}
		statements = append(statements, "CREATE TYPE "+name+" AS ENUM ("+join(labels, ", ", func(_ int, l string) string { return sqllex.QuoteString(l) })+")")
	}
	for oid, label := range c.Labels {
		oids[label] = uint32(cell{text: oid}.integer())
	}
	origin = enumOrigin{Mirror: s.target.state.ID, Type: c.Base}
	for _, label := range labels {
		origin.Labels = append(origin.Labels, oids[label])
	}
	comment, _ := json.Marshal(origin) // this type has no value that fails
	return s.target.defineType(ctx, c.Target.EnumSchema, append(statements, "COMMENT ON TYPE "+name+" IS "+sqllex.QuoteString(enumComment+string(comment))))
}

// defineType runs statements as one transaction. It returns false if the type's name is not available.
func (t *target) defineType(ctx context.Context, schema string, statements []string) (bool, error) {
	if err := t.createSchema(ctx, schema); err != nil {
		return false, err
	}
	t.open = true
	err := t.exec(ctx, "BEGIN; %s; COMMIT", strings.Join(statements, "; "))
	t.open = err != nil
	if !t.open {
		return true, nil
	}
	if code := sqlstate.CodeOf(err); slices.Contains([]sqlstate.Code{sqlstate.DuplicateObject, sqlstate.DuplicateTable, sqlstate.ReservedName, sqlstate.DependentObjects}, code) ||
		code == sqlstate.InsufficientPrivilege && strings.HasPrefix(statements[0], "DROP") {
		err = nil
	}
	return false, cmp.Or(err, t.rollback(ctx))
}

// renamedLabels renames labels to their wanted names, and returns the ALTER TYPE actions for that, which also update
// views and policies. The actions use temporary names, because two labels can swap names.
func renamedLabels(labels []string, oids []uint32, wanted map[string]string) []string {
	var first, second []string
	for i, oid := range oids {
		if label, ok := wanted[fmt.Sprint(oid)]; ok && label != labels[i] {
			temporary := sqllex.QuoteString(fmt.Sprint("_mirror_", oid))
			first = append(first, "RENAME VALUE "+sqllex.QuoteString(labels[i])+" TO "+temporary)
			second, labels[i] = append(second, "RENAME VALUE "+temporary+" TO "+sqllex.QuoteString(label)), label
		}
	}
	return append(first, second...)
}

// addedLabels returns the ALTER TYPE actions that add the wanted labels, and the resulting labels, or nil if the orders
// conflict.
func addedLabels(labels, wanted []string) (actions, result []string) {
	last, place := -1, " BEFORE "+sqllex.QuoteString(labels[0])
	for _, label := range wanted {
		switch at := slices.Index(labels, label); {
		case at < 0:
			last++
			actions, labels = append(actions, "ADD VALUE "+sqllex.QuoteString(label)+place), slices.Insert(labels, last, label)
		case at < last:
			return nil, nil
		default:
			last = at
		}
		place = " AFTER " + sqllex.QuoteString(label)
	}
	return actions, labels
}
