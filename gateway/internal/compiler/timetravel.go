package compiler

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/hlc"
	"skein/internal/base/notice"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sqlstate"
)

// historicalReads records how a statement has used AS OF SYSTEM TIME.
type historicalReads struct {
	now        time.Time // the time that relative times count from; zero if the statement has none
	parameters []int     // the ordinals of the parameters whose values the binder has asked for
	// changes is the table of its last call of changes(), or nil.
	changes *catalog.Table
	guarded []guardedRead
}

// ReadsPast reports whether the statement has an AS OF SYSTEM TIME, or was bound with the value of
// a parameter. Its result may then have other columns in each execution.
func (st *Statement) ReadsPast() bool { return !st.reads.past.now.IsZero() }

// PastOrigin returns the time from which the relative times of a statement with ReadsPast count.
func (st *Statement) PastOrigin() time.Time { return st.reads.past.now }

func (c historyCatalog) Now() time.Time {
	if c.sources.past.now.IsZero() {
		c.sources.past.now = hlc.TimeOf(c.compiler.cluster.Clock.Now())
	}
	return c.sources.past.now
}

func (c historyCatalog) Argument(ordinal int) *planner.Literal {
	c.sources.past.parameters = append(c.sources.past.parameters, ordinal)
	return c.argument(ordinal)
}

func (c historyCatalog) argument(ordinal int) *planner.Literal {
	c.Now() // No cache may keep the statement.
	if ordinal > len(c.in.Arguments) {
		return nil
	}
	return c.in.Arguments[ordinal-1]
}

// withTimes binds a statement again if its binding needs the values of parameters. Those values must be equal in all
// parameter sets.
func (c *Compiler) withTimes(ctx context.Context, tx *txn.Transaction, st *Statement, sets [][]*planner.Literal) (*Statement, error) {
	if len(st.reads.past.parameters) == 0 && !st.reads.wantsArguments || len(sets) == 0 {
		return st, nil
	}
	shared := sharedArguments(sets)
	for _, ordinal := range st.reads.past.parameters {
		if ordinal > len(sets[0]) { // The parameter belongs to a function that is being defined.
			continue
		}
		if shared[ordinal-1] != sets[0][ordinal-1] {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "parameter $%d is in AS OF SYSTEM TIME, changes(), the target of ON CONFLICT, or the path or an option of a file, and cannot differ between the parameter sets", ordinal).
				WithHint("Execute the statement once for each value.")
		}
	}
	return c.bind(ctx, txn.Env{Tx: tx}, st.Scope.WithArguments(shared), st.Text, c.cluster.Current().Version(), st.Params())
}

// sharedArguments returns the first set of arguments, with nil for those that differ in another set.
func sharedArguments(sets [][]*planner.Literal) []*planner.Literal {
	shared := slices.Clone(sets[0])
	for i := range shared {
		if slices.ContainsFunc(sets[1:], func(set []*planner.Literal) bool { return !reflect.DeepEqual(set[i], shared[i]) }) {
			shared[i] = nil
		}
	}
	return shared
}

// withFirstSet returns a scope that has the first set of arguments, in their own types.
func withFirstSet(in *sessionctx.Scope, args *arrowconv.Arguments, caster *arrowconv.Caster) *sessionctx.Scope {
	types := make([]arrow.DataType, len(args.Columns))
	for i, a := range args.Columns {
		types[i] = a.Type
	}
	sets, err := caster.Literals(args, types, in.Zone)
	if err != nil || len(sets) == 0 { // Apply reports the error.
		return in
	}
	return in.WithArguments(sets[0])
}

// TableAt resolves a name among the definitions that were committed at a time, and checks the current privileges.
func (c historyCatalog) TableAt(ctx context.Context, schema, name string, when time.Time) (*catalog.Table, error) {
	client := c.compiler.cluster
	// A time includes all commits of its microsecond. Later reads and commits must lie above it.
	at := hlc.TimestampOf(cmp.Or(when, c.Now()).Add(time.Microsecond)) - 1
	client.Clock.Observe(at)
	c.noteLead(when)
	confirm := client.Lease.ConfirmPast
	if when.IsZero() { // The statement is only described.
		confirm = client.Lease.ConfirmAt
	}
	if err := confirm(ctx, c.sources.env.State, at); err != nil {
		return nil, err
	}
	snap := client.Current()
	access, missing := snap.Meta.AccessOf(c.in.Role), UndefinedTable(schema, name)
	written := cluster.DisplayName(schema, name)
	name = relationCatalog(c).StoredName(schema, name)
	for _, schema := range c.in.Schemas(schema) {
		if access.Schema(schema, privilege.Usage) != nil {
			continue
		}
		if when.IsZero() {
			at = newestTimestamp(snap, schema, name, hlc.TimestampOf(c.Now()))
		}
		t, err := c.tableIn(ctx, snap, schema, name, at)
		if sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			missing = sqlstate.New(sqlstate.UndefinedTable, "table %q did not exist at %s, or its history is gone", written, catalog.TimeText(hlc.TimeOf(at))).
				WithHint("The table skein.table_history lists the history that can be read.")
			continue
		}
		if err != nil {
			return nil, err
		}
		past, meta := t.At(at), c.in.Catalog(snap)
		columns := &catalog.Table{Schema: t.Schema, Name: t.Name, Columns: t.Columns}
		if current, err := columns.WithEnums(meta.Object); err == nil {
			past.Columns = current.Columns
		} else { // A query evaluates no expression of the table.
			past.Columns, past.EnumConflict = meta.ColumnsWithEnums(t.Columns), err.Message
		}
		past.Columns = catalog.ColumnsWithDomains(past.Columns, meta.Object)
		if err := c.requirePast(snap.Meta, t, schema); err != nil {
			return nil, err
		}
		return past, c.requireNamesakes(snap.Meta, past, schema, name)
	}
	return nil, cmp.Or(access.Schema(schema, privilege.Usage), missing)
}

// noteLead warns of a time of day while commit timestamps are far ahead of it. The commits before that time then have
// later timestamps, and the read lacks them.
func (c historyCatalog) noteLead(when time.Time) {
	wall := c.compiler.cluster.Clock.Wall()
	if c.Now().Sub(wall) <= walltime.MaxLead || when.IsZero() || when.After(wall) {
		return
	}
	const text = "commit timestamps are ahead of the time of day, because a clock was set back, so this read may lack commits from before its time; " +
		"now() or an interval such as '-10m' in its place counts from the newest commit, and skein.health shows the lead"
	c.sources.notices = new(notice.List).Add(append(c.sources.notices, text)...)
}

// tableIn is TableAt for one schema. A table that has since been renamed is found under both names, unless the later
// name may have belonged to a table whose history has been discarded.
func (c historyCatalog) tableIn(ctx context.Context, snap *cluster.Snapshot, schema, name string, at uint64) (*catalog.Table, error) {
	now := c.compiler.cluster.Clock.Aging(hlc.TimestampOf(c.Now()))
	present, exists := c.in.Find(snap, schema, name)
	past, err := snap.Meta.TableAt(schema, name, at, now)
	switch {
	case exists && (present.System && catalog.ReservedSchema(schema) || present.Temporary != nil):
		return nil, noHistory(present)
	case err == nil:
		return past.Table, nil
	case exists && (present.System || present.Kind() == catalog.KindView) && sqlstate.CodeOf(err) == sqlstate.UndefinedTable:
		return nil, noHistory(present)
	case exists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable:
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "table %s has no history under this name, because the transaction has not committed", present.QualifiedName())
	}
	if last := snap.LastNamed(schema, name); last != nil && at >= snap.Meta.NamesKnownFrom {
		if d, ok := formerName(snap.Meta, last, at, now); ok {
			past, err = snap.Meta.TableAt(d.Schema, d.Name, at, now)
		}
	}
	if sqlstate.CodeOf(err) == sqlstate.ObjectNotInState {
		if gone := c.compiler.cluster.HistoryGone(ctx, schema, name, at); gone != nil {
			return nil, gone
		}
	}
	return past.Table, err
}

func noHistory(t *catalog.Table) error {
	kind, hint := string(t.Kind()), "Only permanent tables and materialized views have a history."
	switch {
	case t.System && catalog.ReservedSchema(t.Schema) && t.Temporary == nil:
		kind = "system table"
	case t.System:
		kind = "sequence"
	case t.Kind() == catalog.KindView:
		hint = "Run its query with AS OF SYSTEM TIME after each table."
	default:
		kind = "temporary " + kind
	}
	return sqlstate.New(sqlstate.WrongObjectType, "%s %q has no history", kind, cluster.DisplayName(t.Schema, t.Name)).WithHint("%s", hint)
}

// formerName returns the definition that a table, or a table that it has replaced, had at a timestamp.
func formerName(meta *metastore.MetaSnapshot, t *catalog.Table, at, now uint64) (catalog.FormerDefinition, bool) {
	for _, stored := range append([]*catalog.Table{t}, metastore.TablesOfLineage(meta, meta.Lineage(t))...) {
		if _, retired := meta.RetiredByID(stored.ID); !retired && stored != t {
			continue
		}
		for _, d := range meta.Definitions(stored, now) {
			if d.From <= at && at < d.Until {
				return d, true
			}
		}
	}
	return catalog.FormerDefinition{}, false
}

// newestTimestamp returns the last timestamp up to now at which a table had a name, or else now.
func newestTimestamp(snap *cluster.Snapshot, schema, name string, now uint64) uint64 {
	newest := uint64(0)
	for _, t := range metastore.TablesEverNamed(snap.Meta, schema, name) {
		for _, d := range snap.Meta.Definitions(t, now) {
			if d.Schema == schema && d.Name == name {
				newest = max(newest, min(d.Until-1, max(now, d.From)))
			}
		}
	}
	return cmp.Or(newest, now)
}

// Withheld returns the ordinals of the columns of a historical table that the session may not read.
func (c historyCatalog) Withheld(past *catalog.Table) (ordinals []int, err error) {
	meta := c.compiler.cluster.Current().Meta
	readable, err := meta.PastColumns(meta.AccessOf(c.in.Role), past.ID)
	for i := range past.Columns {
		if readable != nil && !slices.Contains(readable, past.ColumnID(i)) || c.sources.past.withholds(past, i) {
			ordinals = append(ordinals, i)
		}
	}
	return ordinals, err
}

// requirePast checks the current SELECT privilege on a historical table, and records it with the statement.
func (c historyCatalog) requirePast(meta *metastore.MetaSnapshot, t *catalog.Table, named string) error {
	if c.in.Role == privilege.System {
		return nil
	}
	needs := []privilege.Need{{Object: privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, Privileges: privilege.Select, Role: c.in.Role, Past: true}}
	needs[0].OnColumns = len(t.ACL.ColumnGrants()) > 0 // The binder then checks each column that is read.
	// A former name must not give access to a table that has moved to a schema that the role may not use.
	schemas, lineage := []string{named}, meta.Lineage(t)
	if stored, ok := meta.Stored(t.ID); ok {
		schemas = append(schemas, stored.Schema)
	}
	if all := metastore.TablesOfLineage(meta, lineage); len(all) > 0 && metastore.VisibleTable(meta, all[0].ID) != nil {
		schemas = []string{named, all[0].Schema}
	}
	for _, schema := range slices.Compact(schemas) {
		needs = append(needs, privilege.Need{Object: privilege.Object{Kind: privilege.Schema, Name: schema}, Privileges: privilege.Usage, Role: c.in.Role})
	}
	c.sources.needs = append(c.sources.needs, needs...)
	return meta.CheckNeeds(needs)
}

// NoteBackup implements bind.BackupCatalog.
func (c historyCatalog) NoteBackup() { c.sources.backup = true }

func (c historyCatalog) WithSnapshotLabels(ctx context.Context, t *catalog.Table) (*catalog.Table, error) {
	in, err := c.compiler.sessions.Transaction(ctx, c.sources.env.Tx)
	if len(catalog.EnumsOf(t.Columns)) == 0 {
		return t, err
	}
	c.sources.settings = true // The plan is valid for one transaction, so it must not be cached.
	if in == nil {
		return t, err
	}
	then := *t
	then.Columns = in.Snapshot.Catalog().ColumnsWithEnums(t.Columns)
	return &then, nil
}
