package sql

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/bind"
	"skein/sql/internal/infobind"
	"skein/sql/parse"
)

// The vocabulary of bound statements; see package bind.
type (
	// Statement is one parsed statement, immutable and shareable.
	Statement = parse.Statement
	// Catalog looks up tables for the binder. Package bind lists the optional interfaces that it may also implement.
	Catalog = bind.Catalog
	// BoundStatement is a bound statement with the types of its parameters.
	BoundStatement = bind.Bound
	// Bound is a bound statement of any type. Package bind declares the types.
	Bound = bind.Statement
	// Query is a bound SELECT or VALUES, or a statement that describes or lists objects.
	Query = bind.Query
	// Insert is a bound INSERT.
	Insert = bind.Insert
	// OnConflict is the ON CONFLICT of an Insert.
	OnConflict = bind.OnConflict
	// Returning is the RETURNING of an Insert, Update or Delete.
	Returning = bind.Returning
	// Update is a bound UPDATE.
	Update = bind.Update
	// Delete is a bound DELETE.
	Delete = bind.Delete
	// Truncate is a bound TRUNCATE.
	Truncate = bind.Truncate
	// AlterTable is a bound ALTER TABLE.
	AlterTable = bind.AlterTable
	// AlterAction is one step of an AlterTable.
	AlterAction = bind.AlterAction
	// CreateTable is a bound CREATE TABLE.
	CreateTable = bind.CreateTable
	// DropTable is a bound DROP TABLE.
	DropTable = bind.DropTable
	// CreateSchema is a bound CREATE SCHEMA.
	CreateSchema = bind.CreateSchema
	// DropSchema is a bound DROP SCHEMA.
	DropSchema = bind.DropSchema
	// CreateUser is a bound CREATE USER.
	CreateUser = bind.CreateUser
	// AlterUser is a bound ALTER USER.
	AlterUser = bind.AlterUser
	// DropUser is a bound DROP USER.
	DropUser = bind.DropUser
	// Password is a password as a statement gives it. It prints as stars.
	Password = bind.Password
	// Set is a bound SET or RESET.
	Set = bind.Set
	// Show is a bound SHOW.
	Show = bind.Show
	// Session holds the properties of the client's session that affect binding.
	Session = bind.Session
	// Call is a bound CALL of a Procedure.
	Call = bind.Call
	// Procedure names what a CALL can run.
	Procedure = bind.Procedure
	// Explain is a bound EXPLAIN.
	Explain = bind.Explain
	// TableName is a resolved table name.
	TableName = bind.TableName
)

// The procedures, described where package bind defines them.
const (
	CancelQuery    = bind.CancelQuery
	RotateKey      = bind.RotateKey
	SetSetting     = bind.SetSetting
	MoveReplica    = bind.MoveReplica
	AbortMove      = bind.AbortMove
	TransferLeader = bind.TransferLeader
	DrainNode      = bind.DrainNode
	ActivateNode   = bind.ActivateNode
	RemoveNode     = bind.RemoveNode
	SplitTablet    = bind.SplitTablet
	MergeTablets   = bind.MergeTablets
	CancelJob      = bind.CancelJob
)

// Parse splits text into statements and parses them. A text of only white space and comments has none. `?` placeholders
// count as $1, $2, ... from left to right. Errors are *sqlstate.Error with the position of the offending token.
func Parse(text string) ([]*Statement, error) { return parse.Parse(text) }

// Bind is BindIn for a session that has changed no setting.
func Bind(ctx context.Context, stmt *Statement, tables Catalog, params []arrow.DataType) (*BoundStatement, error) {
	return bind.Bind(ctx, stmt, Session{}, tables, params)
}

// BindIn resolves a statement against the catalog for a session. params has the parameter types that the client
// declared. Nil and missing entries are inferred, and BoundStatement.Params holds all types. Errors are *sqlstate.Error
// with a position and a hint, or errors of the catalog.
func BindIn(ctx context.Context, stmt *Statement, session Session, tables Catalog, params []arrow.DataType) (*BoundStatement, error) {
	return bind.Bind(ctx, stmt, session, tables, params)
}

// CastIn is the cast of an expression to a type in a session with a time zone.
func CastIn(zone string, e planner.Expr, dt arrow.DataType) planner.Expr {
	return bind.CastIn(zone, e, dt)
}

// Default is the value that a column takes when a write leaves it out.
func Default(ctx context.Context, c *catalog.Column) (planner.Expr, error) {
	return bind.Default(ctx, c)
}

// FormatCreateTable writes the canonical CREATE TABLE statement of a table,
// with every default visible. Binding it yields the same table again.
func FormatCreateTable(t *catalog.Table) string { return bind.FormatCreateTable(t) }

// ReservedWords lists the keywords that cannot name a table or column, sorted.
func ReservedWords() []string { return bind.ReservedWords() }

// The bounds of a definition's text and of any request's text in bytes, of the tables that a statement refers to,
// and of a table's columns.
const (
	MaxTextBytes    = parse.MaxTextBytes
	MaxRequestBytes = parse.MaxRequestBytes
	MaxTableRefs    = bind.MaxTableRefs
	MaxColumns      = bind.MaxColumns
)

// PostgresVersion is the version of PostgreSQL whose grammar is read.
const PostgresVersion = "17.0"

// PostgresVersionFor returns the version of PostgreSQL that is reported to a client. A PostgreSQL client gets the
// version of the emulated catalog, and other clients get PostgresVersion.
func PostgresVersionFor(postgresClient bool) string { return infobind.PostgresVersion(postgresClient) }
