package auth

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/sync/singleflight"

	"skein/flightproto"
	"skein/gateway/internal/audit"
	"skein/gateway/internal/callheader"
	"skein/gateway/internal/provider"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// Identity is the authenticated user of a call.
type Identity struct {
	User string
	// Roles are put into the signed authorization envelopes that workers check.
	Roles []string
	// Superuser may administer the cluster, and see and cancel other users' statements.
	Superuser bool
	// UserID distinguishes the user from a dropped user of the same name. It is 0 if the cluster does not store the
	// user.
	UserID uint64
	// Until is when a login by single sign-on ends. It is zero for other logins.
	Until time.Time
}

// CheckExpiry fails once the login has expired. Connections and long-lived streams must repeat this check.
func (id Identity) CheckExpiry(now time.Time) error {
	if id.Until.IsZero() || now.Before(id.Until) {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidAuthorization, "the login of user %q by single sign-on has reached the end of token_life", id.User).
		WithHint("Connect again with a new token of the provider.")
}

// Account returns a key that only the identities of one user share.
func (id Identity) Account() string {
	if id.UserID == 0 {
		return id.User
	}
	return id.User + "\x00" + strconv.FormatUint(id.UserID, 10)
}

// Directory is where an Authenticator finds users and keys.
type Directory interface {
	// Metadata returns the latest cached metadata. The caller must not modify it.
	Metadata() *metastore.MetaSnapshot
	// Refresh tries to fetch newer metadata.
	Refresh(ctx context.Context) error
}

// Results of logins, for a counter.
const (
	LoginOK      = "ok"
	LoginFailed  = "failed"
	LoginRefused = "refused" // too many at a time, or after too many failures
)

// Methods of logins, for the audit log.
const (
	byPassword = "password"
	byScram    = "scram"
	byProvider = "oidc"
)

// Config configures an Authenticator.
type Config struct {
	Directory Directory
	Logger    *slog.Logger
	// AuditLogger receives a record of each login; nil is Logger.
	AuditLogger *slog.Logger
	TokenLife   time.Duration
	// Counted is called with the result of each login. It must not block.
	Counted func(result string)
	Now     func() time.Time
	// SignOn is nil for no single sign-on.
	SignOn *SignOn
}

const (
	// loginTimeout bounds one login, waits included.
	loginTimeout = 10 * time.Second
	// loginCacheTTL is how long a verified password is accepted without being hashed again.
	loginCacheTTL = 5 * time.Minute
	// maxCachedLogins and maxCachedTokens are the sizes of the caches of verified logins and tokens.
	maxCachedLogins = 4096
	maxCachedTokens = 8192
	// refreshEvery limits how often unknown users, passwords or keys can trigger a metadata refresh.
	refreshEvery = 200 * time.Millisecond
)

// Authenticator identifies the user of a call from the call's headers. It is safe for concurrent use.
type Authenticator struct {
	cfg         Config
	throttle    *throttle
	connections *connections
	// key is the random HMAC key from which the keys of logins are derived, so that the cache reveals no password.
	key   []byte
	decoy *hash // checked for unknown users, so that their logins take as long as others
	// The caches are safe for concurrent use. Their fields are interfaces, for the reason that package cowtree gives.
	logins simplelru.LRUCache[[sha256.Size]byte, login]
	tokens simplelru.LRUCache[string, verifiedToken]
	flight singleflight.Group // deduplicates concurrent logins with the same password

	signedOn  simplelru.LRUCache[[sha256.Size]byte, signedOn] // by the hash of a provider's token
	exchanges singleflight.Group
	refused   simplelru.LRUCache[attempt, time.Time] // when Refuse last wrote an audit record

	refreshed atomic.Pointer[time.Time]
	refresh   sync.Mutex
}

// login is the cache entry of a successful login.
type login struct {
	userID, credential uint64
	until              time.Time
}

// verifiedToken is the content of a token whose signature is valid.
type verifiedToken struct {
	user               string
	userID, credential uint64
	key                uint64
	issued, expires    time.Time
}

// New returns an Authenticator.
func New(cfg Config) (*Authenticator, error) {
	if cfg.Now == nil {
		cfg.Now = walltime.Now
	}
	a := &Authenticator{cfg: cfg, connections: newConnections(), key: make([]byte, sha256.Size)}
	rand.Read(a.key) // never fails: it aborts the process when the system has no randomness
	a.decoy = &hash{cost: newCost, salt: make([]byte, saltBytes), key: make([]byte, keyBytes)}
	rand.Read(a.decoy.key)
	var err error
	a.throttle, err = newThrottle(cfg.Now)
	if err != nil {
		return nil, err
	}
	a.logins, err = lru.New[[sha256.Size]byte, login](maxCachedLogins)
	if err != nil {
		return nil, err
	}
	a.signedOn, err = lru.New[[sha256.Size]byte, signedOn](maxCachedTokens)
	if err != nil {
		return nil, err
	}
	a.refused, err = lru.New[attempt, time.Time](watchedPairs)
	if err != nil {
		return nil, err
	}
	a.tokens, err = lru.New[string, verifiedToken](maxCachedTokens)
	return a, err
}

// identityOf returns the Identity of a stored user.
func identityOf(u metastore.User) Identity {
	id := Identity{User: u.Name, UserID: u.ID, Superuser: u.Superuser}
	if u.Superuser {
		id.Roles = []string{flightproto.RoleSuperuser}
	}
	return id
}

// HashPassword is Hash, but it waits while too many passwords are being hashed.
func (a *Authenticator) HashPassword(ctx context.Context, password string) (hashed string, err error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	if waited := a.throttle.hashing(ctx, func() { hashed, err = Hash(password) }); waited != nil {
		return "", waited
	}
	return hashed, err
}

// Header checks the authorization header of a call from host. It returns the caller's identity, and a new token if the
// client should switch to one. Errors have SQLSTATE 28000, 28P01 or 53400.
func (a *Authenticator) Header(ctx context.Context, value, host string) (Identity, string, error) {
	return a.header(ctx, value, host, false)
}

// header is Header. For atLogin, see signOn.
func (a *Authenticator) header(ctx context.Context, value, host string, atLogin bool) (Identity, string, error) {
	if login, _, ok := callheader.ParseBearer(value); ok {
		return a.bearer(ctx, login, host, atLogin)
	}
	if scheme, credential, _ := strings.Cut(strings.TrimSpace(value), " "); strings.EqualFold(scheme, "Basic") {
		user, password, ok := decodeBasic(strings.TrimSpace(credential))
		if !ok {
			return Identity{}, "", a.Refuse(ctx, "", host, sqlstate.New(sqlstate.InvalidAuthorization, "the authorization header is not Basic with USER:PASSWORD in base64"))
		}
		return a.Password(ctx, user, password, host)
	}
	return Identity{}, "", a.Refuse(ctx, "", host, a.noCredentials())
}

// noCredentials returns the error for a call without authorization.
func (a *Authenticator) noCredentials() error {
	err := sqlstate.New(sqlstate.InvalidAuthorization, "this gateway requires authentication, and the call has no credentials")
	if a.cfg.SignOn != nil {
		return err.WithHint("Run skein login, or connect with a token or with a user and a password.")
	}
	return err.WithHint("Connect with a user and a password.")
}

func decodeBasic(text string) (user, password string, ok bool) {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		if raw, err = base64.RawStdEncoding.DecodeString(text); err != nil {
			return "", "", false
		}
	}
	user, password, ok = strings.Cut(string(raw), ":")
	return user, password, ok && utf8.ValidString(user)
}

// Password checks a user's password, as Header does, and issues a token. With single sign-on, a password that is a JWT
// is treated as a provider's token, and user may then be "".
func (a *Authenticator) Password(ctx context.Context, user, password, host string) (Identity, string, error) {
	// If the gateway cannot serve this cluster, it can find no user. Report that cause instead of a wrong password.
	if d, ok := a.cfg.Directory.(interface{ Refusal() error }); ok {
		if err := d.Refusal(); err != nil {
			return Identity{}, "", err
		}
	}
	if a.cfg.SignOn != nil {
		if _, isToken := provider.IssuerOf(password); isToken {
			return a.signOn(ctx, password, sha256.Sum256([]byte(password)), attempt{user, host}, true)
		}
	}
	found, err := a.login(ctx, user, password, host)
	if err := a.finishLogin(ctx, attempt{user, host}, byPassword, found, err); err != nil {
		return Identity{}, "", err
	}
	token, err := issue(a.cfg.Directory.Metadata(), found, a.cfg.Now(), a.cfg.TokenLife)
	if err != nil {
		return Identity{}, "", err
	}
	return identityOf(found), token, nil
}

// finishLogin takes the result of a password check, verifies that the user may connect, and reports and returns the
// login's outcome.
func (a *Authenticator) finishLogin(ctx context.Context, who attempt, method string, found metastore.User, err error) error {
	if err == nil && checkValidity(found, a.cfg.Now()) != nil { // Another gateway may just have extended it.
		renewing, cancel := context.WithTimeout(ctx, renewalTimeout)
		defer cancel()
		a.renewMetadata(renewing)
		if now, _ := a.cfg.Directory.Metadata().User(found.Name); now.ID == found.ID && now.Credential == found.Credential {
			found = now
		}
	}
	if err == nil {
		err = cmp.Or(checkValidity(found, a.cfg.Now()), admit(a.cfg.Directory.Metadata(), found))
	}
	a.report(ctx, who, method, err)
	return err
}

// report audits and counts a login.
func (a *Authenticator) report(ctx context.Context, who attempt, method string, err error, attrs ...slog.Attr) {
	audit.Record(ctx, cmp.Or(a.cfg.AuditLogger, a.cfg.Logger), audit.Login, clip(who.user), err, append(attrs, slog.String("method", method))...)
	switch {
	case err == nil:
		a.counted(LoginOK)
	case sqlstate.CodeOf(err) == sqlstate.TooManyRequests:
		a.counted(LoginRefused)
	default:
		a.counted(LoginFailed)
		a.cfg.Logger.Info("a login failed", "user", clip(who.user), "host", who.host)
	}
}

// checkValidity refuses a password after its VALID UNTIL. Only a client that has proven the password learns the reason.
func checkValidity(u metastore.User, now time.Time) error {
	if u.ValidUntil == nil || u.Link != nil || now.UnixMicro() <= *u.ValidUntil {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidPassword, "password authentication failed for user %q", u.Name).
		WithDetail("The password has expired.").WithHint("A superuser can run ALTER ROLE ... VALID UNTIL.")
}

// admit refuses a user who is authenticated but not allowed to connect.
func admit(meta *metastore.MetaSnapshot, u metastore.User) error {
	if u.NoLogin {
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q is not permitted to log in", u.Name).WithHint("A superuser can run ALTER ROLE ... LOGIN.")
	}
	if other := blockedUserOfAccount(meta, &u); other != "" {
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q is not permitted to log in, and user %q belongs to the same account of single sign-on", other, u.Name).
			WithHint("A superuser can run ALTER ROLE ... LOGIN, or remove that role's link.")
	}
	if meta.Policy != nil && meta.AccessOf(u.Name).Database(privilege.Connect) != nil {
		return sqlstate.New(sqlstate.InvalidAuthorization, "role %q lacks CONNECT on the database", u.Name).WithHint("A superuser can run GRANT CONNECT ON DATABASE skein.")
	}
	return nil
}

func (a *Authenticator) counted(result string) {
	if a.cfg.Counted != nil {
		a.cfg.Counted(result)
	}
}

// clip truncates a user name that a client has sent, so that it cannot flood the log.
func clip(user string) string {
	if len(user) > 64 {
		return strings.ToValidUTF8(user[:64], "") + "..."
	}
	return user
}

func wrongPassword(user string) error {
	return sqlstate.New(sqlstate.InvalidPassword, "password authentication failed for user %q", clip(user))
}

// login returns the user with a name and password. A recently verified password is not hashed again, and concurrent
// logins with the same password share one hash computation.
func (a *Authenticator) login(ctx context.Context, user, password, host string) (metastore.User, error) {
	if user == "" || len(password) > maxPassword {
		return metastore.User{}, wrongPassword(user)
	}
	sum := a.sum(user, password)
	if known, ok := a.logins.Get(sum); ok && a.cfg.Now().Before(known.until) {
		u, ok := a.cfg.Directory.Metadata().User(user)
		if ok && u.ID == known.userID && u.Credential == known.credential {
			return u, nil
		}
	}
	result, err, _ := a.flight.Do(host+"\x00"+string(sum[:]), func() (any, error) {
		// Other logins may share the result, so cancelling this call must not stop the work.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loginTimeout)
		defer cancel()
		u, err := a.try(ctx, attempt{user, host}, password)
		if err == nil {
			a.logins.Add(sum, login{u.ID, u.Credential, a.cfg.Now().Add(loginCacheTTL)})
		}
		return u, err
	})
	return result.(metastore.User), err
}

func (a *Authenticator) sum(user, password string) (sum [sha256.Size]byte) {
	h := hmac.New(sha256.New, a.key)
	h.Write([]byte(user))
	h.Write([]byte{0})
	h.Write([]byte(password))
	h.Sum(sum[:0])
	return sum
}

// try compares a password with its hash.
func (a *Authenticator) try(ctx context.Context, who attempt, password string) (metastore.User, error) {
	leave, err := a.throttle.enter(ctx, who)
	if err != nil {
		return metastore.User{}, err
	}
	ended := undecided
	defer func() { leave(ended) }()
	u, ok := a.cfg.Directory.Metadata().User(who.user)
	match, err := a.matches(ctx, u, ok, password)
	if err == nil && !match {
		// The cached metadata may predate the user or the password.
		before := u.Credential
		a.renewMetadata(ctx)
		if u, ok = a.cfg.Directory.Metadata().User(who.user); ok && u.Credential != before {
			match, err = a.matches(ctx, u, ok, password)
		}
	}
	switch {
	case err != nil:
		return metastore.User{}, sqlstate.New(sqlstate.TooManyRequests, "the login timed out, because too many others are in progress: %w", err).
			WithHint("Retry a little later.")
	case !match:
		ended = wrong
		return metastore.User{}, wrongPassword(who.user)
	}
	ended = right
	return u, nil
}

// matches checks a password. It takes the same time for a user who does not exist or has no password, so timing reveals
// no user names.
func (a *Authenticator) matches(ctx context.Context, u metastore.User, exists bool, password string) (bool, error) {
	check := func() bool { a.decoy.matches(password); return false }
	var unreadable error
	switch hashed, scram := Secret(u.PasswordHash).parts(); {
	case exists && hashed != "":
		var h *hash
		if h, unreadable = parseHash(hashed); unreadable == nil {
			check = func() bool { return h.matches(password) }
		}
	case exists && scram != "": // The password was given as a verifier, whose check is quicker than the decoy's.
		var v *verifier
		if v, unreadable = parseVerifier(scram); unreadable == nil {
			check = func() bool { a.decoy.matches(password); return v.matches(password) }
		}
	}
	if unreadable != nil {
		a.cfg.Logger.Error("the hash of a user's password cannot be read", "user", u.Name, "err", unreadable)
	}
	match := false
	err := a.throttle.hashing(ctx, func() { match = check() })
	return match, err
}

// renewMetadata refreshes the metadata, at most once per refreshEvery.
func (a *Authenticator) renewMetadata(ctx context.Context) {
	a.refresh.Lock()
	defer a.refresh.Unlock()
	now := a.cfg.Now()
	if last := a.refreshed.Load(); last != nil && now.Sub(*last) < refreshEvery {
		return
	}
	if err := a.cfg.Directory.Refresh(ctx); err != nil {
		a.cfg.Logger.Debug("users could not be asked for anew", "err", err)
	}
	now = a.cfg.Now()
	a.refreshed.Store(&now)
}

// Token checks a token that the cluster has issued. Past half of its lifetime, it also returns a renewed token, so that
// clients which adopt new tokens stay connected. Tokens from single sign-on are not renewed, because only the provider
// can extend such a login.
func (a *Authenticator) Token(ctx context.Context, token string) (_ Identity, _ string, err error) {
	opened, err := a.open(token)
	defer func() {
		if err != nil {
			err = a.Refuse(ctx, opened.user, audit.Host(ctx), err)
		}
	}()
	if errors.Is(err, errUnknownKey) {
		ctx, cancel := context.WithTimeout(ctx, loginTimeout)
		defer cancel()
		a.renewMetadata(ctx)
		if opened, err = a.open(token); errors.Is(err, errUnknownKey) {
			err = refusedToken("was not issued by this cluster, or its signing key was retired")
		}
	}
	if err != nil {
		return Identity{}, "", err
	}
	meta, now := a.cfg.Directory.Metadata(), a.cfg.Now()
	u, ok := meta.User(opened.user)
	if u.Credential < opened.credential && meta.Version < opened.credential { // Another gateway has just created or linked the user.
		ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
		defer cancel()
		a.renewMetadata(ctx)
		meta = a.cfg.Directory.Metadata()
		u, ok = meta.User(opened.user)
	}
	if !ok || u.ID != opened.userID || u.Credential != opened.credential || u.PasswordHash == "" && u.Link == nil {
		return Identity{}, "", refusedToken("is void: its user was dropped or has a new password")
	}
	if err := admit(meta, u); err != nil {
		return Identity{}, "", err
	}
	if u.Link != nil {
		id := identityOf(u)
		id.Until = opened.expires
		return id, "", nil
	}
	if checkValidity(u, now) != nil { // Renewals would otherwise outlive the password forever.
		return Identity{}, "", refusedToken("is void: the password of its user has expired")
	}
	if now.Sub(opened.issued) < opened.expires.Sub(opened.issued)/2 {
		return identityOf(u), "", nil
	}
	renewed, err := issue(meta, u, now, a.cfg.TokenLife)
	return identityOf(u), renewed, err
}

// open checks that a token has a valid signature and has not expired. Verified signatures are cached.
func (a *Authenticator) open(token string) (verifiedToken, error) {
	meta := a.cfg.Directory.Metadata()
	if known, ok := a.tokens.Get(token); ok {
		if !a.cfg.Now().Before(known.expires.Add(tokenSkew)) {
			a.tokens.Remove(token)
			return known, refusedToken("has expired")
		}
		for _, key := range meta.Keys {
			if key.ID == known.key {
				return known, nil
			}
		}
		return known, errUnknownKey
	}
	c, key, err := openToken(meta, token, a.cfg.Now)
	if err != nil {
		return verifiedToken{}, err
	}
	if c.IssuedAt == nil {
		return verifiedToken{}, refusedToken("has no issue time")
	}
	opened := verifiedToken{c.Subject, c.UserID, c.Credential, key, c.IssuedAt.Time, c.ExpiresAt.Time}
	a.tokens.Add(token, opened)
	return opened, nil
}
