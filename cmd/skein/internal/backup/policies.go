package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sql/bind"
	"skein/sqlstate"
)

// A policy may read views and functions that in turn read its table. Policies are therefore left out of the dependency
// order, and restored after all definitions, while the tables are still staged.

// usesRowSecurity reports whether a catalog has anything that a reader of format 2 would restore unprotected.
func usesRowSecurity(c *metastore.MetaSnapshot) bool {
	return slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool { return t.RowSecurity != nil }) ||
		slices.ContainsFunc(c.Views, func(v *catalog.Table) bool { return v.View.Barrier || v.View.Invoker }) ||
		slices.ContainsFunc(c.Users, func(u metastore.User) bool { return u.BypassRLS })
}

// requireAllRows fails before any row is copied if policies apply to the backup's role. The gateway refuses
// every later read of such a table too.
func requireAllRows(ctx context.Context, c *client.Client, tables []*catalog.Table) error {
	for _, t := range tables {
		if !t.RowSecurity.OrEmpty().Enabled {
			continue
		}
		if _, err := c.Ask(ctx, fmt.Sprintf("SELECT count(*) FROM skein.stored_rows(%d) WHERE false", t.ID)); err != nil {
			return fmt.Errorf("backing up %s: %w", described(t), err)
		}
	}
	return nil
}

// conditionNeeds lists the members that a condition names. The first is its table.
func conditionNeeds(v *catalog.View) (ids []catalog.TableID) {
	for _, read := range v.Sources {
		if read.Table != 0 {
			ids = append(ids, read.Table)
		}
	}
	for _, used := range v.Uses(nil) {
		ids = append(ids, catalog.TableID(used))
	}
	return ids
}

// policyNeeds lists the members that the policies of a table name.
func policyNeeds(t *catalog.Table) (ids []catalog.TableID) {
	for _, p := range t.RowSecurity.OrEmpty().Policies {
		for _, v := range p.Conditions() {
			ids = append(ids, conditionNeeds(v)...)
		}
	}
	return ids
}

// withoutLost returns a policy of t in which each condition that references a lost member of c is false.
func withoutLost(c *metastore.MetaSnapshot, t *catalog.Table, p catalog.Policy, lost func(catalog.TableID) bool, note func(string, ...any)) catalog.Policy {
	return p.MapConditions(func(v *catalog.View) *catalog.View {
		needed := conditionNeeds(v)
		at := slices.IndexFunc(needed, lost)
		if at < 0 {
			return v
		}
		note("a condition of policy %q of %s becomes false, because it needs %s, which is left out", p.Name, described(t), memberName(c, needed[at]))
		return metastore.FalseCondition(t)
	})
}

// checkPolicies fails if a policy of the selection reads a relation that neither the selection nor the target
// provides, or is restrictive and names a role that the target lacks.
func (r *restore) checkPolicies() error {
	for _, t := range r.tables {
		for _, p := range t.RowSecurity.OrEmpty().Policies {
			if at := slices.IndexFunc(p.Roles, func(role string) bool { return !r.hasRole(role) }); at >= 0 && p.Restrictive {
				return sqlstate.New(sqlstate.UndefinedObject, "nothing was restored, because the restrictive policy %q of %s applies to role %q, which the cluster lacks", p.Name, described(t), p.Roles[at]).
					WithHint("Create the role, and grant it to those whom the policy must restrict.")
			}
			for _, v := range p.Conditions() {
				for _, read := range v.Sources {
					if lack := r.lacks(read); lack != "" && !r.excluded[read.Table] && r.skipped[read.Table] == "" {
						return sqlstate.New(sqlstate.UndefinedTable, "nothing was restored, because policy %q of %s reads %s, %s", p.Name, described(t), memberName(r.source, read.Table), lack).
							WithHint("Name that with --table too.")
					}
				}
			}
		}
	}
	return nil
}

// lacks says what the target lacks of a source that is not restored, or returns "".
func (r *restore) lacks(read catalog.ViewSource) string {
	if r.source.Relation(read.Table) == nil || r.placed[read.Table] != nil {
		return ""
	}
	_, lack := r.inTarget(read)
	return lack
}

// secure restores the row-level security of a staged relation. It enables the options with statements, which an older
// gateway rejects. In a definition, that gateway would silently ignore them.
func (r *restore) secure(ctx context.Context, t *catalog.Table) error {
	var s script
	name, security := r.stagedName(t), t.RowSecurity.OrEmpty()
	if t.View != nil && (t.View.Barrier || t.View.Invoker) {
		s.add("ALTER VIEW %s SET (security_barrier = %t, security_invoker = %t)", name, t.View.Barrier, t.View.Invoker)
	}
	if security.Enabled {
		s.add("ALTER TABLE %s ENABLE ROW LEVEL SECURITY", name)
	}
	if security.Forced {
		s.add("ALTER TABLE %s FORCE ROW LEVEL SECURITY", name)
	}
	for _, stored := range security.Policies {
		p := r.stagedPolicy(t, stored)
		if len(p.Roles) == 0 {
			continue
		}
		postponeNewRoles(r, &p, name)
		request := r.references(t.ID)
		request.Policy, request.PolicyOf = &p, staging.Name{Schema: r.staging(t.Schema), Name: t.Name}
		if err := call(ctx, r.client, bind.StageDefinition, t, request); err != nil {
			return err
		}
		s.comment(stored.Comment, "POLICY %s ON %s", sqllex.QuoteName(p.Name), name)
	}
	return blame(ctx, t, r.run(ctx, s...))
}

// postponeNewRoles leaves it to the swap to give a staged policy its roles, if the swap creates one of them.
func postponeNewRoles(r *restore, p *catalog.Policy, table string) {
	var roles []string
	postponed := false
	for _, role := range p.Roles {
		_, restored := r.source.User(role)
		_, exists := r.target.User(role)
		roles, postponed = append(roles, roleIdent(role)), postponed || restored && !exists
	}
	if postponed {
		p.Roles = []string{privilege.System}
		r.grants.add("ALTER POLICY %s ON %s TO %s", sqllex.QuoteName(p.Name), table, strings.Join(roles, ", "))
	}
}

// stagedPolicy returns a policy of a selected table with the roles and the conditions that the target can have.
func (r *restore) stagedPolicy(t *catalog.Table, p catalog.Policy) catalog.Policy {
	p.Comment = ""
	p.Roles = slices.DeleteFunc(slices.Clone(p.Roles), func(role string) bool {
		if !r.hasRole(role) {
			r.note("policy %q of %s is left out for role %q, which the cluster lacks", p.Name, described(t), role)
		}
		return !r.hasRole(role)
	})
	lost := map[catalog.TableID]bool{}
	for _, v := range p.Conditions() {
		for _, read := range v.Sources {
			lost[read.Table] = lost[read.Table] || r.lacks(read) != "" || read.Table != 0 && r.source.Relation(read.Table) == nil
		}
	}
	p = withoutLost(r.source, t, p, func(id catalog.TableID) bool {
		return lost[id] || r.skipped[id] != "" || r.excluded[id] && r.source.Relation(id) == nil
	}, r.note)
	return p.MapConditions(func(v *catalog.View) *catalog.View { return new(r.stagedQuery(*v)) })
}

// withSafeGrants returns a view without its grants if the cluster lacks its owner. It would otherwise
// read as the restoring superuser, and show the rows that policies hide. Other relations stay as they are.
func withSafeGrants(r *restore, t *catalog.Table) *catalog.Table {
	secured := func(t *catalog.Table) bool { return t.RowSecurity.OrEmpty().Enabled }
	if t.View == nil || t.View.Invoker || r.hasRole(t.ACL.OwnerName()) || !slices.ContainsFunc(slices.Concat(r.source.Tables, r.target.Tables), secured) {
		return t
	}
	r.note("the grants on %s are left out, because its new owner is not restricted by row-level security", described(t))
	bare := *t
	bare.ACL = &privilege.ACL{Owner: t.ACL.Owner}
	return &bare
}
