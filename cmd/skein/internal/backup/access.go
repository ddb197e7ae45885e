package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

func roleIdent(role string) string {
	if role == privilege.Public {
		return "PUBLIC"
	}
	return sqllex.QuoteName(privilege.Shown(role))
}

// hasRole reports whether the cluster has a role once addRoles has run.
func (r *restore) hasRole(role string) bool {
	_, exists := r.target.User(role)
	_, restored := r.source.User(role)
	return exists || restored && len(r.Tables) == 0 || role == privilege.System || role == privilege.Public || privilege.IsPredefined(role)
}

// requireSuperuser refuses a member of pg_backup before anything changes.
func (r *restore) requireSuperuser(ctx context.Context) error {
	is, err := r.client.Ask(ctx, "SELECT count(*) > 0 FROM pg_catalog.pg_roles WHERE rolname = current_user AND rolsuper")
	if err != nil || is == "true" {
		return err
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "nothing was restored, because a restore needs a superuser").
		WithHint("The role %s allows only backups.", privilege.Backup)
}

// addRoles creates the users and roles of a full restore. It never changes me, the user who runs the restore.
// It returns the users who were dropped or disabled after the backup.
//
// A user with neither a password nor a link can be claimed by any token with that name. An older cluster commits each
// of these statements, so login is disabled while a user's link changes.
func (r *restore) addRoles(s *script, me string) (readmitted []string) {
	if len(r.Tables) > 0 {
		return nil
	}
	// A cluster accepts other users only once it has a superuser who can log in.
	var admins, others, links script
	for _, u := range r.source.Users {
		verb, options, to := "CREATE", "LOGIN NOSUPERUSER", &others
		existing, exists := r.target.User(u.Name)
		limit, changed := connectionLimit(u), changedAttributes(existing, u)
		// The link restores an attribute that a group has given.
		u.Superuser, existing.Superuser = manualSuperuser(u), manualSuperuser(existing)
		if exists {
			same := sameLink(existing.Link, u.Link) && existing.PasswordHash == u.PasswordHash && existing.Superuser == u.Superuser && existing.NoLogin == u.NoLogin
			switch verb = "ALTER"; {
			case same && connectionLimit(existing) == limit && changed == "":
				continue
			case !r.Replace || u.Name == me || slices.Contains(r.KeepUsers, u.Name):
				r.note("role %q exists, and keeps its password and attributes", u.Name)
				continue
			case same: // Setting the password again would end the user's logins.
				others.add("ALTER ROLE %s CONNECTION LIMIT %d%s", sqllex.QuoteName(u.Name), limit, changed)
				continue
			}
		}
		if wasLockedOut := existing.NoLogin || !exists && r.source.ClusterID == r.target.ClusterID; wasLockedOut && !u.NoLogin {
			readmitted = append(readmitted, catalog.QuoteIdent(u.Name))
		}
		if limit != connectionLimit(existing) {
			options += fmt.Sprintf(" CONNECTION LIMIT %d", limit)
		}
		awaitsLink := u.Link != nil && !u.Link.SameAccount(existing.Link)
		if u.NoLogin || awaitsLink {
			options = "NO" + options
		}
		if u.Superuser {
			options = strings.Replace(options, "NOSUPERUSER", "SUPERUSER", 1)
		}
		if u.Superuser && u.CanLogIn() {
			to = &admins
		}
		password := "NULL"
		if u.PasswordHash != "" {
			password = sqllex.QuoteString(u.PasswordHash)
		}
		if existing.Link != nil && !existing.Link.SameAccount(u.Link) {
			to.add("ALTER ROLE %s NOLOGIN", sqllex.QuoteName(u.Name))
			to.link(u.Name, nil)
		}
		to.add("%s ROLE %s %s PASSWORD %s", verb, sqllex.QuoteName(u.Name), options+changed, password)
		if u.Link != nil {
			links.link(u.Name, u.Link)
		}
		if awaitsLink && !u.NoLogin {
			links.add("ALTER ROLE %s LOGIN", sqllex.QuoteName(u.Name))
		}
	}
	*s = slices.Concat(*s, admins, others, links)
	return readmitted
}

// changedAttributes returns the options that older releases lack, as far as two users differ in them.
func changedAttributes(from, to metastore.User) (options string) {
	if to.BypassRLS != from.BypassRLS {
		options += map[bool]string{true: " BYPASSRLS", false: " NOBYPASSRLS"}[to.BypassRLS]
	}
	if to.NoInherit != from.NoInherit {
		options += map[bool]string{true: " NOINHERIT", false: " INHERIT"}[to.NoInherit]
	}
	never := new(int64(coltype.InfiniteTimestamp)) // No statement removes an expiry.
	if until := *cmp.Or(to.ValidUntil, never); until != *cmp.Or(from.ValidUntil, never) || from.ValidUntil == nil && to.ValidUntil != nil {
		options += " " + bind.FormatValidUntil(until)
	}
	return options
}

func connectionLimit(u metastore.User) int {
	if u.ConnectionLimit == nil {
		return -1
	}
	return *u.ConnectionLimit
}

// addSchemas creates the schemas that the target lacks. The owners and grants of the others
// change only if the target adopts the backup.
func (r *restore) addSchemas(s *script) {
	addInitialSchema(r, s)
	names := r.schemas()
	if len(r.Tables) == 0 {
		if r.source.HasSchema(catalog.DefaultSchema) {
			names = append(names, catalog.DefaultSchema)
		}
		for _, schema := range r.source.Schemas {
			names = append(names, schema.Name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		exists := r.target.HasSchema(name)
		if !exists {
			s.add("CREATE SCHEMA %s", sqllex.QuoteName(name))
		}
		if (!exists || r.adopts) && r.source.HasSchema(name) {
			s.comment(r.source.Comments[name], "SCHEMA %s", sqllex.QuoteName(name))
			r.addACL(s, privilege.Schema, sqllex.QuoteName(name), "schema "+catalog.QuoteIdent(name), r.target.SchemaACL(name), r.source.SchemaACL(name))
		}
	}
}

// addACL restores an object's owner and grants. existing is the current ACL, or nil for a new object. shown names the
// object in notices.
func (r *restore) addACL(s *script, kind privilege.Kind, name, shown string, existing, acl *privilege.ACL) {
	owner, object := acl.OwnerName(), string(kind)+" "+name
	if r.hasRole(owner) {
		s.add("ALTER %s OWNER TO %s", object, roleIdent(owner))
	} else {
		r.note("%s belongs to the restoring user, because the cluster has no role %q", shown, owner)
	}
	for _, g := range existing.Entries(kind) {
		if g.Grantee != existing.OwnerName() {
			s.add("REVOKE ALL ON %s FROM %s CASCADE", object, roleIdent(g.Grantee))
		}
	}
	if existing == nil { // The default privileges of the restoring user may have applied.
		for _, d := range r.target.Policy.OrInitial().Defaults {
			if d.Kind == kind && d.Grantee != owner {
				s.add("REVOKE ALL ON %s FROM %s CASCADE", object, roleIdent(d.Grantee))
			}
		}
	}
	// A grant must follow the grants that give its grantor the grant option.
	own, options := privilege.Set(0), map[string]privilege.Set{owner: kind.All()}
	pending := slices.Clone(acl.Entries(kind))
	for before := 0; before != len(pending); {
		before = len(pending)
		pending = slices.DeleteFunc(pending, func(g privilege.Grant) bool {
			if g.Grantee == owner && g.Grantor == owner {
				own = g.Privileges
				return true
			}
			if g.Privileges&^options[g.Grantor] != 0 || !r.hasRole(g.Grantee) {
				return false
			}
			by := ""
			options[g.Grantee] |= g.Options
			if g.Grantor != owner {
				by = " GRANTED BY " + roleIdent(g.Grantor)
			}
			addGrant(s, "", object, g, by)
			return true
		})
	}
	for _, g := range pending {
		r.note("the grant of %s on %s to %q is left out, because a role is missing", g.Privileges, shown, g.Grantee)
	}
	if lacks := kind.All() &^ own; lacks != 0 && r.hasRole(owner) {
		s.add("REVOKE %s ON %s FROM %s", lacks, object, roleIdent(owner))
	}
}

// addGrant adds a grant on an object, or on the given quoted columns of it.
func addGrant(s *script, prefix, object string, g privilege.Grant, suffix string, columns ...string) {
	listed := func(set privilege.Set) string {
		if len(columns) == 0 {
			return set.String()
		}
		list := " (" + strings.Join(columns, ", ") + ")"
		return strings.ReplaceAll(set.String(), ",", list+",") + list
	}
	if plain := g.Privileges &^ g.Options; plain != 0 {
		s.add("%sGRANT %s ON %s TO %s%s", prefix, listed(plain), object, roleIdent(g.Grantee), suffix)
	}
	if g.Options != 0 {
		s.add("%sGRANT %s ON %s TO %s WITH GRANT OPTION%s", prefix, listed(g.Options), object, roleIdent(g.Grantee), suffix)
	}
}

// isOpen reports whether every user of a cluster has pg_all_access.
func isOpen(c *metastore.MetaSnapshot) bool {
	return c.AccessOf(privilege.Nobody).Is(privilege.AllAccess)
}

// addRoleGrants restores the memberships, settings and default privileges of a whole restore. Unless the
// target adopts the backup, the roles that it had before keep theirs.
func (r *restore) addRoleGrants(s *script) {
	if len(r.Tables) > 0 {
		return
	}
	from, to := r.source.Policy.OrInitial(), r.target.Policy.OrInitial()
	applies := func(role string) bool {
		_, restored := r.source.User(role)
		_, existed := r.target.User(role)
		return r.adopts || restored && !existed
	}
	leaveOut := func(statements script) {
		for _, statement := range statements {
			r.note("this is left out, because it changes an existing role: %s", statement)
		}
	}
	for _, m := range from.Members {
		var grant script
		grant.add("GRANT %s TO %s%s", sqllex.QuoteName(m.Role), roleIdent(m.Member), map[bool]string{true: " WITH ADMIN OPTION"}[m.Admin])
		switch member, _ := r.source.User(m.Member); {
		case member.Link != nil && slices.Contains(member.Link.Roles, m.Role): // The link restores it.
		case m.Member == privilege.Public && m.Role == privilege.AllAccess && !isOpen(r.target):
			r.note("PUBLIC had pg_all_access in the backup, and does not get it back; users have only their grants unless you run GRANT pg_all_access TO PUBLIC")
		case applies(m.Member):
			*s = append(*s, grant...)
		case !slices.Contains(to.Members, m):
			leaveOut(grant)
		}
	}
	for _, setting := range from.Settings {
		role, values := sqllex.QuoteName(setting.Role), make([]string, len(setting.Values))
		if setting.Role == privilege.Public {
			role = "ALL"
		}
		for i, v := range setting.Values {
			values[i] = sqllex.QuoteString(v)
		}
		var set script
		set.add("ALTER ROLE %s SET %s = %s", role, sqllex.QuoteName(setting.Name), strings.Join(values, ", "))
		existing := to.SettingsOf(setting.Role)
		switch at := slices.IndexFunc(existing, func(old privilege.Setting) bool { return old.Name == setting.Name }); {
		case at >= 0 && slices.Equal(existing[at].Values, setting.Values):
		case applies(setting.Role) && (at < 0 || r.Replace):
			*s = append(*s, set...)
		default:
			leaveOut(set)
		}
	}
	for _, d := range from.Defaults {
		prefix := "ALTER DEFAULT PRIVILEGES FOR ROLE " + roleIdent(d.Grantor) + " "
		if d.Schema != "" {
			prefix += "IN SCHEMA " + sqllex.QuoteName(d.Schema) + " "
		}
		var grants script
		addGrant(&grants, prefix, string(d.Kind)+"s", d.Grant, "")
		if d.Closes() {
			grants.add("%sREVOKE ALL ON %ss FROM PUBLIC", prefix, d.Kind)
		}
		if applies(d.Grantor) {
			*s = append(*s, grants...)
		} else if !slices.Contains(to.Defaults, d) {
			leaveOut(grants)
		}
	}
}

// addDatabase restores the grants and the comment of the database, if the target adopts the backup.
func (r *restore) addDatabase(s *script) {
	from, to := r.source.Policy.OrInitial(), r.target.Policy.OrInitial()
	if !r.adopts && isOpen(r.target) && !isOpen(r.source) {
		r.note("every user can read and change the restored tables until you run REVOKE pg_all_access FROM PUBLIC")
	}
	if r.adopts {
		r.addACL(s, privilege.Database, "skein", "database skein", to.Database, from.Database)
		s.comment(r.source.Comments[""], "DATABASE skein")
	} else if len(r.Tables) == 0 {
		r.note("the cluster has other tables, so it keeps its settings and the grants on its database and schemas")
	}
}

// changedSettings returns the settings that the target takes from the backup. It fails if the target would refuse one.
func (r *restore) changedSettings() (map[string]string, error) {
	changed := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(r.source.Settings)) {
		value := r.source.Settings[name]
		gated := name == metastore.SettingScrubInterval || name == metastore.SettingConsistencyCheckInterval
		switch set, ok := r.target.Settings[name]; {
		case !r.adopts || set == value:
		case ok && !r.Replace:
			r.note("setting %s stays %s; the backup has %s", name, set, value)
		case gated && !r.target.Compatibility.Open(compat.ConsistencyChecks):
			r.note("setting %s = %s is left out, because the cluster's upgrade is not finalized", name, value)
		default:
			if _, err := metastore.CheckSetting(&metastore.SetSetting{Name: name, Value: value}); err != nil {
				return nil, err
			}
			changed[name] = value
		}
	}
	return changed, nil
}

// addClosing revokes open access, if the source cluster had revoked it.
func (r *restore) addClosing(s *script) {
	if r.adopts && !isOpen(r.source) {
		s.add("REVOKE %s FROM PUBLIC", privilege.AllAccess)
	}
}
