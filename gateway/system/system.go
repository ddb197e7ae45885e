// Package system implements the system tables. Schema skein describes the cluster. information_schema and pg_catalog
// describe its contents to programs written for the SQL standard or for PostgreSQL.
//
// The files in layouts declare each table's columns for both protocols, and fills names the function that produces its
// rows. To the binder and the planner, a system table is an ordinary catalog.Table whose scan runs on the coordinator.
// Its rows are computed when a statement reads it, from the gateway's current state.
//
// The package must not depend on gRPC or the coordinator. The gateway passes it a State.
package system

import (
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/activity"
	"skein/gateway/session"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// Schema is the SQL schema of the tables about the cluster.
const Schema = "skein"

// ImplicitSchema is the schema whose tables can be named without qualification.
const ImplicitSchema = "pg_catalog"

// informationSchema is the schema that the SQL standard defines.
const informationSchema = "information_schema"

// Schemas are the schemas of system tables, sorted.
func Schemas() []string { return []string{informationSchema, ImplicitSchema, Schema} }

// Catalog is the one SQL catalog, or database, of a cluster.
const Catalog = "skein"

// State is the input from which the rows are computed. This package does not modify what it refers to.
type State struct {
	Meta         *metastore.MetaSnapshot
	Status       []*flightproto.WorkerStatus // of the reachable workers
	Queries      []Query
	Transactions []Transaction // the oldest first
	Version      string        // of the server
	User         string        // the calling user
	// Role is the role whose privileges apply. "" is a superuser.
	Role string
	// Isolation is the default_transaction_isolation of the calling session. "" is repeatable read.
	Isolation string
	// PostgreSQL means that the calling session is a PostgreSQL client's.
	PostgreSQL bool
	// Settings lists the settings of that session. It may be nil.
	Settings func() []session.Description
	// Path has the schemas in which the session looks names up, in order.
	Path []string
	// Temporary marks the temporary tables of the calling session. It is nil if there are none.
	Temporary *catalog.Temporary
	// Prepared are the prepared statements of the calling session.
	Prepared []PreparedStatement
	// Cursors are the cursors of the calling session.
	Cursors []Cursor
	// Connections lists the gateway's PostgreSQL clients. It may be nil.
	Connections func() []Connection
	// Recent lists the ended statements that the user may see. It may be nil.
	Recent func() []RecentQuery
	// Stats returns the size of a table as the workers last reported it.
	Stats func(*catalog.Table) planner.TableStats
	// Activity lists the gateway's load over time. It may be nil.
	Activity func() []activity.Interval
	// Mirrors are the mirrors' tables that the role may see.
	Mirrors []MirrorTable
	// Unconfirmed says that the meta group's quorum has not answered the gateway's last request.
	Unconfirmed bool
	// Logins means that the gateway authenticates its clients.
	Logins bool

	system []*catalog.Table // set by the functions that list relations
	// moved has the OIDs of the objects whose first candidate collided. assignOIDs fills it.
	moved map[oidKey]int64
	// reported indexes the replicas in Status. The method replica fills it.
	reported map[replicaKey]*flightproto.TabletStatus
}

// Query is a running statement.
type Query struct {
	ID      string
	User    string
	Text    string // as the reader may see it
	Started time.Time
	// PostgreSQL says that one of the State's Connections runs it.
	PostgreSQL bool
}

// The tables that show the stored history of statements. The gateway reads their rows from the workers,
// so Read returns none.
const (
	QueryHistory    = "query_history"
	StatementTotals = "pg_stat_statements"
)

// tableName is the key of a system table.
type tableName struct{ schema, name string }

// Lookup returns the descriptor of a system table, as a Flight session sees it.
func Lookup(schema, name string) (*catalog.Table, bool) { return LookupFor(false, schema, name) }

// LookupFor returns the descriptor of a system table, as a PostgreSQL or a Flight session sees it.
func LookupFor(postgreSQL bool, schema, name string) (*catalog.Table, bool) {
	if l := layoutOf(postgreSQL, tableName{schema, name}); l != nil {
		return l.descriptor, true
	}
	return nil, false
}

// Tables lists the system tables of a Flight session, sorted by schema and name.
func Tables() []*catalog.Table { return TablesOf(false) }

// TablesOf lists the system tables of a PostgreSQL or a Flight session, sorted by schema and name.
func TablesOf(postgreSQL bool) (list []*catalog.Table) {
	for _, name := range layouts().names {
		if l := layoutOf(postgreSQL, name); l != nil {
			list = append(list, l.descriptor)
		}
	}
	return list
}

// Read returns the rows of a system table or a sequence, in physical types. The descriptor, and not
// state.PostgreSQL, decides which protocol's columns and values they have.
func Read(t *catalog.Table, state *State) (*columnar.Batch, error) {
	s := *state
	s.PostgreSQL = hasPostgresLayout(t)
	l, fill := layoutOf(s.PostgreSQL, tableName{t.Schema, t.Name}), fills[t.Schema][t.Name]
	if q := s.Meta.SequenceNamed(t.Schema, t.Name); q != nil {
		l, fill = sequenceLayout, func(_ *State, r *rows) { r.row().set("last_value", q.Last).set("is_called", q.Called) }
	}
	if l == nil {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "there is no system table %s", t.QualifiedName())
	}
	s.system = TablesOf(s.PostgreSQL)
	if t.Schema != Schema { // The tables of schema skein are for operators, and show all sessions' tables.
		s.hideTemporary()
	}
	s.hideForbidden(t.Schema == informationSchema)
	r := newRows(l, s.PostgreSQL)
	if fill != nil {
		fill(&s, r)
	}
	batch, err := r.batch()
	if err != nil {
		return nil, sqlstate.New(sqlstate.InternalError, "reading %s: %w", t.QualifiedName(), err)
	}
	return batch, nil
}

// hideTemporary removes the temporary tables of other sessions, which the calling session cannot read.
func (s *State) hideTemporary() {
	s.assignOIDs()
	seen := *s.Meta
	hidden := func(t *catalog.Table) bool {
		return t.Temporary != nil && (s.Temporary == nil || *t.Temporary != *s.Temporary)
	}
	seen.Tables, seen.Views = slices.DeleteFunc(slices.Clone(seen.Tables), hidden), slices.DeleteFunc(slices.Clone(seen.Views), hidden)
	seen.Sequences = slices.DeleteFunc(slices.Clone(seen.Sequences), func(q *metastore.SequenceState) bool {
		return hidden(&catalog.Table{Temporary: q.Temporary})
	})
	s.Meta = &seen
}
