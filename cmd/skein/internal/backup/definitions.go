package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sql/parse"
	"skein/sqlstate"
)

func qualified(schema, name string) string {
	return sqllex.QuoteName(schema) + "." + sqllex.QuoteName(name)
}

func (s *script) comment(text, format string, args ...any) {
	if text != "" {
		s.add("COMMENT ON %s IS %s", fmt.Sprintf(format, args...), sqllex.QuoteString(text))
	}
}

func (r *restore) stagedName(t *catalog.Table) string { return qualified(r.staging(t.Schema), t.Name) }

// record returns a copy of a relation without the properties that separate statements restore or that the target
// decides. These include the comments, which together may exceed a log entry.
func record(stored *catalog.Table) *catalog.Table {
	t := *stored
	t.ACL, t.RowSecurity, t.Comment, t.Tablets = nil, nil, "", nil
	t.Columns, t.Checks, t.Indexes, t.ForeignKeys = slices.Clone(t.Columns), slices.Clone(t.Checks), slices.Clone(t.Indexes), slices.Clone(t.ForeignKeys)
	for i := range t.Columns {
		t.Columns[i].Sequence, t.Columns[i].Comment = nil, ""
	}
	for i := range t.Checks {
		t.Checks[i].Comment = ""
	}
	for i := range t.Indexes {
		t.Indexes[i].Comment = ""
	}
	for i := range t.ForeignKeys {
		t.ForeignKeys[i].Comment = ""
	}
	return &t
}

// checkSizes fails if a definition has grown, change by change, beyond what one statement can restore.
func checkSizes(c *metastore.MetaSnapshot) error {
	const margin = 32 << 10 // for the rest of the request
	for _, id := range members(c) {
		var definition any = c.Object(catalog.ObjectID(id))
		if t := c.Relation(id); t != nil {
			definition = record(t)
		}
		text, err := json.Marshal(definition)
		if err != nil {
			return err
		}
		if size := len(sqllex.QuoteString(string(text))); size > parse.MaxTextBytes-margin {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the definition of %s has %d bytes, and a restore takes at most %d", describedMember(c, id), size, parse.MaxTextBytes-margin).
				WithHint("Drop columns with long defaults, or use --exclude.")
		}
	}
	return nil
}

// temporarySequence finds a session's sequence in a default. See catalog.Sequence.Reference.
var temporarySequence = regexp.MustCompile(`\(E?'` + catalog.TempSchemaPrefix + `\w+\.(?:[^']|'')+'::regclass`)

// dropTemporaryDefaults removes the defaults that use a temporary sequence of the source cluster.
func (r *restore) dropTemporaryDefaults() {
	for _, t := range r.tables {
		for i := range t.Columns {
			if c := &t.Columns[i]; temporarySequence.MatchString(c.Default) {
				r.note("the default of column %q of %s is left out, because it uses a temporary sequence", c.Name, described(t))
				c.SetDefault("")
			}
		}
	}
}

// request returns the stored definition of a selected relation, as its staged version needs it. It has
// only the foreign keys whose parents are selected too.
func (r *restore) request(placed *catalog.Table) staging.Request {
	t := record(placed)
	t.Schema = r.staging(t.Schema)
	for i := range t.Columns {
		t.Columns[i].Default = r.toStaged.Replace(t.Columns[i].Default)
	}
	t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, r.leadsOutside)
	if t.View != nil {
		t.View = new(r.stagedQuery(*t.View))
		t.View.Barrier, t.View.Invoker = false, false // See secure.
		t.View.Refresh = safeRefresh(r, placed)
		detachRollup(r, placed, t.View)
		t.View.Unpopulated = t.View.Unpopulated || r.needsRefresh(placed)
	}
	request := r.references(t.ID)
	request.Table = t
	return request
}

// stagedQuery gives the sources that are not restored the column ids that they have in the target.
func (r *restore) stagedQuery(query catalog.View) catalog.View {
	query.Sources = slices.Clone(query.Sources)
	for i, read := range query.Sources {
		if read.Table != 0 && r.placed[read.Table] == nil {
			query.Sources[i], _ = r.inTarget(read)
		}
	}
	return query
}

// send runs a staging procedure.
func send(ctx context.Context, c *client.Client, procedure bind.Procedure, request staging.Request) error {
	text, err := json.Marshal(request)
	if err == nil {
		_, err = c.Exec(ctx, fmt.Sprintf("CALL %s(%s)", procedure, sqllex.QuoteString(string(text))))
	}
	return err
}

// call runs a staging procedure for a selected relation.
func call(ctx context.Context, c *client.Client, procedure bind.Procedure, placed *catalog.Table, request staging.Request) error {
	if err := send(ctx, c, procedure, request); err != nil {
		return blame(ctx, placed, fmt.Errorf("defining %s: %w", described(placed), err))
	}
	return nil
}

// createTables creates the staged tables and materialized views, without their rules.
func (r *restore) createTables(ctx context.Context) error {
	stored := r.stored()
	fits := func(t *catalog.Table) bool { return t.AllReplicas || t.Replicas <= len(r.target.Nodes) }
	if fewer := slices.DeleteFunc(slices.Clone(stored), fits); len(fewer) > 0 {
		r.note("the cluster has %s, so these tables get fewer replicas than they had: %s", count(len(r.target.Nodes), "worker"), nameList(fewer))
	}
	return r.inSessions(ctx, stored, func(c *client.Client, placed *catalog.Table) error {
		t := record(placed)
		t.Schema, t.Checks, t.View = r.staging(t.Schema), nil, nil
		t.Origin = placed.OriginIn(r.source.ClusterID) + r.shift
		for i := range t.Columns { // The tablets need the room in the request.
			t.Columns[i].Default, t.Columns[i].Missing, t.Columns[i].Calls, t.Columns[i].Domain = "", "", nil, nil
		}
		for _, from := range placed.Tablets {
			t.Tablets = append(t.Tablets, catalog.Tablet{BucketLow: from.BucketLow, BucketHigh: from.BucketHigh, KeyLow: from.KeyLow, KeyHigh: from.KeyHigh})
		}
		if t.Keyless() { // It gains tablets as it is filled.
			t.Tablets = []catalog.Tablet{{}}
		}
		// The replica count of a small source was forced by its size, and a small target cannot choose either.
		if len(r.source.Nodes) < 3 || t.Replicas > len(r.target.Nodes) {
			t.Replicas = 0
		}
		return r.tolerate(call(ctx, c, bind.StageTable, placed, staging.Request{Table: t, Objects: r.references(t.ID).Objects}))
	})
}

// define completes the staged relations and sequences, once the rows are loaded.
func (r *restore) define(ctx context.Context) error {
	r.dropTemporaryDefaults()
	var renames []string
	created := slices.DeleteFunc(slices.Clone(r.sequences), r.stays)
	for _, q := range created {
		renames = append(renames, q.Reference(), r.stagedSequence(q).Reference())
		if err := r.run(ctx, r.createSequence(q)...); err != nil {
			return err
		}
	}
	r.toStaged = strings.NewReplacer(renames...)
	early, later := append(called(slices.Concat(r.tables, r.views)...), domainMembers(r.objects)...), []catalog.TableID(nil)
	for _, id := range r.queries {
		if !slices.Contains(early, id) {
			later = append(later, id)
		} else if err := r.createObject(ctx, catalog.ObjectID(id)); err != nil {
			return err
		}
	}
	// Foreign keys may form cycles, so they follow the unique keys of all tables.
	err := r.inSessions(ctx, r.tables, func(c *client.Client, t *catalog.Table) error {
		request := r.request(t)
		request.Table.ForeignKeys = nil
		postponeDefaults(request.Table)
		return call(ctx, c, bind.StageDefinition, t, request)
	})
	if err != nil {
		return err
	}
	for _, t := range r.tables {
		if request := r.request(t); len(request.Table.ForeignKeys) > 0 {
			postponeDefaults(request.Table)
			if err := call(ctx, r.client, bind.StageDefinition, t, request); err != nil {
				return err
			}
		}
	}
	for _, id := range later {
		if v := r.placed[id]; v != nil {
			notePresentRows(r, v)
			err = call(ctx, r.client, bind.StageDefinition, v, r.request(v))
		} else {
			err = r.createObject(ctx, catalog.ObjectID(id))
		}
		if err != nil {
			return err
		}
	}
	if err := defineLiveDefaults(ctx, r); err != nil {
		return err
	}
	for _, t := range slices.Concat(r.tables, r.views) {
		if err := r.secure(ctx, t); err != nil {
			return err
		}
		if err := r.run(ctx, r.properties(t)...); err != nil {
			return blame(ctx, t, err)
		}
	}
	var s script
	for _, q := range created {
		r.addSequenceProperties(&s, q)
	}
	return r.run(ctx, s...)
}

// properties gives a staged relation its comments, and leaves its owner and its grants to the swap.
func (r *restore) properties(t *catalog.Table) (s script) {
	name := r.stagedName(t)
	s.comment(t.Comment, "%s %s", t.Kind(), name)
	for _, c := range t.Columns {
		s.comment(c.Comment, "COLUMN %s.%s", name, sqllex.QuoteName(c.Name))
	}
	constraint := func(constraint, text string) {
		s.comment(text, "CONSTRAINT %s ON %s", sqllex.QuoteName(constraint), name)
	}
	for _, check := range t.Checks {
		constraint(check.Name, check.Comment)
	}
	for _, x := range t.Indexes {
		constraint(x.Name, x.Comment)
	}
	for _, key := range t.ForeignKeys {
		if !r.leadsOutside(key) {
			constraint(key.Name, key.Comment)
		}
	}
	t = withSafeGrants(r, t)
	r.addACL(&r.grants, privilege.Table, name, described(t), nil, t.ACL)
	addColumnGrants(r, &r.grants, name, t)
	return s
}

// leadsOutside reports whether a foreign key references a table that is not restored.
func (r *restore) leadsOutside(key catalog.ForeignKey) bool {
	return key.Parent != 0 && r.placed[key.Parent] == nil
}

// hasOutsideParent reports whether a foreign key whose parent is not restored can reference the target's table.
func (r *restore) hasOutsideParent(key catalog.ForeignKey) bool {
	parent := r.source.Relation(key.Parent)
	return r.Into == "" && relationNamed(r.target, parent.Schema, parent.Name) != nil
}

// outsideForeignKeys adds the foreign keys whose parents are not restored. The rows of those
// parents are not the backup's, so these statements check the children against them.
func (r *restore) outsideForeignKeys() (scripts []script) {
	for _, t := range r.tables {
		for _, key := range t.ForeignKeys {
			if !r.leadsOutside(key) {
				continue
			}
			parent, child := r.source.Relation(key.Parent), qualified(t.Schema, t.Name)
			if r.hasOutsideParent(key) {
				var s script
				s.add("ALTER TABLE %s ADD CONSTRAINT %s %s", child, sqllex.QuoteName(key.Name), bind.FormatForeignKey(catalog.Reference{Key: key, Child: t, Parent: parent}))
				s.comment(key.Comment, "CONSTRAINT %s ON %s", sqllex.QuoteName(key.Name), child)
				scripts = append(scripts, s)
			} else if r.skipped[key.Parent] == "" {
				r.note("foreign key %q of table %s is left out, because table %s is not restored with it", key.Name, t.QualifiedName(), parent.QualifiedName())
			}
		}
	}
	return scripts
}

// needsRefresh reports whether a materialized view had rows that the backup lacks, as those of
// earlier releases do.
func (r *restore) needsRefresh(v *catalog.Table) bool {
	return v.View.Materialized && !v.View.Unpopulated && !slices.ContainsFunc(r.manifest.Tables, func(t *rows) bool { return t.ID == v.ID })
}

// notePresentRows warns of a view in the schema of --into that cannot show the rows of the backup.
func notePresentRows(r *restore, v *catalog.Table) {
	if keepsRows := v.View.Materialized && !r.needsRefresh(v); keepsRows || r.Into == "" {
		return
	}
	for _, read := range v.View.Sources {
		if source := r.source.Relation(read.Table); source != nil && r.placed[read.Table] == nil {
			r.note("%s reads the present rows of %s; name that with --table too for those of the backup", described(v), source.QualifiedName())
		}
	}
}

// refreshViews computes the rows that the backup lacks. It must follow all owners and grants,
// because a refresh reads with the privileges of the view's owner.
func (r *restore) refreshViews(ctx context.Context) error {
	for _, v := range r.views {
		if !r.needsRefresh(v) {
			continue
		}
		if err := r.run(ctx, "REFRESH MATERIALIZED VIEW "+qualified(v.Schema, v.Name)); err != nil && concernsAll(ctx, err) {
			return fmt.Errorf("the restore has committed, but some materialized views still need a refresh: %w", err)
		} else if err != nil {
			r.note("%s is not populated, because the backup lacks its rows and this failed: %s", described(v), brief(err))
		}
	}
	return nil
}
