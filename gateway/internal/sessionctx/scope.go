package sessionctx

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/gateway/system"
	"skein/internal/base/rules"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
)

// AnonymousUser is the user of unauthenticated calls.
const AnonymousUser = privilege.Anonymous

// Scope is a session's context for binding: user, time zone, search path and temporary tables. It is immutable.
type Scope struct {
	sql.Session
	// Role is the role whose privileges apply. Needs has the membership that SET ROLE requires, if any.
	Role  string
	Needs []privilege.Need
	// ArrowTypes and NarrowOffsets are the session's settings.
	ArrowTypes, NarrowOffsets bool
	// Mirror is the session's catalog.MirrorSetting.
	Mirror string
	// Rules are the switches under which the statement is planned.
	Rules rules.Switches
	// path is the search path, without the schemas that do not exist. It may contain TempSchema. The schemas of
	// temporary and system tables are searched first, unless path lists them.
	path []string
	temp *catalog.Temporary // marks the session's temporary tables; nil if it has none
	// exactNames keeps a caller's settings from deciding which tables a function finds.
	exactNames bool
	// mainIsDefault makes DuckDB's schema main another name of the default schema.
	mainIsDefault bool
	// preview has the uncommitted changes of the catalog, or is nil.
	preview *metastore.Preview
	// fixed is the metadata of the transaction's snapshot, or nil. See FixesCatalog.
	fixed *metastore.MetaSnapshot
	// Arguments are the values of a statement's parameters, for the times of AS OF SYSTEM TIME.
	Arguments []*planner.Literal
	// SurveysFirst makes the binder read the columns that the statement casts from text. See bind.Bound.DefersSurvey.
	SurveysFirst bool
	// Variables and Calls are those of a bind.RoutineCatalog.
	Variables bind.Variables
	Calls     *bind.Calls
	// IsDefiner says that Role is the owner of a SECURITY DEFINER routine.
	IsDefiner bool
	// Key is equal for scopes in which every text binds the same way.
	Key string
}

// plainScope returns the scope of an anonymous client without a session.
func plainScope(defaults *session.Settings) *Scope {
	return &Scope{path: []string{catalog.DefaultSchema}, Rules: defaults.Rules}
}

// of sets the user and the role. Both are part of the key, because a statement can refer to them, as with current_user.
func (c *Scope) of(user, role string) *Scope {
	c.User, c.Role = user, role
	if user != "" || role != privilege.System {
		c.Key = user + "\x02" + role + "\x02" + c.Key
	}
	return c
}

// with lets the scope see a transaction's changes of the catalog, which key identifies.
func (c *Scope) with(preview *metastore.Preview, key string) *Scope {
	c.preview = preview
	if preview != nil {
		c.Key = key + "\x03" + c.Key
	}
	return c
}

// WithChangesOf returns a copy that sees the changes of the catalog that a transaction, which may be nil, has made so far.
func (c *Scope) WithChangesOf(tx *txn.Transaction) *Scope {
	out := *c
	return out.with(tx.Preview())
}

// Has reports whether the session has a behavior.
func (c *Scope) Has(behavior semantics.Set) bool { return c.Semantics().Has(behavior) }

// ForStoredSQL returns a copy with the system tables of a Flight client, so that stored SQL means the same for each reader.
func (c *Scope) ForStoredSQL() *Scope {
	out := *c
	out.Session = c.WithSemantics(c.Semantics().With(semantics.PostgresClient, false))
	return &out
}

// WithFixedScales returns a copy in which numbers have the types that they had before compat.Numerics was opened.
func (c *Scope) WithFixedScales() *Scope {
	out := *c
	out.Session, out.Key = c.WithSemantics(c.Semantics()|semantics.FixedScales), c.Key+"\x00\x06fixed"
	return &out
}

// WithSurvey returns a copy with SurveysFirst. metAmbiguousText says that the statement has failed for lack of it.
func (c *Scope) WithSurvey(metAmbiguousText bool) *Scope {
	out := *c
	out.SurveysFirst, out.MetAmbiguousText = true, metAmbiguousText
	out.Key += "\x00survey " + strconv.FormatBool(metAmbiguousText)
	return &out
}

// WithArguments returns a copy with the values of a statement's parameters.
func (c *Scope) WithArguments(values []*planner.Literal) *Scope {
	out := *c
	out.Arguments = values
	return &out
}

// Without returns a copy with one more rule off.
func (c *Scope) Without(r rules.Rule) *Scope {
	out := *c
	out.Rules, out.Key = c.Rules.Without(r), c.Key+"\x10"+r.String()
	return &out
}

// Catalog returns the metadata of a snapshot as the scope sees it.
func (c *Scope) Catalog(snap *cluster.Snapshot) *metastore.MetaSnapshot {
	return c.preview.Apply(snap.Meta)
}

// Scope returns the scope in which the call's names are resolved. When it returns, the
// gateway's metadata has every acknowledged change.
func (m *Manager) Scope(ctx context.Context, env txn.Env) (*Scope, error) {
	if err := m.cluster.Lease.Confirm(ctx, env.State); err != nil {
		return nil, err
	}
	return m.CachedScope(ctx, env.Tx)
}

// CachedScope is Scope with the gateway's cached metadata. It never waits for the meta group.
func (m *Manager) CachedScope(ctx context.Context, tx *txn.Transaction) (*Scope, error) {
	found, err := m.Session(ctx)
	if err != nil {
		return nil, err
	}
	if found != nil && tx == nil && m.tracked(ctx) != nil && !(trackedSessions{m}).StateOf(found).Any() {
		found = nil // The client may fetch its ticket from another gateway, which must arrive at the same scope.
	}
	t, settings := TransactionOf(tx, found), m.SettingsOf(ctx, tx, found)
	preview, changes := t.Preview()
	return m.scope(ctx, found, settings, preview, changes).fixedBy(t, settings), nil
}

// ScopeWith is Scope for a running statement that has the results of its transaction's Preview.
func (m *Manager) ScopeWith(ctx context.Context, state stmtstate.State, preview *metastore.Preview, changes string) (*Scope, error) {
	if err := m.cluster.Lease.Confirm(ctx, state); err != nil {
		return nil, err
	}
	found, err := m.Session(ctx)
	if err != nil {
		return nil, err
	}
	return m.scope(ctx, found, state.Settings, preview, changes), nil
}

func (m *Manager) scope(ctx context.Context, found *session.Session, settings *session.Settings, preview *metastore.Preview, changes string) *Scope {
	user, role := m.cluster.Signer.Caller(ctx).User, m.loginRole(ctx)
	if user == AnonymousUser {
		user = ""
	}
	defaults := m.store.Defaults()
	behaviors, temporary := m.semanticsOf(settings), found != nil && found.Temporary()
	routine := routineOf(ctx)
	if routine != nil {
		behaviors = routineSemantics
	}
	owner, isDefiner := routine.owner()
	if behaviors == semantics.Skein && settings == defaults && !temporary {
		if user == "" && role == privilege.System && preview == nil {
			return m.plainScope
		}
		return plainScope(defaults).of(user, role).with(preview, changes)
	}
	out := &Scope{ArrowTypes: settings.ArrowTypes, NarrowOffsets: settings.NarrowOffsets, Rules: settings.Rules, Mirror: settings.Mirror()}
	out.Session = out.WithSemantics(behaviors)
	out.NoDivisionNotice, out.NoCopyHeader, out.NoRowSecurity = !settings.DivisionNotice, settings.NoCopyHeader, settings.NoRowSecurity
	out.DateOrder = settings.DateOrder()
	out.WritesDump = settings.PostgreSQL && settings.WritesDump()
	out.Styled = bind.Styled{Intervals: settings.ISOIntervals(), Bytea: settings.EscapeBytea(), Floats: settings.FloatDigits() < 1}
	if settings.Zone != defaults.Zone {
		out.Zone = settings.Zone
	}
	meta := preview.Apply(m.cluster.Current().Meta)
	out.mainIsDefault = out.Has(semantics.DuckDBListings) && !meta.HasSchema(bind.DuckDBSchema)
	for _, name := range settings.SearchPath {
		if name == session.UserSchema {
			name = cmp.Or(settings.Role, m.cluster.Signer.Caller(ctx).User)
			if isDefiner {
				name = privilege.Shown(owner)
			}
		}
		if found != nil && name == m.temporaryOf(found).TempSchema() {
			name = TempSchema
		}
		if name == TempSchema || meta.HasSchema(name) || slices.Contains(system.Schemas(), name) {
			out.path = append(out.path, name)
		}
	}
	// If no schema of the path exists, CREATE reports the first one as missing.
	out.CreateIn = cmp.Or(slices.DeleteFunc(slices.Concat(out.path, settings.SearchPath), func(name string) bool { return name == session.UserSchema })...)
	if out.CreateIn == "" {
		out.CreateIn = NoSchema
	}
	if temporary || found != nil && out.CreateIn == TempSchema { // current_schema must return the temporary schema even before it has a table.
		out.temp = m.temporaryOf(found)
	}
	out.Key = out.cacheKey()
	out = m.as(ctx, out.of(user, role), settings.Role).with(preview, changes)
	if isDefiner {
		out = out.asOwner(owner)
	}
	if out.Has(semantics.PostgresLookup) && len(out.path) > 1 { // This needs no part in the key, which already has the role and the path.
		access := meta.AccessOf(out.Role)
		usable := func(name string) bool { return name == TempSchema || access.Schema(name, privilege.Usage) == nil }
		out.CreateIn = out.path[max(slices.IndexFunc(out.path, usable), 0)]
	}
	return out
}

// NoSchema is the schema of new tables when the search path is empty. No schema has this name.
const NoSchema = "pg_none"

// keyedBehaviors are parts of a Key. They must not change, because a gateway of another release checks the Key of a ticket.
var keyedBehaviors = []struct {
	behaviors semantics.Set
	part      string
}{
	{semantics.PostgresClient, "\x11"}, {semantics.ValueRules, "\x1a"}, {semantics.FloatDivision, "\x1c"},
	{semantics.PreserveNames, "\x1d"}, {semantics.DuckDBDialect, "\x1e"},
}

func (c *Scope) cacheKey() string {
	parts := append([]string{c.Zone, c.CreateIn}, c.path...)
	if c.temp != nil {
		parts = append(parts, "", c.temp.Session)
	}
	if c.ArrowTypes {
		parts = append(parts, "\x05"+strconv.FormatBool(c.NarrowOffsets))
	}
	if c.Has(semantics.NumericRules) {
		parts = append(parts, "\x06"+catalog.PostgreSQLNumerics.String())
	}
	if c.Rules != (rules.Switches{}) {
		parts = append(parts, "\x10"+c.Rules.String())
	}
	if c.NoDivisionNotice {
		parts = append(parts, "\x0e")
	}
	for _, group := range keyedBehaviors {
		if c.Has(group.behaviors) {
			parts = append(parts, group.part)
		}
	}
	if c.DateOrder != "" {
		parts = append(parts, "\x1f"+c.DateOrder)
	}
	if c.NoCopyHeader {
		parts = append(parts, "\x12")
	}
	if c.NoRowSecurity {
		parts = append(parts, "\x14")
	}
	if c.WritesDump {
		parts = append(parts, "\x16dump")
	}
	if c.Mirror != "" {
		parts = append(parts, "\x15"+c.Mirror)
	}
	if c.Styled != (bind.Styled{}) {
		parts = append(parts, "\x13"+fmt.Sprint(c.Styled))
	}
	key := strings.Join(parts, "\x00")
	if key == "\x00"+catalog.DefaultSchema+"\x00"+catalog.DefaultSchema {
		return "" // as without a session
	}
	return key
}

// Schemas returns the schemas to search for a name with the given qualifier, which may be empty.
func (c *Scope) Schemas(schema string) []string {
	switch schema {
	case "":
		list := make([]string, 0, len(c.path)+2)
		for _, implicit := range [...]string{TempSchema, system.ImplicitSchema} {
			if !slices.Contains(c.path, implicit) {
				list = c.appendSchemas(list, implicit)
			}
		}
		return c.appendSchemas(list, c.path...)
	case TempSchema:
		if c.temp == nil {
			return nil
		}
		return []string{c.temp.TempSchema()}
	}
	if c.IsAlias(schema) {
		return []string{catalog.DefaultSchema}
	}
	return []string{schema}
}

// IsAlias reports whether a qualifier is another name of the default schema. An entry of the search path never is, because
// a missing schema is valid there.
func (c *Scope) IsAlias(schema string) bool { return c.mainIsDefault && schema == bind.DuckDBSchema }

// WithoutAlias returns the scope of a statement with IF EXISTS. Such a statement is valid for a missing schema, and must not
// reach the default schema instead.
func (c *Scope) WithoutAlias() *Scope {
	out := *c
	out.mainIsDefault = false
	return &out
}

// appendSchemas appends the schemas that some entries of a search path stand for.
func (c *Scope) appendSchemas(list []string, entries ...string) []string {
	for _, name := range entries {
		if name != TempSchema {
			list = append(list, name)
		} else if c.temp != nil {
			list = append(list, c.temp.TempSchema())
		}
	}
	return list
}

// UsablePath lists the schemas of the search path that the role may use, each once. With implicit, it
// has the schemas of temporary and system tables even if the path does not name them.
func (c *Scope) UsablePath(meta *metastore.MetaSnapshot, implicit bool) (usable []string) {
	path, access := c.appendSchemas(nil, c.path...), meta.AccessOf(c.Role)
	if implicit {
		path = c.Schemas("")
	}
	for _, schema := range path {
		if access.Schema(schema, privilege.Usage) == nil && !slices.Contains(usable, schema) {
			usable = append(usable, schema)
		}
	}
	return usable
}

// WithSearchPath returns the scope in which a function with its own path finds names. It has no temporary tables.
func (c *Scope) WithSearchPath(path []string) *Scope {
	out := *c
	out.path, out.temp, out.exactNames = nil, nil, true
	for _, schema := range path {
		if schema == "$user" {
			schema = c.User
		}
		if schema != "" {
			out.path = append(out.path, schema)
		}
	}
	return &out
}

// TempSchema is the alias of a session's own temporary schema.
const TempSchema = "pg_temp"

// Visible reports whether a table is permanent or belongs to this session.
func (c *Scope) Visible(t *catalog.Table) bool {
	return t.Temporary == nil || (c.temp != nil && *t.Temporary == *c.temp)
}

// Temporary returns the owner mark of the session's temporary relations, or nil.
func (c *Scope) Temporary() *catalog.Temporary { return c.temp }

// Find looks a table or view up in a snapshot. An empty schema stands for the search path.
// Schemas that the role may not use are skipped. Without an exact match, it takes the only result of FindInAnyCase.
func (c *Scope) Find(snap *cluster.Snapshot, schema, name string) (*catalog.Table, bool) {
	meta := c.Catalog(snap)
	access := meta.AccessOf(c.Role)
	schemas := c.Schemas(schema)
	if schema == "" && !c.Has(semantics.PostgresCatalog) && system.YieldsName(name) {
		schemas = append(slices.DeleteFunc(schemas, func(s string) bool { return s == system.ImplicitSchema }), system.ImplicitSchema)
	}
	for _, schema := range schemas {
		if access.Schema(schema, privilege.Usage) != nil {
			continue
		}
		if t, ok := system.LookupFor(c.Has(semantics.PostgresCatalog), schema, name); ok {
			return t, true
		}
		if q := meta.SequenceNamed(schema, name); q != nil && c.Visible(&catalog.Table{Temporary: q.Temporary}) {
			return system.SequenceTable(q), true
		}
		if v, ok := meta.ViewNamed(schema, name); ok && c.Visible(v) {
			return v, true
		}
		if t, ok := meta.TableNamed(schema, name); ok && c.Visible(t) {
			return t, true
		}
	}
	if found := c.FindInAnyCase(snap, schema, name); len(found) == 1 {
		return found[0], true
	}
	return nil, false
}

// FindInAnyCase returns the tables and views that have a name if case is ignored, from the first schema that has any.
// It finds none unless the session preserves names.
func (c *Scope) FindInAnyCase(snap *cluster.Snapshot, schema, name string) []*catalog.Table {
	if !c.Has(semantics.PreserveNames) || c.exactNames {
		return nil
	}
	meta := c.Catalog(snap)
	for _, schema := range c.Schemas(schema) {
		found := slices.DeleteFunc(metastore.RelationsInAnyCase(meta, schema, name), func(t *catalog.Table) bool { return !c.Visible(t) })
		if len(found) > 0 && meta.AccessOf(c.Role).Schema(schema, privilege.Usage) == nil {
			return found
		}
	}
	return nil
}
