package define

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/internal/schema/minversion"
	"skein/internal/schema/tableoption"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Stage runs the procedures by which a restore recreates a relation, function or type. The caller is a superuser.
func (e *Executor) Stage(ctx context.Context, env txn.Env, call *bind.Call) error {
	var r staging.Request
	text, _ := call.Args[0].(*planner.Literal).Value.(string)
	err := json.Unmarshal([]byte(text), &r)
	if env.Tx != nil && err == nil && call.Procedure == bind.StageDefinition && r.Swap != nil {
		return e.stageSwap(ctx, env, r.Swap)
	} else if env.Tx != nil {
		return ddl.NotInTransaction()
	}
	if r.Table != nil && r.Table.HasDeclarations() && !e.cluster.Current().Meta.Compatibility.Open(compat.DeclaredTypes) {
		return sqlstate.New(sqlstate.ObjectNotInState, "the declared types and index options of %q cannot be restored while the cluster's upgrade is not finalized", r.Table.Name).
			WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
	}
	if r.Table != nil && r.Table.HasDeferrable() && !e.cluster.Current().Meta.Compatibility.Open(compat.DeferrableConstraints) {
		return sqlstate.New(sqlstate.ObjectNotInState, "the deferrable constraints of %q cannot be restored while the cluster's upgrade is not finalized", r.Table.Name).
			WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
	}
	if r.Table != nil {
		if err := e.requireOptionGates(r.Table); err != nil {
			return err
		}
	}
	if err == nil && staging.HasNetworks([]*catalog.Table{r.Table}, []*catalog.Object{r.Object}) {
		if err := e.cluster.RequireGate(compat.NetworkTypes, "restoring the types inet and cidr"); err != nil {
			return err
		}
	}
	if err == nil && staging.HasOIDs([]*catalog.Table{r.Table}, []*catalog.Object{r.Object}) {
		if err := e.cluster.RequireGate(compat.OIDColumns, "restoring the type oid"); err != nil {
			return err
		}
	}
	if r.Table != nil && slices.ContainsFunc(r.Table.Indexes, catalog.Index.Keyless) {
		if err := e.cluster.RequireGate(compat.IndexMethods, "a gin, gist or brin index of "+catalog.QuoteIdent(r.Table.Name)); err != nil {
			return err
		}
	}
	if err == nil {
		needed := max(minversion.Of([]*catalog.Table{r.Table}, []*catalog.Object{r.Object}), minversion.OfPolicy(r.Policy))
		if err := e.cluster.RequireGate(compat.Gate(needed), "restoring a definition of a newer release"); err != nil {
			return err
		}
	}
	numerics := err == nil && staging.HasNumerics([]*catalog.Table{r.Table}, []*catalog.Object{r.Object})
	if numerics && !e.cluster.Current().Meta.Compatibility.Open(compat.Numerics) {
		return sqlstate.New(sqlstate.ObjectNotInState, "the type numeric cannot be restored while the cluster's upgrade is not finalized").
			WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
	}
	if err == nil && call.Procedure == bind.StageDefinition && r.Object != nil && staging.IsSchema(r.Object.Schema) {
		return e.stageObject(ctx, env, r)
	}
	if err == nil && call.Procedure == bind.StageDefinition && r.Policy != nil && staging.IsSchema(r.PolicyOf.Schema) {
		return e.stagePolicy(ctx, r)
	}
	if err != nil || r.Table == nil || !staging.IsSchema(r.Table.Schema) {
		return sqlstate.New(sqlstate.InvalidParameter, "%s takes the JSON of a relation in a staging schema", call.Procedure).
			WithHint("Run skein restore, which calls it.")
	}
	r.Table.AssignColumnIDs()
	if call.Procedure == bind.StageTable {
		return e.stageTable(ctx, env, r)
	}
	return alterRetries.Do(ctx, e.cluster.Pause(env.State, env.Tx), func(retry.Attempt) (bool, error) {
		err := e.stageDefinition(ctx, env, r)
		return retry.CanRerun(err), err
	})
}

// requireOptionGates refuses to restore an option whose gate is closed, if package minversion does not count that gate.
func (e *Executor) requireOptionGates(t *catalog.Table) error {
	for _, o := range slices.Backward(tableoption.All) {
		gate := o.GateIn(t)
		if gate == 0 || o.Feature == "" {
			continue
		}
		if err := e.cluster.RequireGate(gate, o.Feature+" of "+catalog.QuoteIdent(t.Name)); err != nil {
			return err
		}
	}
	return nil
}

// stageSwap prepares a transaction to make all changes of a restore.
func (e *Executor) stageSwap(ctx context.Context, env txn.Env, swap *staging.Swap) error {
	env.Tx.Catalog.MarkRestore()
	if err := e.ddl.CheckAllKinds(env.Tx); err != nil || len(swap.Settings) == 0 {
		return err
	}
	if err := e.cluster.RequireGate(compat.TransactionalSettings, "changing a setting in a transaction"); err != nil {
		return err
	}
	return env.Tx.Write(ctx, env.State, func(ctx context.Context) error {
		for _, name := range slices.Sorted(maps.Keys(swap.Settings)) {
			change := metastore.CatalogChange{Setting: &metastore.SetSetting{Name: name, Value: swap.Settings[name]}}
			if err := env.Tx.Catalog.Define(ctx, change); err != nil {
				return err
			}
		}
		return nil
	})
}

// stageTable creates a table without constraints other than its primary key. It keeps the column ids, by which
// constraints and views refer to columns. It keeps no history, so a failed restore frees its space at once.
func (e *Executor) stageTable(ctx context.Context, env txn.Env, r staging.Request) error {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	stored, err := withCurrentEnums(snap.Meta, r)
	if err != nil {
		return err
	}
	t := &catalog.Table{
		Schema: stored.Schema, Name: stored.Name, NextColumnID: stored.NextColumnID, PrimaryKey: stored.PrimaryKey,
		KeyName: stored.KeyName, KeyComment: stored.KeyComment, Partitioning: stored.Partitioning, Tablets: stored.Tablets,
		HistoryRetention: new(time.Duration),
	}
	tableoption.CopyToRestore(t, stored)
	e.setOrigin(t, stored.Origin)
	for i, c := range stored.Columns {
		t.Columns = append(t.Columns, catalog.Column{ID: c.ID, Name: c.Name, Type: c.Type, Nullable: !slices.Contains(t.PrimaryKey, i)})
	}
	for i, from := range t.Tablets {
		t.Tablets[i] = catalog.Tablet{BucketLow: from.BucketLow, BucketHigh: from.BucketHigh, KeyLow: from.KeyLow, KeyHigh: from.KeyHigh}
	}
	if err := e.authorizeCreate(ctx, env, inheritLayout(t, stored), false); err != nil {
		return err
	}
	_, err = e.ddl.CreateTable(ctx, env, t, false)
	return err
}

// stageDefinition creates a view, or gives a staged table its definition. It reads no row and binds
// no SQL. It needs no write lock, because only superusers can write to a staged table.
func (e *Executor) stageDefinition(ctx context.Context, env txn.Env, r staging.Request) error {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	t, err := withCurrentIDs(snap.Meta, r)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(t.Callers(), catalog.Caller.IsLive) {
		if err := e.cluster.RequireGate(compat.LiveDefaults, "a default that reads the writer's session"); err != nil {
			return err
		}
	}
	if err := e.gateMaintained(t); err != nil {
		return err
	}
	if t.Kind() == catalog.KindView {
		if err := e.requireRowSecurity(); err != nil && (t.View.Barrier || t.View.Invoker) {
			return err
		}
		v := &catalog.Table{Schema: t.Schema, Name: t.Name, Columns: t.Columns, NextColumnID: t.NextColumnID, View: t.View}
		if err := e.authorizeCreate(ctx, env, v, false); err != nil {
			return err
		}
		return e.ddl.CreateView(ctx, env.Tx, v, false)
	}
	staged, ok := snap.Meta.TableNamed(t.Schema, t.Name)
	switch {
	case !ok:
		return sqlstate.New(sqlstate.UndefinedTable, "staged table %s does not exist", t.QualifiedName()).WithHint("Run only one restore of a backup at a time.")
	case staged.Lock != nil:
		return cluster.Locked(staged)
	}
	if err := fitStaged(snap.Meta, t, staged); err != nil {
		return err
	}
	var parents []catalog.TableID
	for _, key := range t.ForeignKeys {
		parents = append(parents, key.Parent)
	}
	request := metastore.AlterTable{ID: staged.ID, Definition: &metastore.Definition{
		Version: staged.Version, Columns: t.Columns, Checks: t.Checks, Indexes: t.Indexes, ForeignKeys: t.ForeignKeys, KeyName: t.KeyName, View: t.View,
	}}
	for _, o := range tableoption.RestoredLast(t) {
		request.Actions = append(request.Actions, metastore.OptionAction(o, t))
	}
	return e.ddl.WithParentsLocked(ctx, env, parents, func(ctx context.Context, locks *metastore.ParentLocks) error {
		request.Definition.ParentLocks = locks
		return e.ddl.AlterTable(ctx, request)
	})
}

// stageObject creates a function or a type. It binds no SQL.
func (e *Executor) stageObject(ctx context.Context, env txn.Env, r staging.Request) error {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return err
	}
	if f := r.Object.Function; f != nil { // Its references are mapped like those of a view.
		if len(f.Results) == 0 {
			return sqlstate.New(sqlstate.InvalidFunction, "%s has no result", r.Object)
		}
		r.Table = &catalog.Table{Name: r.Object.Name, Columns: slices.Concat(f.Params, f.Results), View: &f.Body}
		v, err := withCurrentIDs(snap.Meta, r)
		if err != nil {
			return err
		}
		f.Params, f.Results, f.Body = v.Columns[:len(f.Params)], v.Columns[len(f.Params):], *v.View
	}
	if r.Object.Domain != nil {
		r.Table = r.Object.DomainTable()
		t, err := withCurrentIDs(snap.Meta, r)
		if err != nil {
			return err
		}
		r.Object = r.Object.WithDomainTable(t)
	}
	r.Object.ID = 0
	return e.DefineObject(ctx, env, &bind.DefineObject{Object: *r.Object})
}

// stagePolicy gives a staged table a policy. It binds no SQL.
func (e *Executor) stagePolicy(ctx context.Context, r staging.Request) error {
	snap, err := e.cluster.Fresh(ctx)
	if err = cmp.Or(err, e.requireRowSecurity()); err != nil {
		return err
	}
	staged, ok := snap.Meta.TableNamed(r.PolicyOf.Schema, r.PolicyOf.Name)
	if !ok {
		return sqlstate.New(sqlstate.UndefinedTable, "staged table %q does not exist", r.PolicyOf.Name).WithHint("Run only one restore of a backup at a time.")
	}
	p := r.Policy.MapConditions(func(v *catalog.View) *catalog.View { // Its references are mapped like those of a view.
		r.Table = &catalog.Table{Name: r.Policy.Name, View: v}
		current, missing := withCurrentIDs(snap.Meta, r)
		if missing != nil {
			err = missing
			return v
		}
		return current.View
	})
	if err != nil {
		return err
	}
	return e.ddl.AlterTable(ctx, metastore.AlterTable{ID: staged.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterCreatePolicy, Name: p.Name, Policy: &p}}})
}

// currentObject returns this cluster's function or type for an id in the backup.
func currentObject(meta *metastore.MetaSnapshot, r staging.Request, id catalog.ObjectID) (*catalog.Object, error) {
	at := slices.IndexFunc(meta.Objects, func(o *catalog.Object) bool { return o.String() == r.Objects[id] })
	if at < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "%q needs %s, which does not exist", r.Table.Name, cmp.Or(r.Objects[id], "a function or type"))
	}
	return meta.Objects[at], nil
}

// withCurrentIDs returns a copy of the request's relation that refers to others by their ids in this cluster.
func withCurrentIDs(meta *metastore.MetaSnapshot, r staging.Request) (_ *catalog.Table, err error) {
	r.Table, err = withCurrentEnums(meta, r)
	if err != nil {
		return nil, err
	}
	if err := useCurrentDomains(meta, r); err != nil {
		return nil, err
	}
	if r.Table.Callers() != nil {
		r.Table, err = withCurrentFunctions(meta, r)
		if err != nil {
			return nil, err
		}
	}
	t := *r.Table
	current := func(id *catalog.TableID) {
		if *id == 0 { // the table itself, or a system table
			return
		}
		name := r.Relations[*id]
		table, _ := meta.TableNamed(name.Schema, name.Name)
		view, _ := meta.ViewNamed(name.Schema, name.Name)
		if found := cmp.Or(table, view); found != nil {
			*id = found.ID
		} else {
			err = sqlstate.New(sqlstate.UndefinedTable, "%s %q needs relation %q of schema %q, which does not exist", t.Kind(), t.Name, name.Name, name.Schema)
		}
	}
	t.Columns, t.ForeignKeys = slices.Clone(t.Columns), slices.Clone(t.ForeignKeys)
	for i := range t.ForeignKeys {
		current(&t.ForeignKeys[i].Parent)
	}
	if t.View != nil {
		t.View = new(*t.View)
		t.View.Sources, t.View.Objects = slices.Clone(t.View.Sources), slices.Clone(t.View.Objects)
		for i, use := range t.View.Objects {
			o, err := currentObject(meta, r, use.ID)
			if err != nil {
				return nil, err
			}
			t.View.Objects[i].ID = o.ID
		}
		for i := range t.View.Sources {
			current(&t.View.Sources[i].Table)
			nameCurrentEnums(meta, &t.View.Sources[i])
		}
	}
	return &t, err
}

// withCurrentFunctions returns a copy of the request's table whose copies of functions have their ids in
// this cluster. The meta group compares the definitions, and renames the calls.
func withCurrentFunctions(meta *metastore.MetaSnapshot, r staging.Request) (*catalog.Table, error) {
	var err error
	current := func(id *catalog.ObjectID) {
		if o, missing := currentObject(meta, r, *id); missing != nil {
			err = missing
		} else {
			*id = o.ID
		}
	}
	t := r.Table.MapCalls(func(was *catalog.Object) *catalog.Object {
		o := *was
		o.Function = new(*was.Function)
		o.Function.Body.Objects = slices.Clone(o.Function.Body.Objects)
		current(&o.ID)
		for i := range o.Function.Body.Objects {
			current(&o.Function.Body.Objects[i].ID)
		}
		return &o
	})
	return t, err
}

// fitStaged checks that a definition describes the staged table's rows, and links its columns to
// the sequences that they own.
func fitStaged(meta *metastore.MetaSnapshot, t, staged *catalog.Table) error {
	misfit := func(format string, args ...any) error {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "the definition does not fit staged table %s: "+format, append([]any{staged.QualifiedName()}, args...)...)
	}
	if !slices.EqualFunc(t.Columns, staged.Columns, func(a, b catalog.Column) bool {
		return a.ID == b.ID && a.Name == b.Name && catalog.TypeName(a.Type) == catalog.TypeName(b.Type)
	}) {
		return misfit("it has other columns")
	}
	if len(t.FitSortKey(t.SortKey)) < len(t.SortKey) {
		return misfit("its sort key has a missing or unsortable column")
	}
	for _, check := range t.Checks {
		if slices.Contains(t.Ordinals(check.Columns), -1) {
			return misfit("constraint %q reads an unknown column", check.Name)
		}
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		c.Added, c.Sequence = 0, nil
		for _, q := range metastore.SequencesOwnedBy(meta, staged.ID) {
			if q.OwnerColumn == c.ID && c.Default == q.NextValue() {
				c.Sequence = &q.Sequence
			}
		}
		if c.Identity != "" && c.Sequence == nil {
			return misfit("identity column %q owns no sequence", c.Name)
		}
	}
	return nil
}
