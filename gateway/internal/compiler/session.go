package compiler

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/session"
	"skein/internal/base/notice"
	"skein/internal/semantics"
	"skein/sql"
	"skein/sql/bind"
)

func (c sessionCatalog) ForFlight() bind.Catalog {
	return c.compiler.catalog(c.in.ForStoredSQL(), c.sources)
}

// Notice adds a notice of the binder to the statement.
func (c sessionCatalog) Notice(text string) {
	if !c.sources.bound {
		c.sources.notices = new(notice.List).Add(append(c.sources.notices, text)...)
	}
}

func (c sessionCatalog) WithSearchPath(path []string) bind.Catalog {
	return c.compiler.catalog(c.in.WithSearchPath(path), c.sources)
}

func (c sessionCatalog) WithoutAlias() bind.Catalog {
	return c.compiler.catalog(c.in.WithoutAlias(), c.sources)
}

func (c sessionCatalog) NoteSetConfig() { c.sources.setConfig = true }

func (c sessionCatalog) SetsConfig() bool { return c.sources.setConfig }

func (sessionCatalog) IsCustomSetting(name string) bool { return session.IsCustom(name) }

func (c sessionCatalog) Setting(ctx context.Context, name string) (string, error) {
	c.sources.settings, c.sources.custom = true, c.sources.custom || session.IsCustom(name)
	settings, err := c.compiler.sessions.Settings(ctx, c.sources.env.Tx)
	if err != nil {
		return "", err
	}
	one, err := settings.ShowInDialect(name, c.in.Has(semantics.DuckDBListings))
	return one.Value, err
}

// Prepared keeps the statement that is being bound out of the plan cache, as a setting does.
func (c sessionCatalog) Prepared(ctx context.Context, name string) (*bind.Prepare, error) {
	c.sources.settings = true
	p, err := c.compiler.prepared(ctx, name)
	if err == nil {
		c.sources.prepared = p.Text
	}
	return p, err
}

// Prepared returns the text of the PREPARE that an EXECUTE was bound to, and "" for other statements.
func (st *Statement) Prepared() string { return st.reads.prepared }

func (c *Compiler) prepared(ctx context.Context, name string) (*bind.Prepare, error) {
	s, err := c.sessions.Session(ctx)
	if err != nil {
		return nil, err
	}
	return s.Prepared(name)
}

// CursorSchema keeps the statement that is being bound out of the plan cache, as a setting does.
func (c sessionCatalog) CursorSchema(ctx context.Context, name string) (*arrow.Schema, error) {
	c.sources.settings = true
	s, err := c.compiler.sessions.Session(ctx)
	if cursor := s.Cursor(name); cursor != nil {
		return cursor.Info().Schema, nil
	}
	return nil, err
}

// endsWithRows reports whether the last statement of a script returns rows.
func (c *Compiler) endsWithRows(ctx context.Context, request *outline) bool {
	execute := request.last.Tree.GetExecuteStmt()
	if execute == nil {
		return returnsRows(request.last)
	}
	if returns, found := request.prepared[execute.Name]; found {
		return returns
	}
	p, err := c.prepared(ctx, execute.Name) // EXECUTE reports the error when it runs.
	return err == nil && p.ResultTypes != nil
}

// takesParameters reports whether a statement of a script has parameters for the client to bind.
// Those in a PREPARE get their values from EXECUTE.
func takesParameters(s *sql.Statement) bool {
	if !s.Parameterized || s.Tree.GetPrepareStmt() != nil {
		return false
	}
	alone, err := sql.Parse(s.Text[s.Start:s.End])
	return err != nil || alone[0].Parameterized
}
