package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

func TestUsers(t *testing.T) {
	ca, files := harness.PublicFiles(t)
	s := harness.StartSecuredDev(t, files, "--slow-statement", "1ns", "--log-level", "debug")
	address := "grpc+tls://" + s.Flight
	as := func(user, password string) *client.Client {
		return harness.DialAs(t, address, client.Access{CA: files.CA, User: user, Password: password})
	}
	ctx := harness.Context(t)

	for name, c := range map[string]*client.Client{
		"nobody": harness.DialAs(t, address, client.Access{CA: files.CA}), "a wrong password": as("ann", "secret"), "an unknown user": as("eve", "ann's: secret"),
	} {
		if _, err := c.Exec(ctx, "SELECT 1"); err == nil || !strings.Contains(err.Error(), "SQLSTATE 28") {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, access := range map[string]client.Access{
		"without the CA": {User: "ann", Password: "ann's: secret"}, "of another CA": {CA: func() string { _, other := harness.PublicFiles(t); return other.CA }()},
	} {
		if _, err := harness.DialAs(t, address, access).Exec(ctx, "SELECT 1"); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := harness.Dial(t, s.Flight).Exec(ctx, "SELECT 1"); err == nil {
		t.Error("plaintext was answered")
	}

	ann := as("ann", "ann's: secret")
	harness.MustExec(t, ann, "CREATE USER bob PASSWORD 'bob''s hidden word'")
	harness.Refused(t, ann, "CREATE USER bob", "42710")
	harness.Refused(t, ann, "DROP USER ann", "55006")
	harness.Refused(t, ann, "ALTER USER ann NOSUPERUSER", "55006")
	harness.Refused(t, ann, "CREATE USER weak PASSWORD '$argon2id$v=19$m=1024,t=1,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc'", "22023")
	harness.Refused(t, ann, "CREATE USER typo PASSWORD hidden_typo", "42601")
	bob := as("bob", "bob's hidden word")
	for _, statement := range []string{"CREATE USER carl", "ALTER USER ann PASSWORD 'x'", "ALTER USER bob SUPERUSER", "DROP USER IF EXISTS ann",
		"CALL skein.set_setting('meta_voters', '1')"} {
		harness.Refused(t, bob, statement, "42501")
	}
	harness.MustExec(t, bob, "CREATE TABLE t (id BIGINT)")
	harness.MustExec(t, bob, "INSERT INTO t VALUES (1), (2)")

	rows, err := harness.Query(ctx, ann, "SELECT user_name, superuser, has_password FROM skein.users ORDER BY user_id")
	if text := strings.Join(rows, " "); err != nil || text != "ann,true,true bob,false,true" {
		t.Errorf("%s, %v", text, err)
	}
	for c, name := range map[*client.Client]string{ann: "ann", bob: "bob"} {
		for range 2 {
			rows, err := harness.Query(ctx, c, "SELECT current_user, session_user")
			if err != nil || strings.Join(rows, " ") != name+","+name {
				t.Errorf("%s is told to be %v, %v", name, rows, err)
			}
		}
	}
	rows, err = harness.Query(ctx, bob, "SELECT user_name, statement FROM skein.queries")
	if err != nil || len(rows) != 1 || !strings.HasPrefix(rows[0], "bob,") {
		t.Errorf("%v, %v", rows, err)
	}

	// A new password voids what the old one was good for, tokens too.
	again := as("bob", "bob's hidden word")
	harness.MustExec(t, again, "SELECT 1")
	harness.MustExec(t, bob, "ALTER USER CURRENT_USER PASSWORD 'another hidden word'")
	harness.Refused(t, again, "SELECT 1", "28000") // by its token
	harness.Refused(t, again, "SELECT 1", "28P01") // by its password
	out, stderr, code := harness.Command(t, "", "sql", "--addr", address, "--tls-ca", files.CA, "--user", "bob",
		"--password-file", harness.PasswordFile(t, "another hidden word"), "--format", "csv", "-c", "SELECT count(*) FROM t")
	if code != 0 || !strings.HasSuffix(strings.TrimSpace(out), "2") {
		t.Errorf("%s%s", out, stderr)
	}
	if _, stderr, code := harness.Command(t, "", "sql", "--addr", address, "--tls-ca", files.CA, "--user", "bob", "-c", "SELECT 1"); code == 0 || !strings.Contains(stderr, "SKEIN_PASSWORD") {
		t.Errorf("without a password: %d, %s", code, stderr)
	}
	harness.MustExec(t, ann, "DROP USER bob")
	harness.Refused(t, as("bob", "another hidden word"), "SELECT 1", "28P01")

	// The certificate is replaced while the server runs.
	before := servedCertificate(t, s, files.CA)
	if _, err := ca.Make("gate"); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "serving the new certificate", func(context.Context) error {
		if now := servedCertificate(t, s, files.CA); now == before {
			return fmt.Errorf("certificate %s is served", now)
		}
		return nil
	})
	harness.MustExec(t, ann, "SELECT 1")

	s.Stop()
	log := s.Stderr.String()
	if !strings.Contains(log, "slow statement") || !strings.Contains(log, "PASSWORD ***") {
		t.Errorf("the log does not have what is looked for in it: %.2000s", log)
	}
	for _, secret := range []string{"hidden", "ann's", "argon2id", "SCRAM-SHA-256$"} {
		if strings.Contains(log, secret) {
			t.Errorf("the log has %q", secret)
		}
	}
}

// certificate is the serial number of the certificate that the server shows.
func servedCertificate(t *testing.T, s *harness.DevServer, ca string) string {
	t.Helper()
	c, err := client.Access{CA: ca}.TLS()
	if err != nil {
		t.Fatal(err)
	}
	c.NextProtos = []string{"h2"}
	conn, err := tls.Dial("tcp", s.Flight, c)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
}

// The ways in which Flight's clients log in.
func TestHandshakes(t *testing.T) {
	_, files := harness.PublicFiles(t)
	s := harness.StartSecuredDev(t, files, "--token-life", "1m")
	ctx := harness.Context(t)
	trust, err := client.Access{CA: files.CA}.TLS()
	if err != nil {
		t.Fatal(err)
	}
	c, err := flightsql.NewClient(s.Flight, nil, nil, grpc.WithTransportCredentials(credentials.NewTLS(trust)))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()

	if _, err := c.Client.AuthenticateBasicToken(ctx, "ann", "wrong"); status.Code(err) != codes.Unauthenticated {
		t.Errorf("a wrong password: %v", err)
	}
	known, err := c.Client.AuthenticateBasicToken(ctx, "ann", "ann's: secret")
	if err != nil {
		t.Fatal(err)
	}
	if sent, _ := metadata.FromOutgoingContext(known); !strings.HasPrefix(strings.Join(sent.Get("authorization"), ""), "Bearer ey") {
		t.Errorf("the client sends %v", sent)
	}
	if n, err := c.ExecuteUpdate(known, "CREATE TABLE t (id BIGINT)"); err != nil || n != 0 {
		t.Errorf("%d, %v", n, err)
	}
	if _, err := c.Execute(ctx, "SELECT 1"); status.Code(err) != codes.Unauthenticated {
		t.Errorf("without a token: %v", err)
	}

	// The older handshake, whose token is a payload.
	stream, err := c.Client.Handshake(ctx)
	if err != nil {
		t.Fatal(err)
	}
	payload, err := proto.Marshal(&flight.BasicAuth{Username: "ann", Password: "ann's: secret"})
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(&flight.HandshakeRequest{Payload: payload}); err != nil {
		t.Fatal(err)
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	answer, err := stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	held := metadata.AppendToOutgoingContext(ctx, "auth-token-bin", string(answer.Payload))
	if _, err := c.Execute(held, "SELECT * FROM t"); err != nil {
		t.Error(err)
	}
}

// The first user of a cluster is made by way of a worker, users made through one
// gateway are known at another, and a statement is for its user to cancel.
func TestUsersOfCluster(t *testing.T) {
	testtier.Long(t)
	const secret = "correct horse battery staple"
	c := harness.StartCluster(t, "--cluster-secret", secret)
	c.AwaitWorkers()
	worker := c.WorkerFlights[0]
	add := []string{"admin", "user", "add", "ann", "--superuser", "--worker", worker, "--new-password-file", harness.PasswordFile(t, "ann's")}
	harness.Eventually(t, "making the first user", func(context.Context) error {
		if _, stderr, code := harness.Command(t, "", append(add, "--cluster-secret", secret)...); code != 0 && !strings.Contains(stderr, "42710") {
			return fmt.Errorf("%s", stderr)
		}
		return nil
	})
	c.Workers[0].AwaitLog("event=operator", "command=put_user name=ann superuser=true")
	if _, stderr, code := harness.Command(t, "", add...); code == 0 || !strings.Contains(stderr, "28000") {
		t.Errorf("without the secret: %d, %s", code, stderr)
	}
	ports := harness.FreePorts(t, 2)
	for _, port := range ports {
		harness.Start(t, "gateway", "--workers", worker, "--flight", port, "--http", "", "--auth", "users", "--cluster-secret", secret, "--log-level", "warn")
	}
	ann := harness.DialAs(t, ports[0], client.Access{User: "ann", Password: "ann's"})
	harness.Eventually(t, "making users", func(ctx context.Context) error {
		_, err := ann.Exec(ctx, "CREATE USER bob PASSWORD 'bob''s'")
		return err
	})
	harness.MustExec(t, ann, "CREATE USER eve PASSWORD 'eve''s'")
	harness.MustExec(t, ann, "CREATE TABLE n (id BIGINT PRIMARY KEY) WITH (tablets = 3, replicas = 1)")
	harness.MustExec(t, ann, "INSERT INTO n SELECT * FROM generate_series(1, 20000)")
	bob := harness.DialAs(t, ports[1], client.Access{User: "bob", Password: "bob's"})
	eve := harness.DialAs(t, ports[0], client.Access{User: "eve", Password: "eve's"})
	ended := make(chan error, 1)
	ctx := harness.Context(t)
	go func() {
		_, err := bob.Exec(ctx, "SELECT count(*) FROM n a, n b, n c WHERE a.id + b.id + c.id < 0")
		ended <- err
	}()
	var id string
	own := harness.DialAs(t, ports[1], client.Access{User: "bob", Password: "bob's"})
	harness.Eventually(t, "running", func(ctx context.Context) error {
		rows, err := harness.Query(ctx, own, "SELECT query_id FROM skein.queries WHERE statement LIKE 'SELECT count%'")
		if err != nil || len(rows) != 1 {
			return fmt.Errorf("%v, %w", rows, err)
		}
		id = rows[0]
		return nil
	})
	near := harness.DialAs(t, ports[1], client.Access{User: "eve", Password: "eve's"})
	rows, err := harness.Query(ctx, near, "SELECT statement FROM skein.queries WHERE user_name = 'bob'")
	if err != nil || strings.Join(rows, ";") != "<insufficient privilege>" {
		t.Errorf("eve sees %v, %v", rows, err)
	}
	harness.Refused(t, near, "CALL skein.cancel_query('"+id+"')", "42501")
	// At another gateway it depends on the workers, where the fragments may not be yet.
	harness.Eventually(t, "being refused at another gateway", func(ctx context.Context) error {
		n, err := eve.Exec(ctx, "CALL skein.cancel_query('"+id+"')")
		if err == nil || !strings.Contains(err.Error(), "42501") {
			return fmt.Errorf("%d, %v", n, err)
		}
		return nil
	})
	select {
	case err := <-ended:
		t.Fatalf("the statement ended: %v", err)
	default:
	}
	harness.MustExec(t, ann, "CALL skein.cancel_query('"+id+"')")
	select {
	case err := <-ended:
		if err == nil || !strings.Contains(err.Error(), "cancel") {
			t.Errorf("%v", err)
		}
	case <-time.After(harness.Timeout):
		t.Error("the statement did not end")
	}
}

// Health and metrics are served with TLS where the settings say so.
func TestHealthOverTLS(t *testing.T) {
	_, files := harness.PublicFiles(t)
	s := harness.StartDev(t, ":memory:", "--http-tls-cert", files.Cert, "--http-tls-key", files.Key)
	address := ""
	for _, line := range s.Output {
		if rest, ok := strings.CutPrefix(line, "  health      "); ok {
			address = strings.TrimSuffix(rest, "/readyz")
		}
	}
	if !strings.HasPrefix(address, "https://") {
		t.Fatalf("it says %s", strings.Join(s.Output, "\n"))
	}
	if _, stderr, code := harness.Command(t, "", "health", "--http", address, "--tls-ca", files.CA); code != 0 {
		t.Error(stderr)
	}
	for _, args := range [][]string{{"--http", address}, {"--http", strings.TrimPrefix(address, "https://")}} {
		if out, _, code := harness.Command(t, "", append([]string{"health"}, args...)...); code == 0 {
			t.Errorf("%v: %s", args, out)
		}
	}
}
