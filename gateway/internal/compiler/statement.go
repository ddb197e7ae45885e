package compiler

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Description holds the properties that depend on the kind of a statement.
type Description struct {
	// Result is the schema of the returned rows. It is nil if there is no result set.
	Result *arrow.Schema
	// Origins returns the table column behind each result column. It may be nil.
	Origins func() []planner.Origin
	// Categories is that method of a bind.Query. It may be nil.
	Categories func(column int) (_ catalog.Categories, enum bool)
	// ArrowType is that method of a bind.Query. It may be nil.
	ArrowType func(column int) (kept string, unsigned bool)
	// Target is the table whose rows the statement changes, or nil.
	Target *catalog.Table
	// Redacted, if not empty, replaces the statement's text in logs and listings.
	Redacted string
	// Cacheable lets the plan cache keep the statement.
	Cacheable bool
	// IsQuery says that the statement runs when its result is fetched. Other
	// statements run at once, even with RETURNING.
	IsQuery bool
	// HasEffect says that a query changes a setting, a sequence, a cursor or rows. It must then run
	// exactly once, before the next statement of its session, even if nobody reads its result.
	HasEffect bool
}

// Describer describes a bound statement. An error refuses the statement.
type Describer func(sql.Bound) (Description, error)

// Statement is a compiled statement. Calls share it through the plan cache, so
// callers must not modify it.
type Statement struct {
	Description

	// Text is the SQL text without passwords.
	Text string
	// Command is the statement's name in PostgreSQL's command tag. Counted says that a row count follows it there.
	Command string
	Counted bool
	// Bound is the binder's output.
	Bound   *sql.BoundStatement
	version uint64 // metadata it was bound against
	// Scope is the scope in which the names were resolved.
	Scope *sessionctx.Scope
	// Script is set for a request with several statements. Text and Bound are then empty.
	Script *Script
	// OwnReads is nil unless a volatile function reads a table that the statement changes.
	OwnReads *OwnReads
	// HasReadRows says that the binder has run a query, for example for a default.
	HasReadRows bool
	reads       sources
	generic     *genericQuery // whose plan the statement runs, or nil

	declared []arrow.DataType // parameter types taken from arguments; nil entries are implied
	variant  string           // distinguishes statements with the same text and different declared types in the plan cache

	opened atomic.Pointer[openPlan]                 // the optimized tree of a query
	result atomic.Pointer[coordinator.ResultSchema] // encoded when first asked for
	memo   atomic.Value                             // see Memo
}

// sources records what a statement was found to depend on while it was bound.
type sources struct {
	files     bool
	notices   []string // from the binder and from the inspection of files
	settings  bool
	custom    bool                        // the statement reads a custom setting
	setConfig bool                        // the statement calls set_config
	prepared  string                      // the text of the PREPARE that an EXECUTE names
	directory bool                        // the statement holds a list of objects or their sizes, which must be current in each execution
	status    []*flightproto.WorkerStatus // the status from which table sizes were taken
	number    uint64                      // of the statement's transaction, or 0 if it has not asked
	backup    bool
	routine   bool // the statement holds the variables of a routine, or the results of its calls
	postgres  bool // the client uses PostgreSQL's protocol
	volatile  []volatileRead
	past      historicalReads
	// searchedAt is when the binder first ran a query, or 0. Outside a transaction, it is that query's snapshot.
	searchedAt  uint64
	text        string // the text under which that query is listed
	needs       []privilege.Need
	relations   []resolution
	former      *cluster.Snapshot         // replaces the current metadata, unless nil; only its Meta is set
	asked       *objectfn.Keys            // the objects that lists must have, or nil for all
	pinned      int                       // the relations of the metadata that the statement keeps for its catalog functions
	directories map[string]*objectfn.Lazy // see bind.PinnedCatalog
	// shapedByRows says that a query of the binder may have decided the statement's columns.
	shapedByRows bool
	// wantsArguments says that the binder can use those arguments that are equal in all sets of parameters.
	wantsArguments bool
	// These two belong to the call that binds. They are cleared afterwards, because the statement outlives the call.
	env   txn.Env
	lakes *fileset.Lakes
	// redacted has the copies of the file sets for a role that may not read files.
	redacted      map[*planner.FileSet]*planner.FileSet
	warnsOfAccess bool
	bound         bool // The statement may be shared, so nothing is recorded any more.
}

// unversioned reports whether the statement holds something that can change while the
// metadata version and the scope stay the same.
func (s *sources) unversioned() bool {
	return s.files || s.settings || s.routine || s.directory || s.number != 0 || !s.past.now.IsZero()
}

// HasIdentity reports whether AppendIdentity covers all that the statement was bound from. One that is older than the
// snapshot may have seen a later version than its own.
func (st *Statement) HasIdentity(snap *cluster.Snapshot) bool {
	reusable := st.Cacheable && st.version == snap.Version() && !st.reads.unversioned()
	return reusable && st.reads.searchedAt == 0 && st.reads.prepared == "" && !st.reads.backup
}

// AppendIdentity appends bytes that are equal only for statements that the plan cache would treat as one.
func (st *Statement) AppendIdentity(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, st.version)
	for _, part := range [...]string{st.Scope.Key, st.Text, st.variant} {
		dst = append(binary.AppendUvarint(dst, uint64(len(part))), part...)
	}
	return dst
}

// ReadsFiles reports whether the statement holds a listing of files.
func (st *Statement) ReadsFiles() bool { return st.reads.files }

// ReadsForBackup reports whether the statement reads stored rows, as a backup does.
func (st *Statement) ReadsForBackup() bool { return st.reads.backup }

// Notices returns the notices from binding the statement and from inspecting its files.
func (st *Statement) Notices() []string { return st.reads.notices }

// EncodedSchema returns the result schema in its wire encodings, with the statement's notices.
func (st *Statement) EncodedSchema() *coordinator.ResultSchema {
	if st.generic != nil {
		return st.generic.EncodedSchema()
	}
	if r := st.result.Load(); r != nil {
		return r
	}
	r := st.encodeSchema(st.Notices())
	st.result.Store(r)
	return r
}

// EncodedSchemaWith is EncodedSchema with the notices of a whole request, which include
// the statement's own.
func (st *Statement) EncodedSchemaWith(notices []string) *coordinator.ResultSchema {
	if len(notices) == 0 {
		return st.EncodedSchema()
	}
	return st.encodeSchema(notices)
}

func (st *Statement) encodeSchema(notices []string) *coordinator.ResultSchema {
	told, ingested := st.clientSchema()
	streamed := st.Schema()
	if len(notices) > 0 {
		told, streamed = notice.Attach(told, notices), notice.Attach(streamed, notices)
	}
	r := &coordinator.ResultSchema{Info: arrowconv.SerializeSchema(told), Stream: flightproto.NewStreamSchema(streamed)}
	if ingested {
		r.Ingested = told
	}
	return r
}

// Schema returns the public result schema. It has no fields if there is no result
// set.
func (st *Statement) Schema() *arrow.Schema {
	if st.Result != nil {
		return st.Result
	}
	return emptySchema
}

// Params returns the types of the parameters.
func (st *Statement) Params() []arrow.DataType { return st.Bound.Params }

// ParameterSchema returns the parameters as fields named $1, $2 and so on. Numerics have their fixed types.
func (st *Statement) ParameterSchema() *arrow.Schema {
	fields := make([]arrow.Field, len(st.Bound.Params))
	for i, dt := range st.Bound.Params {
		fields[i] = arrow.Field{Name: fmt.Sprintf("$%d", i+1), Type: coltype.FixedType(dt), Nullable: true}
		if oid := pgtypes.OIDOf(dt); oid != 0 && st.Scope != nil && st.Scope.Has(semantics.PostgresResults) {
			fields[i].Metadata = arrow.NewMetadata([]string{pgtypes.TypeKey}, []string{fmt.Sprint(oid)})
		}
	}
	return arrow.NewSchema(fields, nil)
}

// Substitute returns the bound statement with values in place of its parameters.
func (st *Statement) Substitute(state stmtstate.State, args []*planner.Literal) (sql.Bound, error) {
	if len(args) != len(st.Bound.Params) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "the statement takes %d parameters, %d are bound", len(st.Bound.Params), len(args))
	}
	if st.Bound.Timeless() {
		return st.Bound.Statement, nil
	}
	bound, err := st.Bound.In(state.Context(context.Background())).Substitute(args)
	if err != nil {
		return nil, err
	}
	return bound.Statement, nil
}

// ParameterSets returns the parameter sets to run with. Without parameters or
// arguments, that is one empty set.
func (st *Statement) ParameterSets(args [][]*planner.Literal) [][]*planner.Literal {
	if len(st.Bound.Params) == 0 || args == nil {
		return [][]*planner.Literal{nil}
	}
	return args
}

// SchemaWithMetadata returns the result schema with Flight SQL column metadata,
// which JDBC and ADBC show to their users, and with the statement's notices.
func (st *Statement) SchemaWithMetadata() *arrow.Schema {
	told, _ := st.clientSchema()
	if len(st.Notices()) > 0 {
		return notice.Attach(told, st.Notices())
	}
	return told
}

// clientSchema also reports whether a column has the type that it was ingested as, and not its SQL type.
func (st *Statement) clientSchema() (_ *arrow.Schema, ingested bool) {
	schema := st.Schema()
	var from []planner.Origin
	if st.Origins != nil {
		from = st.Origins()
	} else {
		from = make([]planner.Origin, schema.NumFields())
	}
	fields, remembered := schema.Fields(), make([]string, schema.NumFields())
	keepsArrowTypes := st.Scope != nil && st.Scope.ArrowTypes && st.Scope.Has(semantics.DuckDBDialect) && st.ArrowType != nil
	for i := range fields {
		fields[i].Metadata = arrowconv.ColumnMetadata(fields[i].Type, from[i])
		if keepsArrowTypes {
			var unsigned bool
			remembered[i], unsigned = st.ArrowType(i)
			if unsigned {
				fields[i].Metadata = arrowconv.WithUnsigned(fields[i].Metadata)
			}
		}
		if t := from[i].Table; t != nil {
			remembered[i] = t.Columns[from[i].Column].ArrowType
		}
		if st.Scope != nil && st.Scope.ArrowTypes && st.Categories != nil {
			labels, enum := st.Categories(i)
			fields[i].Metadata = arrowconv.WithCategories(fields[i].Metadata, labels, enum)
		}
		if st.Scope != nil {
			fields[i].Metadata = arrowconv.WithZone(fields[i], st.Scope.Zone)
		}
		if st.Scope != nil && st.Scope.Has(semantics.PostgresResults) {
			fields[i].Metadata = withPostgresKeys(fields[i].Metadata, schema.Field(i), from[i])
		}
	}
	told := coltype.StorageSchema(arrow.NewSchema(fields, nil))
	if st.Scope != nil && st.Scope.ArrowTypes {
		return arrowconv.IngestedSchema(told, remembered, st.Scope.NarrowOffsets)
	}
	return told, false
}

// withPostgresKeys adds the type that the binder has given a result column, and the table column behind it.
func withPostgresKeys(md arrow.Metadata, bound arrow.Field, from planner.Origin) arrow.Metadata {
	keys, values := slices.Clone(md.Keys()), slices.Clone(md.Values())
	if oid, ok := bound.Metadata.GetValue(pgtypes.TypeKey); ok {
		keys, values = append(keys, pgtypes.TypeKey), append(values, oid)
	}
	if t := from.Table; t != nil && !t.System && t.AsOf == 0 { // Historical columns may have had other numbers.
		keys = append(keys, pgtypes.TableKey, pgtypes.ColumnKey)
		values = append(values, fmt.Sprint(pgtypes.ObjectOID(uint64(t.ID))), fmt.Sprint(from.Column+1))
	}
	return arrow.NewMetadata(keys, values)
}

// emptySchema is the result of statements that return no rows.
var emptySchema = arrow.NewSchema(nil, nil)
