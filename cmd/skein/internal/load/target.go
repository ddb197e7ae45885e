package load

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/files/reader"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/sql"
	"skein/sqlstate"
)

type target struct {
	client.Table
	existing *arrow.Schema // the columns before the load; nil if there is no table
	appends  bool          // the existing table stays
	key      []string      // of a table that is created
	sortKey  string        // likewise
}

// qualified returns the table with the schema that a new session gives it.
func (t *target) qualified() client.Table {
	return client.Table{Schema: cmp.Or(t.Schema, catalog.DefaultSchema), Name: t.Name}
}

// lookUp finds the target table, and puts its columns into the reader's options.
func (l *loader) lookUp(ctx context.Context, c *client.Client, reading *reader.Options) error {
	t := &l.target
	schema, found, err := c.TableSchema(ctx, t.qualified())
	if _, down := errors.AsType[*client.UnreachableError](err); down && l.DryRun && l.Mode != client.Append {
		l.notice("no server answers, so the dry run assumes that the table does not exist")
		return nil
	}
	switch {
	case err != nil:
		return err
	case !found && l.Mode == client.Append && l.DryRun:
		l.notice(fmt.Sprintf("table %s does not exist; the load needs --create", l.Table))
	case !found && l.Mode == client.Append:
		// The list of tables leaves out those on which the user has no privilege.
		if _, err := c.Exec(ctx, "EXPLAIN INSERT INTO "+t.sqlName()+" DEFAULT VALUES"); sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
			return err
		}
		return sqlstate.New(sqlstate.UndefinedTable, "table %s does not exist; create it first or give --create", l.Table)
	case found && l.Mode == client.Create:
		return sqlstate.New(sqlstate.DuplicateTable, "table %s already exists", l.Table).WithHint("Use --mode append or --mode replace.")
	case found:
		t.existing, t.appends = SQLColumns(schema), l.Mode != client.Replace
	}
	if t.appends {
		reading.Table = t.existing
	}
	reading.Zone, err = firstValue(ctx, c, "SHOW TimeZone")
	return err
}

// SQLColumns restores what the Flight SQL metadata of a table says beyond the Arrow types.
func SQLColumns(schema *arrow.Schema) *arrow.Schema {
	fields := schema.Fields()
	for i := range fields {
		f := &fields[i]
		described := flightsql.ColumnMetadata{Data: &f.Metadata}
		length, _ := described.Precision()
		f.Type = reader.DeclaredType(*f)
		name, _ := f.Metadata.GetValue(numericconv.TypeKey)
		stored := f.Type
		if exact, err := catalog.ParseType(name); err == nil {
			f.Type = exact
		}
		f.Metadata = arrow.Metadata{}
		isInferred := coltype.IsNested(stored) && !coltype.HasNumeric(f.Type) && !arrow.TypeEqual(stored, f.Type)
		if isInferred {
			f.Metadata = reader.DocumentMetadata(stored)
		} else if f.Type.ID() == arrow.STRING && length > 0 {
			f.Metadata = arrow.MetadataFrom(map[string]string{reader.MaxLengthKey: strconv.Itoa(int(length))})
		}
	}
	return arrow.NewSchema(fields, nil)
}

func firstValue(ctx context.Context, c *client.Client, query string) (string, error) {
	r, err := c.Run(ctx, query)
	if err != nil {
		return "", err
	}
	defer r.Close()
	for {
		b, err := r.Next()
		if b == nil {
			return "", cmp.Or(err, fmt.Errorf("%s returned no row", query))
		}
		if b.NumRows() > 0 {
			return strings.Clone(b.Column(0).ValueStr(0)), nil
		}
	}
}

// decideKey sets the primary key of a new table, and warns of what else a replaced table loses.
func (l *loader) decideKey(ctx context.Context, c *client.Client) (err error) {
	t, wanted := &l.target, l.PrimaryKey
	t.key = nil
	var old []string
	if t.existing != nil && (wanted != nil || !t.appends) {
		if old, err = c.PrimaryKey(ctx, t.qualified()); err != nil {
			return err
		}
	}
	if t.appends {
		if wanted != nil && !slices.EqualFunc(wanted, old, strings.EqualFold) {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "table %s exists, and its primary key is (%s)", l.Table, identifiers(old)).
				WithHint("--primary-key applies to a table that the load creates. Leave it out, or give --mode replace.")
		}
		return nil
	}
	hint := "The columns are " + identifiers(fieldNames(l.dataset.Schema)) + "."
	if wanted == nil && old != nil {
		wanted, hint = old, "It is in the key of the table that is replaced. --primary-key names another key, and --primary-key '' none."
		l.notice(fmt.Sprintf("the new table keeps the primary key (%s); --primary-key overrides this", identifiers(old)))
	}
	for _, name := range wanted {
		at := columnNamed(l.dataset.Schema, name)
		if at < 0 {
			return sqlstate.New(sqlstate.UndefinedColumn, "the files have no column %q for the primary key", name).WithHint("%s", hint)
		}
		t.key = append(t.key, l.dataset.Schema.Field(at).Name)
		for _, layout := range l.dataset.Layouts {
			layout.Columns[at].NotNull = true
		}
	}
	if t.existing != nil {
		return l.tellOfReplacement(ctx, c)
	}
	return nil
}

func fieldNames(schema *arrow.Schema) (names []string) {
	for _, f := range schema.Fields() {
		names = append(names, f.Name)
	}
	return names
}

// columnNamed returns the column with a name, or else the first that differs in case.
func columnNamed(schema *arrow.Schema, name string) int {
	if exact := schema.FieldIndices(name); len(exact) > 0 {
		return exact[0]
	}
	return slices.IndexFunc(schema.Fields(), func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
}

// declarations finds what only DDL gives a table, in the text of SHOW CREATE TABLE.
var declarations = regexp.MustCompile(` (DEFAULT|CHECK|GENERATED|PARTITION BY RANGE) |(?i: (small|big)?serial\b)`)

// keyDeclarations finds the keys that a replacement loses, in the same text.
var keyDeclarations = regexp.MustCompile(` (UNIQUE|FOREIGN KEY|INDEX) `)

func (l *loader) tellOfReplacement(ctx context.Context, c *client.Client) error {
	t := &l.target
	var changes []string
	for _, old := range t.existing.Fields() {
		at := columnNamed(l.dataset.Schema, old.Name)
		if at < 0 {
			changes = append(changes, fmt.Sprintf("%q is dropped", old.Name))
		} else if now := l.dataset.Schema.Field(at); !arrow.TypeEqual(old.Type, now.Type) {
			changes = append(changes, fmt.Sprintf("%q changes from %s to %s", old.Name, catalog.TypeName(old.Type), catalog.TypeName(now.Type)))
		} else if !old.Nullable && now.Nullable && !slices.Contains(t.key, now.Name) {
			changes = append(changes, fmt.Sprintf("%q loses NOT NULL", old.Name))
		}
	}
	ddl, err := firstValue(ctx, c, "SHOW CREATE TABLE "+t.sqlName())
	if err != nil {
		return err
	}
	ddl, _, _ = strings.Cut(ddl, ";\nCREATE POLICY ") // The new table keeps the policies.
	if declarations.MatchString(ddl) {
		changes = append(changes, "defaults, checks, generated columns and partitioning are not kept")
	}
	if keyDeclarations.MatchString(ddl) {
		changes = append(changes, "unique keys, indexes and foreign keys are not kept")
	}
	if changes != nil {
		l.notice("the new table is defined by the files: " + strings.Join(changes, ", ") + "; TRUNCATE and an append keep the definition")
	}
	return nil
}

// settings returns the options of the ingest that creates the table.
func (l *loader) settings() (map[string]string, error) {
	settings := map[string]string{}
	if l.OnConflict != client.FailOnConflict {
		settings["skein.on_conflict"] = string(l.OnConflict)
	}
	types := map[string]string{}
	for _, f := range l.dataset.Schema.Fields() {
		if coltype.HasJSON(f.Type) || coltype.HasPacked(f.Type) {
			types[f.Name] = catalog.TypeName(f.Type)
		}
	}
	key, keyErr := json.Marshal(l.target.key)
	if len(l.target.key) > 0 {
		settings["skein.primary_key"] = string(key)
	}
	if l.target.sortKey != "" {
		settings["skein.sort_key"] = l.target.sortKey
	}
	declared, typesErr := json.Marshal(types)
	if len(types) > 0 {
		settings["skein.column_types"] = string(declared)
	}
	return settings, errors.Join(keyErr, typesErr)
}

func (t *target) sqlName() string {
	if t.Schema == "" {
		return identifier(t.Name)
	}
	return identifier(t.Schema) + "." + identifier(t.Name)
}

func identifier(name string) string {
	if _, reserved := slices.BinarySearch(sql.ReservedWords(), name); reserved {
		return sqllex.QuoteName(name)
	}
	return catalog.QuoteIdent(name)
}

func identifiers(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = identifier(name)
	}
	return strings.Join(quoted, ", ")
}
