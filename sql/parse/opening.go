package parse

import (
	"sort"

	"skein/sql/internal/dialect"
)

// Description is the kind of a statement that describes a table or query, such as DESCRIBE. PostgreSQL's grammar has no
// such statements.
type Description int

const (
	// Nothing is the Description of all other statements.
	Nothing Description = iota
	// Columns is DESCRIBE and SHOW COLUMNS. The tree is a REINDEX TABLE of the table,
	// or the query.
	Columns
	// Definition is SHOW CREATE TABLE. The tree is a REINDEX TABLE of the table, or a REINDEX INDEX of a type.
	Definition
	// Schemas is SHOW SCHEMAS FROM. The tree is a SELECT of what follows these words.
	Schemas
	// Tables is SHOW TABLES FROM, with the same tree.
	Tables
)

// Verb is the first word of a statement that PostgreSQL lacks and that changes something. Such a statement borrows the
// syntax tree of another statement. All other statements have an empty Verb.
type Verb string

const (
	// Undrop is UNDROP TABLE. Statement.Undrop returns its names.
	Undrop Verb = "undrop"
	// Restore is RESTORE TABLE. The tree is a SELECT from what follows these words.
	Restore Verb = "restore"
	// CreateMacro is CREATE MACRO. The tree is a REINDEX TABLE of its name.
	CreateMacro Verb = "create macro"
	// CreateViewIfNotExists has the tree of CREATE VIEW.
	CreateViewIfNotExists Verb = "create view if not exists"
	// ReplaceSequence is CREATE OR REPLACE SEQUENCE. The tree is a CREATE SEQUENCE.
	ReplaceSequence Verb = "create or replace sequence"
	// SetVariable is SET VARIABLE. The tree is a SELECT of the value.
	SetVariable Verb = "set variable"
	// Use is USE. The tree is a REINDEX TABLE of its name.
	Use Verb = "use"
	// CreateEnumOfQuery is CREATE TYPE ... AS ENUM (query). The tree is a CREATE TABLE AS.
	CreateEnumOfQuery Verb = "create type as enum of a query"
	// ReplaceType is CREATE OR REPLACE TYPE. The tree is a CREATE TYPE, a CREATE DOMAIN or that of CreateEnumOfQuery.
	ReplaceType Verb = "create or replace type"
	// CreateTypeIfNotExists has the same trees.
	CreateTypeIfNotExists Verb = "create type if not exists"
)

var (
	descriptions = map[dialect.Form]Description{dialect.Describe: Columns, dialect.ShowCreate: Definition, dialect.ShowSchemas: Schemas, dialect.ShowTables: Tables}
	verbs        = map[dialect.Form]Verb{
		dialect.Undrop: Undrop, dialect.Restore: Restore, dialect.CreateMacro: CreateMacro, dialect.ViewIfNotExists: CreateViewIfNotExists,
		dialect.ReplaceSequence: ReplaceSequence, dialect.SetVariable: SetVariable, dialect.Use: Use,
		dialect.ReplaceType: ReplaceType, dialect.TypeIfNotExists: CreateTypeIfNotExists, dialect.EnumOfQuery: CreateEnumOfQuery,
	}
)

// opening is how a statement begins.
type opening struct {
	dialect.Opening
	offset int // after the preceding semicolon
}

// begin looks at how the statement that starts here begins.
func (s *scanner) begin(offset int) {
	o := opening{dialect.Open(s.lexer), offset}
	s.edits = append(s.edits, o.Edits...)
	s.openings = append(s.openings, o)
}

// opening returns the opening of the statement that contains an offset.
func (s *scanner) opening(at int) opening {
	after := sort.Search(len(s.openings), func(i int) bool { return s.openings[i].offset > at })
	return s.openings[after-1]
}

// hint says what to write instead of a statement that other systems have.
func (o opening) hint() string {
	switch o.Word {
	case "attach", "detach":
		return "A connection has one database. Group tables with CREATE SCHEMA, or open a second connection. Read another system's tables from Parquet files."
	case "export", "import":
		return "COPY t TO 't.parquet' exports a table. The commands skein backup and skein restore copy a database."
	case "pivot", "unpivot", "pivot_wider", "pivot_longer":
		return dialect.PivotStatementHint
	case "pragma":
		return "Write PRAGMA name, PRAGMA name('argument') or PRAGMA setting = value."
	case "restore":
		return "Write RESTORE TABLE t AS OF SYSTEM TIME '-10m'. The command skein restore restores a backup."
	case "undrop":
		return "Write UNDROP TABLE t, or UNDROP TABLE t AS new_name."
	case "show":
		return "SHOW takes TABLES, VIEWS, SCHEMAS, DATABASES, CATALOGS, COLUMNS FROM t, CREATE TABLE t, ALL or a setting. " +
			"information_schema.tables lists the tables of all schemas."
	case "summarize":
		return "SUMMARIZE takes a table, a path or a query."
	case "use":
		return "Write USE name, with the name of a schema. It sets search_path."
	}
	return ""
}
