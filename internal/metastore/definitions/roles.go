package definitions

import (
	"encoding/json"
	"slices"
	"strings"

	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/tablecheck"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func init() {
	register(putUser)
}

func putUser(s *Set, r *metastore.PutUser) metastore.Answer {
	if err := checkRowSecurityGate(s.host.Compatibility()); err != nil && r.BypassRLS != nil {
		return metastore.Reject(err)
	}
	return s.roles.put(r)
}

const (
	// maxUsers bounds the users of a cluster.
	maxUsers = 10_000
	// maxPasswordHash bounds the encoding of one.
	maxPasswordHash = 1024
)

var (
	recordUser   = journal.Reserve('u')
	recordPolicy = journal.Reserve('g')
)

// roleSet holds the users and roles, with their memberships, settings and default privileges. Once a
// user can log in, so can a superuser.
type roleSet struct {
	*journal.Journal
	host   Host
	users  *recordset.Set[string, metastore.User] // by name
	shown  recordset.List[string, metastore.User, metastore.User]
	policy *privilege.Policy // nil until it is first changed; replaced, never modified
	ended  []metastore.Link  // see endLink; replaced, never modified
}

func (s *roleSet) load(record byte, _ uint64, value []byte) (bool, error) {
	switch record {
	case recordUser:
		return true, decode(value, func(u metastore.User) { s.users.Put(u.Name, u) })
	case recordPolicy:
		return true, json.Unmarshal(value, &s.policy)
	case recordEndedLinks:
		return true, json.Unmarshal(value, &s.ended)
	}
	return false, nil
}

func (s *roleSet) snapshot(snap *metastore.MetaSnapshot) {
	snap.Users, snap.Policy = s.shown.Of(s.users, func(u metastore.User) string { return u.Name }, recordset.Itself), s.policy
}

func (s *roleSet) actor(role string) privilege.Actor {
	a := s.policy.OrInitial().Actor(role, role == privilege.System || s.users.Get(role).Superuser)
	a.BypassRLS = s.users.Get(role).BypassRLS
	return a
}

func (s *roleSet) setPolicy(p *privilege.Policy) {
	s.policy = p
	s.Write(recordPolicy, 0, p)
}

// resolve checks that roles exist. It translates the names by which users know the system role.
func (s *roleSet) resolve(names []string, public bool) ([]string, *sqlstate.Error) {
	roles := slices.Clone(names)
	for i, name := range names {
		// The entries of earlier releases replay as they did, without pg_backup.
		predefined := s.isPredefined(name) && (name != privilege.Backup || s.Now != 0 || s.Counters.Timestamp != 0)
		switch _, known := s.users.Lookup(name); {
		case known, predefined, public && name == privilege.Public:
		case name == privilege.System, name == privilege.SystemName:
			roles[i] = privilege.System
		default:
			return nil, sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", name).WithHint("skein.roles lists the roles.")
		}
	}
	return roles, nil
}

// reservedUser reports whether a name stands for something else than a user.
func reservedUser(name string) bool {
	switch name {
	case "public", "none", "anonymous", "gateway", "operator":
		return true
	}
	return strings.HasPrefix(name, "pg_") || strings.HasPrefix(name, "node ")
}

func (s *roleSet) put(r *metastore.PutUser) metastore.Answer {
	if err := tablecheck.Name("user", r.Name); err != nil {
		return metastore.Reject(err)
	}
	user, known := s.users.Lookup(r.Name)
	switch {
	case r.Name == "" || reservedUser(r.Name):
		return metastore.Reject(sqlstate.New(sqlstate.ReservedName, "user name %q is reserved", r.Name))
	case r.Create && known:
		return metastore.Reject(sqlstate.New(sqlstate.DuplicateObject, "user %q already exists", r.Name))
	case !r.Create && !known:
		return metastore.Reject(undefinedUser(r.Name))
	case r.Create && s.users.Len() >= maxUsers:
		return metastore.Reject(sqlstate.New(sqlstate.ProgramLimitExceeded, "there are already %d users", s.users.Len()))
	case r.PasswordHash != nil && len(*r.PasswordHash) > maxPasswordHash:
		return metastore.Reject(sqlstate.New(sqlstate.InvalidParameter, "the hash of a password has %d bytes, %d are possible", len(*r.PasswordHash), maxPasswordHash))
	}
	user.Name = r.Name
	if r.Superuser != nil {
		user.Superuser = *r.Superuser
	}
	if r.BypassRLS != nil {
		user.BypassRLS = *r.BypassRLS
	}
	if r.ValidUntil != nil {
		user.ValidUntil = r.ValidUntil
	}
	if r.PasswordHash != nil {
		user.PasswordHash = *r.PasswordHash
	}
	if r.ConnectionLimit != nil {
		user.ConnectionLimit = r.ConnectionLimit
		if *r.ConnectionLimit < 0 {
			user.ConnectionLimit = nil
		}
	}
	var err *sqlstate.Error
	user.Link, err = alteredLink(user, r)
	if err != nil {
		return metastore.Reject(err)
	}
	wasRole := r.Create || user.NoLogin
	if r.NoLogin != nil {
		user.NoLogin = *r.NoLogin
	}
	if !(wasRole && user.NoLogin) && !s.administrable(user) {
		return metastore.Reject(sqlstate.New(sqlstate.ObjectInUse, "nobody would be left who may administer users").
			WithHint("The first user has to be a SUPERUSER with a password; make another one before this one stops to be."))
	}
	s.Counters.Version++
	if r.Create {
		s.Counters.NextUser++
		user.ID = s.Counters.NextUser
	}
	if r.Create || r.PasswordHash != nil {
		user.Credential = s.Counters.Version
	}
	if r.NoInherit != nil && *r.NoInherit != user.NoInherit {
		user.NoInherit = *r.NoInherit
		s.setPolicy(s.policy.OrInitial().WithInherit(user.Name, !user.NoInherit))
	}
	s.store(user)
	return s.Accepted(nil)
}

// administrable reports whether a superuser could still log in after a user is changed.
func (s *roleSet) administrable(changed metastore.User) bool {
	if changed.Superuser && changed.CanLogIn() {
		return true
	}
	for u := range s.users.All() {
		if u.Name != changed.Name && u.Superuser && u.CanLogIn() {
			return true
		}
	}
	return false
}

func (s *roleSet) drop(r *metastore.DropUser) metastore.Answer {
	user := s.users.Get(r.Name)
	if !user.NoLogin && !s.administrable(metastore.User{Name: r.Name}) {
		return metastore.Reject(sqlstate.New(sqlstate.ObjectInUse, "user %q is the last one who may administer users", r.Name).
			WithHint("Make another SUPERUSER first."))
	}
	s.Counters.Version++
	s.endLink(user.Link)
	s.detachAll(r.Name)
	s.users.Delete(r.Name)
	s.Erase(recordUser, user.ID)
	return s.Accepted(nil)
}

// changeSetting sets or resets a setting of a role. Every role may change its own defaults.
func (s *roleSet) changeSetting(cluster compat.Cluster, actor privilege.Actor, setting privilege.Setting, reset bool) (err *sqlstate.Error) {
	anonymous := setting.Role == privilege.Anonymous && cluster.Open(compat.AnonymousDefaults)
	if _, known := s.users.Lookup(setting.Role); !known && !anonymous && setting.Role != privilege.Public {
		return undefinedUser(setting.Role)
	}
	switch {
	case actor.Superuser:
	case setting.Role != actor.Name:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "user %q may not change the settings of other roles", actor.Name).WithHint("A superuser may.")
	case setting.Limit:
		return sqlstate.New(sqlstate.InsufficientPrivilege, "user %q may not change the limit %s", actor.Name, setting.Name).WithHint("A superuser may.")
	}
	p := s.policy.OrInitial()
	if reset {
		p = p.WithoutSettings(func(old privilege.Setting) bool {
			return old.Role == setting.Role && (setting.Name == "" || old.Name == setting.Name) && (actor.Superuser || !old.Limit)
		})
	} else if p, err = p.WithSetting(setting); err != nil {
		return err
	}
	s.setPolicy(p)
	return nil
}

func undefinedUser(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "user %q does not exist", name)
}

// isPredefined leaves out a role that a replica of release 0.4 would not know.
func (s *roleSet) isPredefined(name string) bool {
	return privilege.IsPredefined(name) && (name != privilege.SignalBackend || s.host.Compatibility().Open(compat.AdvisoryLocks))
}
