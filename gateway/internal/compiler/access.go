package compiler

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Require checks a privilege, and records it with the statement.
func (c accessCatalog) Require(t *catalog.Table, wanted privilege.Set, view *catalog.Table) error {
	if c.in.Role == privilege.System && view == nil {
		return c.checkMirror(t, wanted)
	}
	meta := c.in.Catalog(c.snapshot())
	need := privilege.Need{Object: privilege.Object{Kind: privilege.Files}, Privileges: wanted, Role: c.in.Role}
	if view != nil {
		need.View = uint64(view.ID)
	}
	if t != nil {
		need.Object = privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}
		if q := meta.SequenceNamed(t.Schema, t.Name); t.System && q != nil {
			need.Object = privilege.Object{Kind: privilege.Sequence, ID: uint64(q.ID)}
		} else if t.System {
			return nil
		}
		if err := c.needSchema(t, view); err != nil {
			return err
		}
	}
	return cmp.Or(c.need(need), c.checkMirror(t, wanted))
}

// checkMirror applies Scope.MayChange to a statement that writes or locks rows. t is nil for files.
func (c accessCatalog) checkMirror(t *catalog.Table, wanted privilege.Set) error {
	if t == nil || wanted&(privilege.Insert|privilege.Update|privilege.Delete|privilege.Truncate) == 0 {
		return nil
	}
	return c.in.MayChange(c.snapshot(), t)
}

// RequireColumns is like Require for the columns with the given ordinals. Without ordinals, a privilege on any column
// suffices.
func (c accessCatalog) RequireColumns(t *catalog.Table, wanted privilege.Set, view *catalog.Table, ordinals []int) error {
	if c.in.Role == privilege.System && view == nil {
		return c.checkMirror(t, wanted)
	}
	need := privilege.Need{Object: privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, Privileges: wanted, Role: c.in.Role, Past: t.AsOf != 0, OnColumns: true}
	if view != nil {
		need.View = uint64(view.ID)
	}
	if !need.Past { // TableAt has checked the schemas.
		if err := c.needSchema(t, view); err != nil {
			return err
		}
	}
	need.Columns = access.WithColumns("", t, ordinals)
	if !c.sources.bound { // All columns of a table share one Need, so that a Flight ticket stays short.
		at := slices.IndexFunc(c.sources.needs, func(old privilege.Need) bool { old.Columns = need.Columns; return old == need })
		if at < 0 {
			at, c.sources.needs = len(c.sources.needs), append(c.sources.needs, need)
		}
		c.sources.needs[at].Columns = access.WithColumns(c.sources.needs[at].Columns, t, ordinals)
	}
	meta := c.snapshot().Meta
	if !need.Past { // A historical read ignores the transaction's uncommitted definitions.
		meta = c.in.Catalog(c.snapshot())
	}
	return cmp.Or(meta.CheckNeeds([]privilege.Need{need}), c.checkMirror(t, wanted))
}

func (c *binding) need(needs ...privilege.Need) error {
	for _, n := range needs {
		if !c.sources.bound && !slices.Contains(c.sources.needs, n) {
			c.sources.needs = append(c.sources.needs, n)
		}
	}
	return c.in.Catalog(c.snapshot()).CheckNeeds(needs)
}

func (c accessCatalog) Denials(ctx context.Context, q bind.PrivilegeQuestion) ([][2]any, error) {
	return system.Denials(asOwner(ctx, c.state()), q, c.in.Schemas(""), func(name bind.TableName) (*catalog.Table, error) {
		return relationCatalog(c).Table(ctx, name.Schema, name.Name)
	})
}

// asOwner returns state with the role of bind.AsOwner, if the context has one.
func asOwner(ctx context.Context, state system.State) system.State {
	if owner, ok := bind.OwnerIn(ctx); ok {
		state.User, state.Role = privilege.Shown(owner), owner
	}
	return state
}

// Needs returns the privileges that the statement was bound under.
func (st *Statement) Needs() []privilege.Need { return st.reads.needs }

// Recheck fails if a statement has lost a privilege since it was bound.
func (c *Compiler) Recheck(ctx context.Context, state stmtstate.State, st *Statement) error {
	if len(st.Needs()) == 0 {
		return nil
	}
	if err := c.cluster.Lease.Confirm(ctx, state); err != nil {
		return err
	}
	if snap := c.cluster.Current(); snap.Version() != st.version {
		return cmp.Or(st.Scope.Catalog(snap).CheckNeeds(st.Needs()), st.checkNewNamesakes(snap.Meta))
	}
	return nil
}

// MayLosePolicies reports whether the statement can drop policies that it does not name.
func (st *Statement) MayLosePolicies() bool {
	if st.Command == "DROP OWNED" {
		return true
	}
	drops := strings.HasPrefix(st.Command, "DROP ") && st.Command != "DROP POLICY" || strings.HasPrefix(st.Command, "ALTER ") && st.Command != "ALTER POLICY"
	return drops && strings.Contains(strings.ToLower(st.Text), "cascade")
}

// WarnsOfAccess reports whether the statement's execution can add a notice about privileges or policies.
func (st *Statement) WarnsOfAccess() bool { return st.reads.warnsOfAccess }

func warnsOfAccess(c *binding, st *Statement) bool {
	switch b := st.Bound.Statement.(type) {
	case *bind.ChangeAccess:
		if b.Change.Action != privilege.DropOwned {
			return b.Change.Revoke && b.Change.Action != privilege.OnSettings || len(b.Change.Columns) > 0
		}
	case *bind.AlterTable:
		if slices.ContainsFunc(b.Actions, func(a bind.AlterAction) bool { return a.Kind == bind.SetRowSecurity && a.On }) {
			return true
		}
	}
	return st.MayLosePolicies() && metastore.AnyTableWith(c.in.Catalog(c.snapshot()), metastore.HasRowSecurity)
}

// Policies finds the policies of a table, and records them with the statement.
func (c accessCatalog) Policies(t, view *catalog.Table) (*catalog.Table, []catalog.Policy, error) {
	if c.in.Role == privilege.System && view == nil {
		return nil, nil, nil
	}
	if t.Mirror != "" && t.AsOf == 0 && view == nil && c.in.MayChange(c.snapshot(), t) == nil { // A forced policy would make the mirror skip rows.
		return nil, nil, nil
	}
	need := privilege.Need{Object: privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, Role: c.in.Role, Past: t.AsOf != 0}
	if view != nil {
		need.View = uint64(view.ID)
	}
	snap := c.snapshot()
	found, err := metastore.PoliciesFor(c.in.Catalog(snap), need)
	if need.Past && sqlstate.CodeOf(err) == sqlstate.UndefinedTable { // The transaction has dropped the table.
		found, err = metastore.PoliciesFor(snap.Meta, need)
	}
	if err != nil {
		return nil, nil, err
	}
	need.Name = found.Digest()
	if !c.sources.bound && !slices.Contains(c.sources.needs, need) {
		c.sources.needs = append(c.sources.needs, need)
	}
	return found.Table, found.Policies, nil
}

// PolicyDigests returns a digest for each table that policies restrict in the statement. Different policies have
// different digests.
func (st *Statement) PolicyDigests() (digests []string) {
	for _, n := range st.Needs() {
		if metastore.HidesRows(n) {
			digests = append(digests, n.Name)
		}
	}
	return digests
}

// IngestCheck binds the policies for the rows that an ingest adds to a table. The result is nil if all rows pass.
func (c *Compiler) IngestCheck(ctx context.Context, env txn.Env, in *sessionctx.Scope, t *catalog.Table) (*bind.RowCheck, error) {
	return bind.IngestCheck(env.Context(ctx), in.Session, c.catalog(in, &sources{env: env}), t)
}
