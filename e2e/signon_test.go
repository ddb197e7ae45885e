package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/golang-jwt/jwt/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/internal/base/signon"
	"skein/internal/cli/client"
	"skein/internal/testing/oidctest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// signOnCluster has two gateways with single sign-on. The first creates users, and serves PostgreSQL's protocol.
type signOnCluster struct {
	*harness.Cluster
	provider        *oidctest.Provider
	admin           *client.Client
	postgres, audit string
	issued          int64 // of the last token
	tokens          []string
}

func startSignOn(t *testing.T, provider *oidctest.Provider, bothCreate bool) *signOnCluster {
	s := &signOnCluster{
		Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, 1), 2), provider: provider,
		postgres: harness.FreePorts(t, 1)[0], audit: filepath.Join(t.TempDir(), "audit"), issued: time.Now().Unix() - 1000,
	}
	for i := range s.GatewayArgs {
		s.GatewayArgs[i] = append(s.GatewayArgs[i], "--auth", "users", "--log-level", "debug", "--oidc-issuer", provider.URL, "--oidc-client-id", oidctest.ClientID,
			"--oidc-roles", "staff=readers,ops=writers,ops=later", "--oidc-superuser-groups", "admins", fmt.Sprint("--oidc-create-users=", i == 0 || bothCreate))
	}
	s.GatewayArgs[0] = append(s.GatewayArgs[0], "--postgres", s.postgres, "--audit-log", s.audit)
	s.StartAll()
	s.AwaitAll()
	mustRun(t, harness.Binary, "admin", "user", "add", "admin", "--superuser", "--new-password-file", harness.PasswordFile(t, "secret"), "--worker", s.WorkerFlights[0])
	s.admin = harness.DialAs(t, s.Flight, client.Access{User: "admin", Password: "secret"})
	harness.Until(t, s.admin, "SELECT current_user", "admin")
	return s
}

// token returns one that is newer than all before it.
func (s *signOnCluster) token(user string, groups ...string) string {
	s.issued++
	s.tokens = append(s.tokens, s.provider.Sign(user, oidctest.Claims{"iat": s.issued, "groups": groups}))
	return s.tokens[len(s.tokens)-1]
}

func (s *signOnCluster) as(t *testing.T, gateway int, user, token string) *client.Client {
	return harness.DialAs(t, s.Flights[gateway], client.Access{User: user, Password: token})
}

func dialFlight(t *testing.T, address string) *flightsql.Client {
	c, err := flightsql.NewClient(address, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// execWithBearer runs a statement with an authorization header for each token.
func execWithBearer(t *testing.T, c *flightsql.Client, statement string, tokens ...string) error {
	ctx := harness.Context(t)
	for _, token := range tokens {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	_, err := c.ExecuteUpdate(ctx, statement)
	if errors.Is(err, io.EOF) { // The refusal came before the request was sent, and the library has dropped it. A unary call gets it again.
		_, err = c.Client.GetSchema(ctx, &flight.FlightDescriptor{})
	}
	if err != nil {
		return flightproto.FromStatus(err)
	}
	return nil
}

func (s *signOnCluster) connect(t *testing.T, user, password string) (*pgconn.PgConn, error) {
	conn, err := pgconn.Connect(harness.Context(t), (&url.URL{Scheme: "postgresql", User: url.UserPassword(user, password), Host: s.postgres, Path: "/skein", RawQuery: "sslmode=disable"}).String())
	if err == nil {
		t.Cleanup(func() { conn.Close(context.Background()) })
	}
	return conn, err
}

// refused tries a token as a bearer token, and as the password of both protocols.
func (s *signOnCluster) refused(t *testing.T, user, token, reason string) {
	t.Helper()
	s.tokens = append(s.tokens, token)
	bearer := execWithBearer(t, dialFlight(t, s.Flight), "SET TimeZone = 'UTC'", token)
	_, basic := s.as(t, 0, user, token).Exec(harness.Context(t), "SELECT 1")
	_, postgres := s.connect(t, user, token)
	for door, err := range []error{bearer, basic, postgres} {
		if text := fmt.Sprint(err); !strings.Contains(text, reason) || !strings.Contains(text, "28000") && sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
			t.Errorf("door %d: %v, want 28000 with %q", door, err, reason)
		}
	}
}

// has logs in, and compares the user's direct roles and SUPERUSER attribute.
func (s *signOnCluster) has(t *testing.T, gateway int, user, token string, want ...string) {
	t.Helper()
	harness.ExpectRows(t, s.as(t, gateway, user, token), `SELECT r.rolname FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.roleid JOIN pg_roles u ON u.oid = m.member
		WHERE u.rolname = current_user UNION ALL SELECT 'superuser' FROM pg_roles WHERE rolname = current_user AND rolsuper ORDER BY 1`, want...)
}

func TestSignOn(t *testing.T) {
	t.Parallel()
	provider := oidctest.New(t)
	s := startSignOn(t, provider, false)
	harness.MustExec(t, s.admin, `REVOKE pg_all_access FROM PUBLIC; CREATE ROLE readers; CREATE ROLE writers; CREATE ROLE auditors; CREATE USER root SUPERUSER; CREATE USER deputy IN ROLE root;
		CREATE TABLE t AS SELECT 1 AS id; GRANT SELECT ON t TO readers`)

	t.Run("discovery", func(t *testing.T) {
		c := dialFlight(t, s.Flight).Client
		for _, ctx := range []context.Context{t.Context(), metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+s.token("dora"))} {
			stream, err := c.DoAction(ctx, &flight.Action{Type: signon.Action})
			harness.NoError(t, err)
			result, err := stream.Recv()
			harness.NoError(t, err)
			var info signon.Info
			if err := json.Unmarshal(result.Body, &info); err != nil || info.Issuer != provider.URL || info.Audience != oidctest.ClientID || !slices.Contains(info.Scopes, "openid") {
				t.Errorf("%s, %v", result.Body, err)
			}
		}
		stream, err := c.DoAction(t.Context(), &flight.Action{Type: "skein.cluster_status"})
		harness.NoError(t, err)
		if _, err := stream.Recv(); sqlstate.CodeOf(flightproto.FromStatus(err)) != sqlstate.InvalidAuthorization {
			t.Errorf("another action without a login: %v", err)
		}
	})

	t.Run("doors", func(t *testing.T) {
		const user = "ann@example.com"
		large := provider.Sign(user, oidctest.Claims{"iat": s.issued, "groups": append(slices.Repeat([]string{"some other group"}, 2000), "staff")})
		conn, err := s.connect(t, user, large)
		harness.NoError(t, err)
		if rows := conn.ExecParams(t.Context(), "SELECT current_user FROM t", nil, nil, nil, nil).Read(); rows.Err != nil || string(rows.Rows[0][0]) != user {
			t.Errorf("%+v", rows)
		}
		harness.ExpectRows(t, s.as(t, 1, user, large), "SELECT current_user FROM t", user)
		if _, err := s.connect(t, "dora", large); !strings.Contains(fmt.Sprint(err), "the token is that of user") {
			t.Errorf("under another name: %v", err)
		}
		if _, err := s.connect(t, user, large+large); !strings.Contains(fmt.Sprint(err), "0 to 65536 are possible") {
			t.Errorf("with a token that is too large: %v", err)
		}
		_, err = s.connect(t, "admin", "secret")
		harness.NoError(t, err)
		if _, err := s.connect(t, user, "secret"); !strings.Contains(fmt.Sprint(err), "28P01") {
			t.Errorf("with a password: %v", err)
		}

		c := dialFlight(t, s.Flight)
		handshake, err := c.Client.Handshake(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+large))
		harness.NoError(t, err)
		headers, err := handshake.Header()
		harness.NoError(t, err)
		err = execWithBearer(t, dialFlight(t, s.Flights[1]), "DROP TABLE IF EXISTS missing", strings.TrimPrefix(strings.Join(headers.Get("authorization"), ""), "Bearer "))
		harness.NoError(t, err)

		// The session stays when the provider's token is replaced, and is no other user's.
		_, err = c.GetSessionOptions(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+large), &flight.GetSessionOptionsRequest{}, grpc.Header(&headers))
		harness.NoError(t, err)
		own := strings.TrimPrefix(strings.Join(headers.Get("authorization"), ""), "Bearer ")
		err = execWithBearer(t, c, "CREATE TEMPORARY TABLE mine (id int)", own)
		harness.NoError(t, err)
		_, session, _ := strings.Cut(own, "~")
		for _, tokens := range [][]string{{s.token(user) + "~" + session}, {s.token(user), own}} {
			err = execWithBearer(t, c, "INSERT INTO mine VALUES (1)", tokens...)
			harness.NoError(t, err)
		}
		if err := execWithBearer(t, c, "INSERT INTO mine VALUES (1)", s.token("dora")+"~"+session); err == nil {
			t.Error("another user has the session")
		}
	})

	t.Run("bad tokens", func(t *testing.T) {
		const user = "eve"
		other := oidctest.New(t)
		unsigned, _ := jwt.NewWithClaims(jwt.SigningMethodNone, provider.Claims(user, nil)).SignedString(jwt.UnsafeAllowNoneSignatureType)
		public, _ := json.Marshal(provider.PublicKeys().Keys[0])
		symmetric, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, provider.Claims(user, nil)).SignedString(public)
		s.refused(t, user, unsigned, "algorithm")
		s.refused(t, user, symmetric, "algorithm")
		s.refused(t, user, provider.Sign(user, oidctest.Claims{"exp": time.Now().Unix() - 5}), "has expired")
		s.refused(t, user, provider.Sign(user, oidctest.Claims{"aud": "another"}), "audience")
		s.refused(t, user, provider.Sign(user, oidctest.Claims{"email_verified": false}), "is verified")
		s.refused(t, user, other.Sign(user, nil), "is of the issuer")
		for name, reason := range map[string]string{
			"root": "is a superuser", "auditors": "not permitted to log in", "later": "is a role in oidc_roles",
			"deputy": "member of a superuser", "skein": "reserved", "public": "reserved", "pg_backup": "reserved", "anonymous": "reserved",
		} {
			s.refused(t, name, s.token(name, "admins"), reason)
		}
		if _, err := s.as(t, 0, "admin", s.token("admin", "admins")).Exec(t.Context(), "SELECT 1"); !strings.Contains(fmt.Sprint(err), "logs in with a password") {
			t.Errorf("as a user with a password: %v", err)
		}
		s.refused(t, "dora", provider.Sign("dora", oidctest.Claims{"sub": "her successor"}), "another account")
		harness.ExpectRows(t, s.admin, "SELECT user_name FROM skein.linked_users ORDER BY 1", "ann@example.com", "dora")
	})

	t.Run("groups", func(t *testing.T) {
		const user = "bob"
		first := s.token(user, "staff", "ops", "auditors")
		harness.Refused(t, s.as(t, 1, user, first), "SELECT 1", "28000")
		harness.MustExec(t, s.admin, "CREATE USER bob")
		s.has(t, 1, user, first, "readers", "writers")
		running := s.as(t, 1, user, first)
		harness.ExpectRows(t, running, "SELECT id FROM t", "1")
		harness.MustExec(t, s.admin, "CREATE ROLE later; GRANT auditors, writers TO bob")
		s.has(t, 0, user, first, "auditors", "later", "readers", "writers")

		s.has(t, 0, user, s.token(user), "auditors", "writers")
		harness.Refused(t, running, "SELECT id FROM t", "42501")
		s.has(t, 1, user, first, "auditors", "writers")
		skipped := s.token(user, "staff", "admins")
		s.has(t, 0, user, s.token(user), "auditors", "writers") // It changes nothing, and still outdates the one before.
		s.has(t, 1, user, skipped, "auditors", "writers")
		s.issued-- // of the same second
		s.has(t, 1, user, s.token(user, "staff"), "auditors", "writers")

		s.has(t, 0, user, s.token(user, "admins"), "auditors", "superuser", "writers")
		conn, err := s.connect(t, user, s.token(user, "admins"))
		harness.NoError(t, err)
		s.has(t, 0, user, s.token(user), "auditors", "writers")
		if err := conn.Exec(t.Context(), "CREATE ROLE mine").Close(); !strings.Contains(fmt.Sprint(err), "28000") {
			t.Errorf("the former superuser's connection: %v", err)
		}
		harness.Refused(t, running, "CREATE ROLE mine", "42501")
		harness.MustExec(t, s.admin, "ALTER USER bob SUPERUSER")
		s.has(t, 0, user, s.token(user, "admins"), "auditors", "superuser", "writers")
		s.has(t, 0, user, s.token(user), "auditors", "superuser", "writers")
	})

	t.Run("ending access", func(t *testing.T) {
		const user = "carl"
		token := s.token(user, "staff")
		running := s.as(t, 0, user, token)
		harness.Refused(t, running, "ALTER USER CURRENT_USER PASSWORD 'for ever'", "55000")
		harness.Refused(t, running, "SECURITY LABEL FOR oidc ON ROLE carl IS NULL", "42501")
		harness.ExpectRows(t, running, "SELECT user_name, roles[1], rolcanlogin FROM skein.linked_users JOIN pg_roles ON rolname = user_name", "carl,readers,true")
		for _, c := range [][3]string{
			{"ALTER USER carl NOLOGIN", "not permitted to log in", "ALTER USER carl LOGIN"},
			{"REVOKE CONNECT ON DATABASE skein FROM PUBLIC", "lacks CONNECT", "GRANT CONNECT ON DATABASE skein TO PUBLIC"},
		} {
			harness.MustExec(t, s.admin, c[0])
			harness.Refused(t, running, "SELECT 1", "28000")
			s.refused(t, user, token, c[1])
			harness.MustExec(t, s.admin, c[2])
			harness.ExpectRows(t, running, "SELECT id FROM t", "1")
		}
		harness.MustExec(t, s.admin, "ALTER USER carl CONNECTION LIMIT 1")
		if _, err := s.connect(t, user, token); !strings.Contains(fmt.Sprint(err), "53300") {
			t.Errorf("beyond the limit: %v", err)
		}
		harness.MustExec(t, s.admin, "DROP USER carl")
		harness.Refused(t, running, "SELECT 1", "28000")
		s.refused(t, user, token, "is void")
		token = s.token(user, "staff", "admins")
		s.has(t, 0, user, token, "readers", "superuser")

		admin, err := s.connect(t, "admin", "secret")
		harness.NoError(t, err)
		harness.NoError(t, admin.Exec(t.Context(), "BEGIN; SECURITY LABEL FOR oidc ON ROLE carl IS NULL; ROLLBACK").Close())
		s.has(t, 0, user, token, "readers", "superuser")
		harness.NoError(t, admin.Exec(t.Context(), "BEGIN; SECURITY LABEL FOR oidc ON ROLE carl IS NULL; COMMIT").Close())
		s.refused(t, user, token, "is void")
		s.has(t, 0, user, provider.Sign(user, oidctest.Claims{"sub": "his new account"}))
		for statement, code := range map[string]string{
			`SECURITY LABEL FOR oidc ON ROLE admin IS '{"issuer": "a", "subject": "b"}'`: "55000", `SECURITY LABEL FOR oidc ON ROLE carl IS '{"issuer": "a"}'`: "22023",
			`SECURITY LABEL FOR oidc ON ROLE carl IS 'x'`: "22023", `SECURITY LABEL FOR oidc ON ROLE nobody IS NULL`: "42704", `SECURITY LABEL ON TABLE t IS 'x'`: "0A000",
		} {
			harness.Refused(t, s.admin, statement, code)
		}
	})

	t.Run("rotation and outage", func(t *testing.T) {
		const user = "dora"
		old := s.token(user, "staff")
		running := s.as(t, 0, user, old)
		harness.ExpectRows(t, running, "SELECT id FROM t", "1")
		provider.Rotate()
		provider.Withdraw()
		s.has(t, 0, user, s.token(user, "staff"), "readers")
		s.refused(t, user, old, "does not publish")
		provider.Set(oidctest.Hanging)
		defer provider.Set(oidctest.Up)
		harness.ExpectRows(t, running, "SELECT id FROM t", "1")
		harness.MustExec(t, s.admin, "GRANT root TO later")
		s.has(t, 0, user, s.token(user, "ops"), "later", "writers")
		s.Gateways[1].Stop()
		s.StartGateway(1)
		s.AwaitGateway(1)
		harness.ExpectRows(t, s.as(t, 1, "admin", "secret"), "SELECT id FROM t", "1")
	})

	t.Run("records", func(t *testing.T) {
		text, err := os.ReadFile(s.audit)
		harness.NoError(t, err)
		var records []string
		for line := range strings.Lines(string(text)) {
			var r struct{ Event, User, Sqlstate, Method, Action, Role string }
			harness.NoError(t, json.Unmarshal([]byte(line), &r))
			records = append(records, strings.TrimSpace(fmt.Sprintln(r.Event, r.User, r.Sqlstate, r.Method, r.Action, r.Role)))
		}
		for _, want := range []string{
			"login admin 00000 password", "login admin 00000 scram", "login carl 00000 oidc", "login eve 28000 oidc", "login  28000 oidc", "grant carl 00000 oidc create_user",
			"grant carl 00000 oidc link_user", "grant carl 00000 oidc grant_role readers", "grant bob 00000 oidc revoke_role readers", "grant bob 00000 oidc set_superuser",
		} {
			if !slices.Contains(records, want) {
				t.Errorf("the audit log lacks %q", want)
			}
		}
		if !strings.Contains(string(text), `"subject":"her successor"`) {
			t.Error("the record of a refused login lacks its subject")
		}
		for _, warning := range []string{"a token lacks the groups claim", `SET ROLE" role=gateway mapped_role=later`} {
			if !strings.Contains(s.Gateways[0].Stderr.String(), warning) {
				t.Errorf("the log lacks %q", warning)
			}
		}
		written := string(text) + s.Gateways[0].Stderr.String() + s.Workers[0].Stderr.String()
		for _, token := range s.tokens {
			if strings.Contains(written, strings.Split(token, ".")[1]) {
				t.Fatal("a log holds a token")
			}
		}
	})
}

// TestSignOnUsersLast follows users from concurrent first logins through a backup, a restore and a restart.
func TestSignOnUsersLast(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	provider := oidctest.New(t)
	s := startSignOn(t, provider, true)
	harness.MustExec(t, s.admin, "CREATE ROLE readers; CREATE ROLE writers; CREATE TABLE t AS SELECT 1 AS id")
	var logins sync.WaitGroup
	older := s.token("ann", "ops")
	for i := range 8 {
		c := s.as(t, i%2, "ann", s.token("ann", "staff", "admins"))
		logins.Go(func() {
			if rows, err := harness.Query(t.Context(), c, "SELECT current_user"); err != nil || rows[0] != "ann" {
				t.Errorf("%v, %v", rows, err)
			}
		})
	}
	logins.Wait()
	harness.MustExec(t, s.admin, "GRANT pg_read_all_data TO ann")
	dropped := s.token("bob")
	s.has(t, 0, "bob", dropped)
	harness.MustExec(t, s.admin, "DROP USER bob")

	folder := t.TempDir()
	run := func(command ...string) {
		mustRun(t, harness.Binary, append(command, folder, "--addr", s.Flight, "--user", "admin", "--password-file", harness.PasswordFile(t, "secret"))...)
	}
	run("backup")
	s.StopAll()
	s.StartAll()
	s.AwaitAll()
	s.refused(t, "bob", dropped, "is void")
	s.has(t, 0, "ann", older, "pg_read_all_data", "readers", "superuser")
	admin := s.as(t, 0, "admin", "secret")
	for _, damage := range []string{"DROP USER ann", "SECURITY LABEL FOR oidc ON ROLE ann IS NULL; ALTER USER ann PASSWORD 'local'"} {
		harness.MustExec(t, admin, damage)
		run("restore", "--replace")
		s.has(t, 0, "ann", older, "pg_read_all_data", "readers", "superuser")
		s.refused(t, "ann", provider.Sign("ann", oidctest.Claims{"sub": "another"}), "another account")
		s.has(t, 1, "ann", s.token("ann"), "pg_read_all_data")
	}
}
