package auth

import (
	"cmp"
	"context"
	"crypto/sha256"
	"log/slog"
	"slices"
	"strings"
	"time"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/provider"
	"skein/internal/base/compat"
	"skein/internal/base/signon"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// SignOn configures single sign-on.
type SignOn struct {
	Provider *provider.Provider
	// Record sends a command to the meta group. It returns once the Directory has the outcome.
	Record func(context.Context, metastore.SignOn) (*metastore.LinkChange, error)
}

// recordTimeout limits how long a login that would not change its user waits for the meta group.
const recordTimeout = 2 * time.Second

// signedOn is the outcome of a login with a provider's token that was verified.
type signedOn struct {
	account provider.Account
	// name is the name of the account's user. It may differ from the name in the token.
	name string
	// version is the metadata version on which the outcome is based.
	version uint64
	// refusal is valid for that version. If it is nil, the token has logged in as the user with userID and credential.
	refusal            error
	userID, credential uint64
}

// SignOnInfo returns the configuration of single sign-on that is published to clients.
func (a *Authenticator) SignOnInfo() signon.Info {
	if a.cfg.SignOn == nil {
		return signon.Info{}
	}
	return a.cfg.SignOn.Provider.Published()
}

// bearer checks a token of the cluster or of the provider. For atLogin, see signOn.
func (a *Authenticator) bearer(ctx context.Context, token, host string, atLogin bool) (Identity, string, error) {
	if a.cfg.SignOn == nil || a.tokens.Contains(token) {
		return a.Token(ctx, token)
	}
	sum := sha256.Sum256([]byte(token))
	if !a.signedOn.Contains(sum) {
		if claimed, _ := provider.IssuerOf(token); claimed == issuer {
			return a.Token(ctx, token)
		}
	}
	return a.signOn(ctx, token, sum, attempt{host: host}, atLogin)
}

// signOn logs in with a provider's token, whose hash is sum, and issues a token of the cluster. who has the user name
// that the client has sent, or "". A client may send the token with every call. Such a call counts as a login only if
// it is the first, if it fails, or if atLogin is set.
func (a *Authenticator) signOn(ctx context.Context, token string, sum [sha256.Size]byte, who attempt, atLogin bool) (Identity, string, error) {
	meta, now, name := a.cfg.Directory.Metadata(), a.cfg.Now(), who.user
	known, ok := a.signedOn.Get(sum)
	var err error
	if !ok || !a.cfg.SignOn.Provider.Valid(&known.account, now) || !known.reusable(meta, atLogin) {
		known, err = a.exchange(ctx, token, sum, name)
		meta, atLogin = a.cfg.Directory.Metadata(), true
	}
	u, exists := known.user(meta)
	if err = cmp.Or(err, known.refusal, known.checkName(name)); err == nil && !exists {
		err = sqlstate.New(sqlstate.InvalidAuthorization, "user %q was changed during the login", known.name).WithHint("Log in again.")
	}
	if err == nil {
		err = admit(meta, u)
	}
	var own string
	if err == nil {
		own, err = issue(meta, u, now, a.cfg.TokenLife)
	}
	if atLogin || err != nil {
		a.report(ctx, attempt{cmp.Or(known.name, known.account.User, name), who.host}, byProvider, err, slog.String("subject", known.account.Link.Subject))
	}
	if err != nil {
		return Identity{}, "", err
	}
	id := identityOf(u)
	id.Until = now.Add(a.cfg.TokenLife)
	return id, own, nil
}

// user returns the user that the token has logged in as. It reports false if that user was dropped or has other
// credentials.
func (s *signedOn) user(meta *metastore.MetaSnapshot) (metastore.User, bool) {
	u, ok := meta.User(s.name)
	return u, ok && u.ID == s.userID && u.Credential == s.credential
}

// reusable reports whether the cached outcome is still valid. After any metadata change, a new login goes to the meta
// group again, so that it finds newly created roles and users.
func (s *signedOn) reusable(meta *metastore.MetaSnapshot, atLogin bool) bool {
	if s.refusal != nil || atLogin {
		return s.version == meta.Version
	}
	_, ok := s.user(meta)
	return ok
}

// checkName refuses a client that has given a name which is neither its user's nor the one in its token.
func (s *signedOn) checkName(name string) error {
	if name == "" || name == s.name || name == s.account.User || name == s.account.FullName {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidAuthorization, "the token is that of user %q, not of %q", s.name, clip(name)).WithHint("Connect as the token's user.")
}

// findUser sets the name of the account's user, and reports whether that user is linked to the account.
func (s *signedOn) findUser(meta *metastore.MetaSnapshot) (linked bool) {
	var refusal *sqlstate.Error
	s.name, linked, refusal = metastore.UserOfAccount(slices.Values(meta.Users), s.account.User, &s.account.Link)
	if refusal != nil {
		s.refusal = refusal
	}
	return linked
}

// blockedUserOfAccount returns a user with NOLOGIN who is linked to the same account as u, or "".
func blockedUserOfAccount(meta *metastore.MetaSnapshot, u *metastore.User) string {
	for i := 0; u.Link != nil && i < len(meta.Users); i++ {
		if other := &meta.Users[i]; other.NoLogin && other.Link.SameAccount(u.Link) {
			return other.Name
		}
	}
	return ""
}

// exchange verifies a token and records its login. Calls that come with one token at the same time share the work.
func (a *Authenticator) exchange(ctx context.Context, token string, sum [sha256.Size]byte, name string) (signedOn, error) {
	result, err, _ := a.exchanges.Do(string(sum[:])+name, func() (_ any, err error) {
		// Other logins may share the result, so cancelling this call must not stop the work.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loginTimeout)
		defer cancel()
		var s signedOn
		s.account, err = a.cfg.SignOn.Provider.Verify(ctx, token, a.cfg.Now())
		if err == nil {
			err = a.record(ctx, &s, name)
		}
		if err == nil {
			a.signedOn.Add(sum, s)
		}
		return s, err
	})
	return result.(signedOn), err
}

// record sends a login to the meta group, and completes s with the reply. It fails if the login needs a reply and gets
// none. name is the user name that the client has sent, or "".
func (a *Authenticator) record(ctx context.Context, s *signedOn, name string) error {
	if !a.cfg.Directory.Metadata().Compatibility.Open(compat.SingleSignOn) {
		a.renewMetadata(ctx)
	}
	meta := a.cfg.Directory.Metadata()
	if len(meta.Keys) == 0 {
		return errNoKey
	}
	if !meta.Compatibility.Open(compat.SingleSignOn) {
		return metastore.ErrSignOnGated()
	}
	linked := s.findUser(meta)
	s.version = meta.Version
	if s.refusal != nil {
		return nil
	}
	if err := s.checkName(name); err != nil {
		return err
	}
	upToDate := isUpToDate(meta, s.name, &s.account.Link)
	if upToDate {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, recordTimeout)
		defer cancel()
	}
	change, err := a.cfg.SignOn.Record(ctx, metastore.SignOn{Name: s.name, Token: s.account.Link, Create: a.cfg.SignOn.Provider.CreateUsers && !linked})
	if err == nil { // The meta group may have a user for the account that this gateway's metadata lacked.
		meta = a.cfg.Directory.Metadata()
		s.findUser(meta)
	}
	if change != nil {
		a.auditChange(ctx, s.name, &s.account.Link, change)
	}
	switch code := sqlstate.CodeOf(err); {
	case err == nil:
	case code == sqlstate.InvalidAuthorization:
		s.refusal = err
		return nil
	case !upToDate && (code == sqlstate.UnknownTxnOutcome || ctx.Err() != nil):
		return sqlstate.New(sqlstate.CannotConnectNow, "the login changes user %q, and the meta group does not answer: %v", s.name, err).
			WithHint("Retry when a majority of the workers is running.")
	case !upToDate:
		return err
	default: // This login changes nothing, so like a login by password it needs no quorum.
		a.cfg.Logger.Warn("a login by single sign-on could not be recorded", "user", s.name, "err", err)
	}
	if u, _ := meta.User(s.name); u.Link.SameAccount(&s.account.Link) {
		s.userID, s.credential = u.ID, u.Credential
	}
	return nil
}

// isUpToDate reports whether a token's user is linked, and already has exactly the roles and the SUPERUSER attribute
// that the token would give.
func isUpToDate(meta *metastore.MetaSnapshot, user string, token *metastore.Link) bool {
	u, _ := meta.User(user)
	if !u.Link.SameAccount(token) || u.Link.Superuser && !token.Superuser || token.Superuser && !u.Superuser {
		return false
	}
	member := meta.Policy.OrInitial().Actor(u.Name, false)
	lost := func(role string) bool { return !slices.Contains(token.Roles, role) }
	gained := func(role string) bool {
		_, exists := meta.User(role)
		return (exists || privilege.IsPredefined(role)) && !member.MemberOf(role)
	}
	return !slices.ContainsFunc(u.Link.Roles, lost) && !slices.ContainsFunc(token.Roles, gained)
}

// reachesSuperuser reports whether a role is a superuser or a member of one.
func reachesSuperuser(meta *metastore.MetaSnapshot, role string) bool {
	member := meta.Policy.OrInitial().Actor(role, false)
	return slices.ContainsFunc(meta.Users, func(u metastore.User) bool { return u.Superuser && member.MemberOf(u.Name) })
}

// auditChange records what a login has done to its user.
func (a *Authenticator) auditChange(ctx context.Context, user string, account *metastore.Link, c *metastore.LinkChange) {
	if len(c.Skipped) > 0 {
		a.cfg.Logger.Warn("a role in oidc_roles cannot be granted", "user", user, "err", strings.Join(c.Skipped, "; "))
	}
	record := func(action string, attrs ...slog.Attr) {
		attrs = append([]slog.Attr{slog.String("method", byProvider), slog.String("action", action)}, attrs...)
		audit.Record(ctx, cmp.Or(a.cfg.AuditLogger, a.cfg.Logger), audit.Grant, user, nil, attrs...)
	}
	if c.Created {
		record("create_user")
	}
	if c.Linked {
		record("link_user", slog.String("issuer", account.Issuer), slog.String("subject", account.Subject))
	}
	for _, role := range c.Revoked {
		record("revoke_role", slog.String("role", role))
	}
	for _, role := range c.Granted {
		record("grant_role", slog.String("role", role))
		if reachesSuperuser(a.cfg.Directory.Metadata(), role) {
			a.cfg.Logger.Warn("a role in oidc_roles lets its members become a superuser with SET ROLE", "mapped_role", role, "user", user)
		}
	}
	if c.Superuser != nil {
		record("set_superuser", slog.Bool("superuser", *c.Superuser))
	}
}
