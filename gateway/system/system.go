// Package system implements the system tables. Schema skein describes the cluster. information_schema and pg_catalog
// describe its contents to programs written for the SQL standard or for PostgreSQL.
//
// The files in layouts declare each table's columns for both protocols, and fills names the function that produces its
// rows. To the binder and the planner, a system table is an ordinary catalog.Table whose scan runs on the coordinator.
// Its rows are computed when a statement reads it, from the gateway's current state. A Scan with restrictions
// finds the relations to list in an index, which is derived from that of an earlier version of the catalog.
//
// The package must not depend on gRPC or the coordinator. The gateway passes it a State.
package system

import (
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/activity"
	"skein/gateway/session"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/metastore"
	"skein/internal/proto/vitals"
	"skein/planner"
	"skein/sql/bind"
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
	Locks        []Lock        // only for LocksTable
	Version      string        // of the server
	User         string        // the calling user
	// Role is the role whose privileges apply. "" is a superuser.
	Role string
	// Isolation is the default_transaction_isolation of the calling session. "" is repeatable read.
	Isolation string
	// PostgreSQL means that the calling session is a PostgreSQL client's.
	PostgreSQL bool
	// Reader is that session as the binder sees it, for which definitions are printed. It may be nil.
	Reader *bind.Session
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
	// Progress asks the workers about the running statements that the user may see. It may be nil.
	Progress func() []QueryProgress
	// Recent lists the ended statements that the user may see. It may be nil.
	Recent func() []RecentQuery
	// Stats returns the size of a table as the workers last reported it.
	Stats func(*catalog.Table) planner.TableStats
	// Activity lists the gateway's load over time. It may be nil.
	Activity func() []activity.Interval
	// Ended counts the transactions that have ended on the gateway.
	Ended activity.Totals
	// Resources lists a worker's use of CPU and memory over time. It may be nil.
	Resources func(catalog.NodeID) []activity.Usage
	// Mirrors are the mirrors' tables that the role may see.
	Mirrors []MirrorTable
	// Refreshes reads the state of materialized views that are refreshed in place. It may be nil.
	Refreshes func([]*catalog.Table) (map[catalog.TableID]ViewRefresh, error)
	// FailingViews lists the scheduled views whose last refresh has failed. It is set only for skein.health.
	FailingViews func() ([]FailingView, error)
	// Feeds reads the feeds of some relations, and Awaited the one that is furthest behind for each of some rollups.
	// They may be nil.
	Feeds   func([]*catalog.Table) ([]Feed, error)
	Awaited func([]*catalog.Table) (map[catalog.TableID]Feed, error)
	// Vitals are the reports of the reachable workers on their disks and links.
	Vitals []vitals.Report
	// Unconfirmed says that the meta group's quorum has not answered the gateway's last request.
	Unconfirmed bool
	// Logins means that the gateway authenticates its clients.
	Logins bool
	// Load and Clocks are set only for skein.health.
	Load   GatewayLoad
	Clocks vitals.Clocks
	// Uncommitted has the changes of the calling transaction, or is nil. TransactionNumber then numbers that transaction.
	Uncommitted       *metastore.Preview
	TransactionNumber func() (uint64, error)
	// LatestNumber is the transaction number that the gateway has taken last, or 0.
	LatestNumber uint64
	// Indexes keeps the indexes of the catalog between statements. If it is nil, each call builds its own.
	Indexes *IndexCache
	// PresentViews, unless nil, returns the listed views with their current column types.
	PresentViews func([]*catalog.Table) []*catalog.Table

	only   selection
	hidden hidden
	asked  *objectfn.Keys // see About
	index  *catalogIndex  // see indexOf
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

// Computed reports whether a Scan has the rows of a table in a system schema.
func Computed(t *catalog.Table) bool {
	return layoutOf(true, tableName{t.Schema, t.Name}) != nil && t.Name != QueryHistory && t.Name != StatementTotals
}

// ShowsStatus reports whether a system table needs State.Status.
func ShowsStatus(t *catalog.Table) bool {
	return t.Schema == Schema && !ShowsRefreshes(t) || ShowsLiveRows(t) || t.Name == "pg_stat_database"
}

// ShowsSessions reports whether a system table may list statements, transactions or cursors.
func ShowsSessions(t *catalog.Table) bool {
	return t.Schema == Schema || t.Name == "pg_stat_activity" || t.Name == "pg_prepared_statements" || t.Name == "pg_cursors" ||
		t.Name == "pg_stat_database" || t.Name == "pg_stat_ssl" || t.Name == "pg_stat_gssapi"
}

// ShowsStatistics reports whether a system table needs more of State.Stats than the rows and bytes.
func ShowsStatistics(t *catalog.Table) bool {
	return t.Name == "pg_stats" || t.Schema == Schema && t.Name == "columns"
}
