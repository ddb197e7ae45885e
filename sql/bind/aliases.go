package bind

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/tabledef"
	"skein/sql/internal/typecheck"
)

// CastIn returns the cast of e to dt in a session with the given time zone.
func CastIn(zone string, e planner.Expr, dt arrow.DataType) planner.Expr {
	return typecheck.CastIn(zone, e, dt)
}

// MaxTableRefs bounds how many FROM entries one statement may expand to.
const MaxTableRefs = querybind.MaxTableRefs

// Session holds the properties of the client's session that affect binding. The zero value describes a client that has
// changed no setting.
type Session = querybind.Session

// UpgradeCatalog is a Catalog whose cluster may still have nodes of release 0.3.
//
// Deprecated: The binder does not call these methods, because no such node can join a cluster of this release.
type UpgradeCatalog interface {
	NoteNewForm()
	RequireUpgrade(what string) error
}

// ParseType returns the public type that a SQL type name such as numeric(9,2) stands for.
// It ignores the length of a VARCHAR.
func ParseType(name string) (arrow.DataType, error) {
	return sqltype.ParseType(name)
}

// FormatPrimaryKey writes the clause that declares a table's primary key.
func FormatPrimaryKey(t *catalog.Table) string {
	return ddltext.FormatPrimaryKey(t)
}

// FormatCheck writes the clause that declares a CHECK constraint.
func FormatCheck(check catalog.Check) string {
	return ddltext.FormatCheck(check)
}

// FormatUnique writes the clause that declares a UNIQUE constraint.
func FormatUnique(t *catalog.Table, x catalog.Index) string {
	return ddltext.FormatUnique(t, x)
}

// FormatForeignKey writes the clause that declares a foreign key.
func FormatForeignKey(r catalog.Reference) string {
	return ddltext.FormatForeignKey(r)
}

// FormatCreateTable writes the canonical CREATE TABLE statement of a table,
// with every default visible. Binding it yields the same table without ids;
// a table that is not placed yet counts as one tablet. It omits the foreign keys
// that reference other tables.
func FormatCreateTable(t *catalog.Table) string {
	return ddltext.FormatCreateTable(t)
}

// FormatCreateTableIn is like FormatCreateTable, and includes the foreign keys whose parent tables the function
// relation finds.
func FormatCreateTableIn(t *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	return ddltext.FormatCreateTableIn(t, relation)
}

// FormatPartitionKey writes what follows PARTITION BY, or "" for a table without the clause.
func FormatPartitionKey(t *catalog.Table) string {
	return ddltext.FormatPartitionKey(t)
}

// ParseRetention reads a value of history_retention, such as "1 day" or "10m".
func ParseRetention(text string) (time.Duration, error) { return tabledef.ParseRetention(text) }

// TableOptions lists the options that recreate a table.
func TableOptions(t *catalog.Table) []TableOption {
	return tableoption.OfTable(t)
}

// FormatSortKey writes the value of the option sort_key, or "" for a table without one.
func FormatSortKey(t *catalog.Table) string {
	return tableoption.FormatSortKey(t)
}

// TableOption is an entry of a table's WITH clause.
type TableOption = tableoption.Entry

// FormatViewQuery returns a query that has the result of a view, written with the
// current names of its sources. relation finds a source by its id.
func FormatViewQuery(v *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	return ddltext.FormatViewQuery(v, relation)
}

// FormatCreateView returns the statement that creates a view or materialized view.
func FormatCreateView(v *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	return ddltext.FormatCreateView(v, relation)
}

// Default is DefaultIn for a session without settings.
func Default(ctx context.Context, c *catalog.Column) (planner.Expr, error) {
	return DefaultIn(ctx, Session{}, c)
}

// DefaultIn returns the value that a column takes when a write omits it: its DEFAULT, or NULL. The expression has
// exactly the column's type. In it, now() is the time of WithTransactionTime, or else the time of this call.
func DefaultIn(ctx context.Context, session Session, c *catalog.Column) (planner.Expr, error) {
	return tabledef.DefaultIn(ctx, session, c)
}

// Generated is the value of a generated column, over the columns of its table.
func Generated(ctx context.Context, t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	return tabledef.Generated(ctx, t, c)
}

// Violates returns a predicate that is true for the rows of a table that fail a check. In it, now() is as in DefaultIn.
func Violates(ctx context.Context, t *catalog.Table, check catalog.Check) (planner.Expr, error) {
	return tabledef.Violates(ctx, t, check)
}

// ChecksReadClock reports whether a check of a table calls now() or one of its relatives.
func ChecksReadClock(ctx context.Context, t *catalog.Table) (bool, error) {
	return tabledef.ChecksReadClock(ctx, t)
}

// AlterKind is a kind of AlterAction.
type AlterKind = tabledef.AlterKind

// AlteredOption returns the name of the table option that a kind of action sets or resets, or "".
func AlteredOption(kind AlterKind) string {
	if o := tabledef.OptionOf(kind); o != nil {
		return o.Name
	}
	return ""
}

// AlterAction is one step of an AlterTable.
type AlterAction = tabledef.AlterAction

// AlterMethod says how much work an ALTER TABLE takes. Each method includes the one
// before.
type AlterMethod = tabledef.AlterMethod

// AlterPlan is an ALTER TABLE applied to one version of a table.
type AlterPlan = tabledef.AlterPlan

// Validation is a query that must have no rows.
type Validation = tabledef.Validation

// The kinds of AlterAction.
const (
	AddColumn        = tabledef.AddColumn
	DropColumn       = tabledef.DropColumn
	RenameColumn     = tabledef.RenameColumn
	RenameTable      = tabledef.RenameTable
	SetSchema        = tabledef.SetSchema
	SetAutoSplit     = tabledef.SetAutoSplit
	SetReplicas      = tabledef.SetReplicas
	AlterColumn      = tabledef.AlterColumn
	AlterConstraint  = tabledef.AlterConstraint
	RenameConstraint = tabledef.RenameConstraint
	AddIndex         = tabledef.AddIndex

	SetRefresh          = tabledef.SetRefresh
	SetHistoryRetention = tabledef.SetHistoryRetention
	SetMirror           = tabledef.SetMirror
	SetTTL              = tabledef.SetTTL
	SetSortKey          = tabledef.SetSortKey

	SetRowSecurity   = tabledef.SetRowSecurity
	ForceRowSecurity = tabledef.ForceRowSecurity
	CreatePolicy     = tabledef.CreatePolicy
	AlterPolicy      = tabledef.AlterPolicy
	RenamePolicy     = tabledef.RenamePolicy
	CommentPolicy    = tabledef.CommentPolicy
	DropPolicy       = tabledef.DropPolicy
	SetBarrier       = tabledef.SetBarrier
	SetInvoker       = tabledef.SetInvoker
)

// The methods of an ALTER TABLE, in ascending order of work.
const (
	ByActions    = tabledef.ByActions
	ByDefinition = tabledef.ByDefinition
	ByValidation = tabledef.ByValidation
	ByRewrite    = tabledef.ByRewrite
)

// The default number of hash buckets, and the maximum number of columns of a table.
const (
	DefaultBuckets = tabledef.DefaultBuckets
	MaxColumns     = tabledef.MaxColumns
)

// FunctionText is the SQL of a function and of its parts.
type FunctionText = ddltext.FunctionText

// FormatFunction returns the SQL of a function. relation and object look up what its body refers to.
func FormatFunction(o *catalog.Object, relation func(catalog.TableID) *catalog.Table, object func(catalog.ObjectID) *catalog.Object) FunctionText {
	return ddltext.FormatFunction(o, relation, object)
}

// FormatSignature names an object as ALTER, DROP and GRANT do.
func FormatSignature(o *catalog.Object) string { return ddltext.FormatSignature(o) }

// WithObjectNames returns a view whose query has the current names of its functions and types. It is for printing.
func WithObjectNames(v *catalog.Table, object func(catalog.ObjectID) *catalog.Object) *catalog.Table {
	return ddltext.WithObjectNames(v, object)
}

// TypeModifier returns PostgreSQL's type modifier of a column, and reports whether the column's declaration determines
// it.
func TypeModifier(c *catalog.Column) (int32, bool) { return sqltype.DeclaredModifier(c) }

// IntervalSuffix writes the fields and the precision of an INTERVAL.
func IntervalSuffix(d catalog.Declared) string { return ddltext.IntervalSuffix(d) }

// Fitted adjusts a value of a column's type to the column's declaration. It returns nil if the value is stored
// unchanged.
func Fitted(e planner.Expr, c *catalog.Column) planner.Expr { return typecheck.Fitted(e, c) }

// FormatKeyOptions writes the clauses after one part of an index's key.
func FormatKeyOptions(k catalog.KeyOptions) string { return ddltext.FormatKeyOptions(k) }

// FormatIndexOptions writes the clauses INCLUDE and WITH of an index.
func FormatIndexOptions(t *catalog.Table, o catalog.IndexOptions) string {
	return ddltext.FormatIndexOptions(t, o)
}
