package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func init() {
	register(signOn)
	register(linkUser)
}

const (
	// maxEndedLinks limits the unlinked accounts whose old tokens stay rejected. The oldest is evicted.
	maxEndedLinks = 1000
	// maxAccountBytes bounds an issuer together with a subject.
	maxAccountBytes = 1024
)

var recordEndedLinks = journal.Reserve('L')

func signOn(s *Set, r *metastore.SignOn) metastore.Answer {
	// The gateway has looked for the account's user too, but another login may have linked one since.
	if s.host.Compatibility().Open(compat.BoundAccounts) {
		var err *sqlstate.Error
		r.Name, _, err = metastore.UserOfAccount(s.roles.users.All(), r.Name, &r.Token)
		if err != nil {
			return metastore.Reject(err)
		}
	}
	if err := cmp.Or(checkLink(s, &r.Token), s.roles.checkSignOn(r)); err != nil {
		return metastore.Reject(err)
	}
	_, known := s.roles.users.Lookup(r.Name)
	if !known {
		if answer := s.roles.put(&metastore.PutUser{Name: r.Name, Create: true}); answer.Rejected != nil {
			return answer
		}
	}
	user, want := s.roles.users.Get(r.Name), r.Token
	switch was := user.Link; {
	case was == nil:
	case want.IssuedAt < was.IssuedAt:
		return linkAnswer(s, &metastore.LinkChange{})
	case want.IssuedAt == was.IssuedAt && want.Groups != was.Groups:
		// Two tokens of the same second cannot be ordered, so keep only what both grant.
		want.Roles = slices.DeleteFunc(slices.Clone(want.Roles), func(role string) bool { return !slices.Contains(was.Roles, role) })
		want.Superuser, want.Groups = want.Superuser && was.Superuser, ""
	}
	change := relink(s, user, &want)
	change.Created = !known
	return linkAnswer(s, change)
}

// checkSignOn refuses a token that may not log in as the user whom it names.
func (s *roleSet) checkSignOn(r *metastore.SignOn) *sqlstate.Error {
	refuse := func(format string) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidAuthorization, format, r.Name)
	}
	name := catalog.QuoteIdent(r.Name)
	switch user, known := s.users.Lookup(r.Name); {
	case r.Name == privilege.SystemName || reservedUser(r.Name):
		return refuse("user name %q is reserved")
	case !known && !r.Create:
		return refuse("user %q does not exist").WithHint("A superuser can run CREATE USER %s.", name)
	case user.NoLogin:
		return refuse("role %q is not permitted to log in").WithHint("A superuser can run ALTER ROLE ... LOGIN.")
	case user.Link.SameAccount(&r.Token):
		return nil
	case user.Link != nil:
		return refuse("user %q belongs to another account of single sign-on").
			WithHint("If this is the same person, a superuser can run SECURITY LABEL FOR oidc ON ROLE %s IS NULL.", name)
	case user.PasswordHash != "":
		return refuse("user %q logs in with a password, not with single sign-on").WithHint("A superuser can run ALTER USER %s PASSWORD NULL.", name)
	case user.Superuser:
		return refuse("user %q is a superuser, whom single sign-on does not take over").
			WithHint("A superuser can run ALTER USER %s NOSUPERUSER, and list a group in oidc_superuser_groups.", name)
	case known && s.reachesSuperuser(r.Name):
		return refuse("user %q is a member of a superuser, and single sign-on does not take it over").
			WithHint("A superuser can revoke that membership until the first login, or link the user with SECURITY LABEL FOR oidc.")
	case r.Token.IssuedAt <= s.endedAt(&r.Token):
		return refuse("the token is void: user %q was dropped or unlinked after it").WithHint("Log in at the provider again.")
	}
	return nil
}

// reachesSuperuser reports whether SET ROLE could make a user a superuser.
func (s *roleSet) reachesSuperuser(name string) bool {
	actor := s.actor(name)
	return slices.ContainsFunc(s.policy.OrInitial().Members, func(m privilege.Membership) bool { return s.users.Get(m.Role).Superuser && actor.MemberOf(m.Member) })
}

func linkUser(s *Set, r *metastore.LinkUser) metastore.Answer {
	if err := checkLink(s, r.Link); err != nil {
		return metastore.Reject(err)
	}
	user, known := s.roles.users.Lookup(r.Name)
	if !known {
		return metastore.Reject(undefinedUser(r.Name))
	}
	if r.Link == nil {
		return linkAnswer(s, relink(s, user, nil))
	}
	if user.PasswordHash != "" {
		return metastore.Reject(sqlstate.New(sqlstate.ObjectNotInState, "user %q has a password, and cannot also use single sign-on", r.Name).
			WithHint("Run ALTER USER %s PASSWORD NULL first.", catalog.QuoteIdent(r.Name)))
	}
	if _, err := s.roles.resolve(r.Link.Roles, false); err != nil {
		return metastore.Reject(err)
	}
	want := *r.Link
	want.IssuedAt = max(want.IssuedAt, s.roles.endedAt(&want))
	if user.Link.SameAccount(&want) {
		want.IssuedAt = max(want.IssuedAt, user.Link.IssuedAt)
	}
	return linkAnswer(s, relink(s, user, &want))
}

// checkLink refuses a link that cannot be stored. The link may be nil.
func checkLink(s *Set, l *metastore.Link) *sqlstate.Error {
	if !s.host.Compatibility().Open(compat.SingleSignOn) {
		return metastore.ErrSignOnGated()
	}
	if l != nil && (l.Issuer == "" || l.Subject == "" || len(l.Issuer)+len(l.Subject)+len(l.Groups) > maxAccountBytes) {
		return sqlstate.New(sqlstate.InvalidParameter, "an account of single sign-on needs an issuer and a subject, of at most %d bytes together", maxAccountBytes)
	}
	return nil
}

func linkAnswer(s *Set, change *metastore.LinkChange) metastore.Answer {
	answer := s.Accepted(nil)
	answer.Link = change
	return answer
}

// relink sets a user's link, or removes it for nil. It revokes what the old link granted, unless the new one grants it
// too.
func relink(s *Set, user metastore.User, link *metastore.Link) *metastore.LinkChange {
	was, want := *cmp.Or(user.Link, &metastore.Link{}), *cmp.Or(link, &metastore.Link{})
	change := &metastore.LinkChange{}
	before := s.roles.policy.OrInitial()
	after, given := s.roles.followRoles(user.Name, was.Roles, want.Roles, change)
	switch {
	case want.Superuser && user.Superuser:
		want.Superuser = was.Superuser // An attribute that was set by hand stays so.
	case want.Superuser != was.Superuser:
		user.Superuser, change.Superuser = want.Superuser, new(want.Superuser)
	}
	moved := user.Link != link && !user.Link.SameAccount(link)
	change.Linked = moved && link != nil
	if moved || change.Changed() || !slices.Equal(given, was.Roles) {
		s.Counters.Version++
	}
	if moved {
		s.roles.endLink(user.Link)
		user.Credential = s.Counters.Version
	}
	if after != before {
		s.history.recordJoins(before, after)
		s.roles.setPolicy(after)
	}
	want.Roles, user.Link = given, &want
	if link == nil {
		user.Link = nil
	}
	s.roles.store(user)
	return change
}

// followRoles returns the policy in which a provider grants a user the roles want instead of had. It also returns the
// roles in want that the user has only through the provider.
func (s *roleSet) followRoles(user string, had, want []string, change *metastore.LinkChange) (p *privilege.Policy, given []string) {
	p, holds := s.policy.OrInitial(), map[string]bool{}
	for _, m := range p.Members {
		if m.Member == user {
			holds[m.Role] = true
		}
	}
	for _, role := range had {
		if holds[role] && !slices.Contains(want, role) {
			p, change.Revoked = p.WithoutMember(privilege.Membership{Role: role, Member: user}), append(change.Revoked, role)
		}
	}
	for _, role := range slices.Compact(slices.Sorted(slices.Values(want))) {
		if holds[role] {
			if slices.Contains(had, role) {
				given = append(given, role)
			}
			continue
		}
		if _, known := s.users.Lookup(role); !known && !s.isPredefined(role) {
			change.Skipped = append(change.Skipped, "role "+catalog.QuoteIdent(role)+" does not exist")
		} else if next, err := p.WithMember(privilege.Membership{Role: role, Member: user}); err != nil {
			change.Skipped = append(change.Skipped, err.Message)
		} else {
			p, given, change.Granted = next, append(given, role), append(change.Granted, role)
		}
	}
	return p, given
}

func (s *roleSet) store(user metastore.User) {
	s.users.Put(user.Name, user)
	s.Write(recordUser, user.ID, user)
}

// detach marks a membership as no longer managed by the provider, after an explicit GRANT or REVOKE of it.
func (s *roleSet) detach(member, role string) {
	if user := s.users.Get(member); user.Link != nil && slices.Contains(user.Link.Roles, role) {
		link := *user.Link
		link.Roles = slices.DeleteFunc(slices.Clone(link.Roles), func(r string) bool { return r == role })
		user.Link = &link
		s.store(user)
	}
}

// detachAll is detach for all members of a role that is dropped.
func (s *roleSet) detachAll(role string) {
	for _, m := range s.policy.OrInitial().Members {
		if m.Role == role {
			s.detach(m.Member, role)
		}
	}
}

// alteredLink returns a linked user's link after a PutUser. It refuses a password, with which the user
// would keep access after the provider has ended it.
func alteredLink(user metastore.User, r *metastore.PutUser) (*metastore.Link, *sqlstate.Error) {
	switch {
	case user.Link != nil && user.PasswordHash != "":
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "user %q logs in with single sign-on, and cannot have a password", user.Name).
			WithHint("A superuser can run SECURITY LABEL FOR oidc ON ROLE %s IS NULL first.", catalog.QuoteIdent(user.Name))
	case user.Link == nil || r.Superuser == nil:
		return user.Link, nil
	}
	link := *user.Link
	link.Superuser = false
	return &link, nil
}

// endLink records the time of the newest token of a link that is removed. Otherwise a client that resends its token
// would recreate a dropped user. The link may be nil.
func (s *roleSet) endLink(l *metastore.Link) {
	if l == nil {
		return
	}
	last := metastore.Link{Issuer: l.Issuer, Subject: l.Subject, IssuedAt: max(l.IssuedAt, s.endedAt(l))}
	ended := append(slices.DeleteFunc(slices.Clone(s.ended), func(old metastore.Link) bool { return l.SameAccount(&old) }), last)
	s.ended = ended[max(0, len(ended)-maxEndedLinks):]
	s.Write(recordEndedLinks, 0, s.ended)
}

// endedAt returns the time of the newest token that an account's last link has seen, or 0.
func (s *roleSet) endedAt(account *metastore.Link) int64 {
	for i := range s.ended {
		if account.SameAccount(&s.ended[i]) {
			return s.ended[i].IssuedAt
		}
	}
	return 0
}
