package sink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// MaxRewrittenRows bounds the tables that a consumer rewrites for a record. A rewrite blocks all writers, and needs room for a copy.
const MaxRewrittenRows = 1_000_000

// Create creates the target table, unless another consumer was first. It returns the statement.
func (s *Session) Create(ctx context.Context, columns []records.Addition, key []string, sortKey string) (string, error) {
	var parts []string
	for _, c := range columns {
		parts = append(parts, columnDefinition(c.Column))
	}
	if len(key) > 0 {
		parts = append(parts, "PRIMARY KEY ("+nameList(key)+")")
	}
	definition := fmt.Sprintf("%s (%s)", quoted(s.table), strings.Join(parts, ", "))
	if sortKey != "" {
		definition += " WITH (sort_key = " + sqllex.QuoteString(sortKey) + ")"
	}
	// With IF NOT EXISTS, the notes could go to the other consumer's columns.
	err := s.exec(ctx, "BEGIN; CREATE TABLE "+definition+s.notesOf(columns)+"; COMMIT")
	if sqlstate.CodeOf(err) == sqlstate.DuplicateTable {
		err = s.exec(ctx, "ROLLBACK")
	}
	return "CREATE TABLE IF NOT EXISTS " + definition, err
}

// BeginAlter starts a transaction that changes columns. It fails with ErrStale if the table has changed, because another
// consumer may have added the same field in another spelling.
func (w *Writer) BeginAlter(ctx context.Context) error {
	if err := w.session.exec(ctx, "BEGIN; LOCK TABLE "+quoted(w.session.table)); err != nil {
		return err
	}
	if err := w.checkTables(ctx); err != nil {
		return err
	}
	return w.CheckNotes(ctx)
}

// CheckNotes fails with ErrStale if the comment of a column has changed, which leaves the table's version as it is.
func (w *Writer) CheckNotes(ctx context.Context) error {
	schema, visible, err := w.session.client.TableSchema(ctx, w.session.table)
	if err == nil && (!visible || !schema.Equal(w.definition.Schema)) {
		return ErrStale
	}
	return err
}

// CommitAlter commits that transaction.
func (w *Writer) CommitAlter(ctx context.Context) error { return w.session.exec(ctx, "COMMIT") }

// AddColumns adds all of some columns to the target table, or none.
func (s *Session) AddColumns(ctx context.Context, columns []records.Addition) error {
	actions := make([]string, len(columns))
	for i, c := range columns {
		actions[i] = "ADD COLUMN " + columnDefinition(c.Column)
	}
	return s.atomically(ctx, func() error {
		return s.exec(ctx, s.alter(actions...)+s.notesOf(columns))
	})
}

func columnDefinition(c records.Column) string {
	text := sqllex.QuoteName(c.Name) + " " + c.Type
	if c.Default != "" {
		text += " DEFAULT " + c.Default
	}
	return text
}

func (s *Session) alter(actions ...string) string {
	return "ALTER TABLE " + quoted(s.table) + " " + strings.Join(actions, ", ")
}

// atomically undoes the statements of a change that fails, so that the transaction can go on.
func (s *Session) atomically(ctx context.Context, change func() error) error {
	if err := s.exec(ctx, "SAVEPOINT columns"); err != nil {
		return err
	}
	if err := change(); err != nil {
		return cmp.Or(s.exec(ctx, "ROLLBACK TO columns; RELEASE columns"), err)
	}
	return s.exec(ctx, "RELEASE columns")
}

// notesOf returns the statements that store the notes of new columns, each after a semicolon.
func (s *Session) notesOf(columns []records.Addition) string {
	var statements strings.Builder
	for _, c := range columns {
		if comment := c.Note.In(""); comment != "" {
			statements.WriteString("; " + s.commentOn(c.Name, comment))
		}
	}
	return statements.String()
}

func (s *Session) commentOn(column, text string) string {
	return fmt.Sprintf("COMMENT ON COLUMN %s.%s IS %s", quoted(s.table), sqllex.QuoteName(column), sqllex.QuoteString(text))
}

// NoteStatement returns the statement that stores a column's note, and keeps the rest of its comment.
func (w *Writer) NoteStatement(column string, note records.Note) string {
	fields, _ := w.definition.Schema.FieldsByName(column)
	return w.session.commentOn(column, note.In(records.CommentOf(fields[0])))
}

// HasMoreRows reports whether the target table has more than n rows.
func (s *Session) HasMoreRows(ctx context.Context, n int) (bool, error) {
	return s.hasRow(ctx, fmt.Sprint("OFFSET ", n))
}

func (s *Session) hasRow(ctx context.Context, clause string) (bool, error) {
	rows, err := s.query(ctx, fmt.Sprintf("SELECT 1 FROM %s %s LIMIT 1", quoted(s.table), clause))
	return len(rows) > 0, err
}

// ChangeColumn makes all of a change or none, after BeginAlter. It describes what has changed besides the note.
func (w *Writer) ChangeColumn(ctx context.Context, c records.ColumnChange) (done string, _ error) {
	s := w.session
	err := s.atomically(ctx, func() (err error) {
		switch {
		case c.Absorbs != "":
			c.Note.Fields = slices.Concat(c.Note.Fields, []string{c.Absorbs}, c.AbsorbedNote.Fields)
			c.Note.Inferred = catalog.TypeName(c.From)
			err = w.absorb(ctx, c)
			done = fmt.Sprintf("moved the column %q into %q, because an alias shows that they hold one field", c.Absorbs, c.Name)
		case c.To != nil:
			c.Note.Inferred, err = w.retype(ctx, c)
			done = fmt.Sprintf("changed the type of column %q to %s", c.Name, c.Note.Inferred)
		}
		if err != nil {
			return err
		}
		return s.exec(ctx, w.NoteStatement(c.Name, c.Note))
	})
	return done, err
}

// KeepColumn notes that a change is not possible, so that no record asks for it again.
func (w *Writer) KeepColumn(ctx context.Context, c records.ColumnChange) error {
	return w.session.exec(ctx, w.NoteStatement(c.Name, c.Note.Fixed()))
}

// prepareRewrite fails if the table is too large to rewrite.
func (s *Session) prepareRewrite(ctx context.Context) error {
	switch large, err := s.HasMoreRows(ctx, MaxRewrittenRows); {
	case err != nil:
		return err
	case large:
		return sqlstate.New(sqlstate.ObjectNotInState, "the consumer does not rewrite a table of more than %d rows", MaxRewrittenRows).WithHint("Use ALTER TABLE.")
	}
	return s.setTimeout(ctx, "SET LOCAL statement_timeout = 0") // No smaller batch makes it quicker.
}

// defaultOf returns the expression of a column's default, or "".
func (s *Session) defaultOf(ctx context.Context, column string) (string, error) {
	rows, err := s.query(ctx, "SELECT max(column_default) FROM information_schema.columns WHERE "+named(s.table)+" AND column_name = "+sqllex.QuoteString(column))
	if err != nil {
		return "", err
	}
	return rows[0][0], nil
}

// retype returns the type that the column gets.
func (w *Writer) retype(ctx context.Context, c records.ColumnChange) (typ string, _ error) {
	s, column := w.session, sqllex.QuoteName(c.Name)
	if err := s.prepareRewrite(ctx); err != nil {
		return "", err
	}
	if err := s.checkEmptied(ctx, c); err != nil {
		return "", err
	}
	if c.Exact != nil {
		rounds, err := s.hasRow(ctx, fmt.Sprintf("WHERE %[1]s::text::%[2]s::text::%[3]s <> %[1]s::text::%[3]s", column, catalog.TypeName(c.To), catalog.TypeName(c.Exact)))
		if err != nil {
			return "", err
		}
		if rounds {
			c.To = c.Exact
		}
	}
	initial, err := s.defaultOf(ctx, c.Name)
	if err != nil {
		return "", err
	}
	typ = catalog.TypeName(c.To)
	actions := []string{fmt.Sprintf("ALTER %s TYPE %s USING %s", column, typ, converted(column, c))}
	if initial != "" {
		initial = fmt.Sprintf("(%s)::%s", initial, catalog.TypeName(c.From))
		actions = []string{"ALTER " + column + " DROP DEFAULT", actions[0], "ALTER " + column + " SET DEFAULT " + converted(initial, c)}
	}
	if err := s.exec(ctx, s.alter(actions...)); err != nil {
		return "", err
	}
	return typ, w.checkBinding(ctx)
}

// checkEmptied fails if a column has values although its note says otherwise. Statements, and consumers that change no
// columns, leave the note as it is. A guessed type could turn their text 007 into 7.
func (s *Session) checkEmptied(ctx context.Context, c records.ColumnChange) error {
	if !c.Emptied {
		return nil
	}
	isSet := " IS NOT NULL"
	if coltype.IsJSON(c.From) {
		isSet = "::text <> '[]'"
	}
	filled, err := s.hasRow(ctx, "WHERE "+sqllex.QuoteName(c.Name)+isSet)
	if err == nil && filled {
		return sqlstate.New(sqlstate.ObjectNotInState, "another writer has stored values of type %s in it", catalog.TypeName(c.From))
	}
	return err
}

// converted returns the expression that gives a value its column's new type. The way through text keeps the digits of a float.
func converted(value string, c records.ColumnChange) string {
	switch {
	case c.Emptied && coltype.IsJSON(c.From) && c.To.ID() == arrow.LIST:
		return fmt.Sprintf("translate(%s::text, '[]', '{}')::%s", value, catalog.TypeName(c.To))
	case coltype.IsJSON(c.To):
		return "to_jsonb(" + value + ")"
	}
	return value + "::text::" + catalog.TypeName(c.To)
}

// checkBinding fails if a rewrite has parted the table from its offsets, as it does until an upgrade from 0.5 is finalized.
func (w *Writer) checkBinding(ctx context.Context) error {
	ids, err := w.session.identify(ctx)
	if err == nil && ids.binding != w.ids.binding {
		return sqlstate.New(sqlstate.ObjectNotInState, "a rewrite would part the table from its offsets").WithHint("Run skein admin upgrade finalize.")
	}
	return err
}

// absorb moves the values of another column into a column, and drops the other. It fails if that would lose a value.
func (w *Writer) absorb(ctx context.Context, c records.ColumnChange) error {
	s, column, other := w.session, sqllex.QuoteName(c.Name), sqllex.QuoteName(c.Absorbs)
	if err := s.prepareRewrite(ctx); err != nil {
		return err
	}
	if err := s.exec(ctx, "SET LOCAL row_security = off"); err != nil { // The queries then fail if a policy hides rows.
		return err
	}
	var isSet [2]string
	for i, name := range []string{c.Name, c.Absorbs} {
		initial, err := s.defaultOf(ctx, name)
		if err != nil {
			return err
		}
		isSet[i] = fmt.Sprintf("%s IS DISTINCT FROM (%s)::%s", sqllex.QuoteName(name), cmp.Or(initial, "NULL"), catalog.TypeName(c.From))
	}
	// A row whose two columns both have their defaults is in doubt too, unless those are equal.
	switch doubtful, err := s.hasRow(ctx, fmt.Sprintf("WHERE (%s) = (%s) AND %s IS DISTINCT FROM %s", isSet[0], isSet[1], column, other)); {
	case err != nil:
		return err
	case doubtful:
		return sqlstate.New(sqlstate.ObjectNotInState, "an alias relates it to column %s, but some rows have different values in both", other)
	}
	return s.exec(ctx, fmt.Sprintf("UPDATE %s SET %s = %s WHERE %s; %s", quoted(s.table), column, other, isSet[1], s.alter("DROP COLUMN "+other)))
}
