package consume

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const password = "a long s3cret"

func TestTLSAndSASL(t *testing.T) {
	r := start(t, 1, plainTable)
	_, files := harness.PublicFiles(t)
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	harness.NoError(t, err)
	config, err := client.Access{CA: files.CA}.TLS()
	harness.NoError(t, err)
	config.Certificates, config.ClientCAs, config.ClientAuth = []tls.Certificate{pair}, config.RootCAs, tls.RequireAndVerifyClientCert
	mechanisms := []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}
	options := []kfake.Opt{kfake.TLS(config), kfake.EnableSASL()}
	for _, m := range mechanisms {
		options = append(options, kfake.Superuser(m, "ann", password))
	}
	r.startKafka(options...)
	r.connect(kgo.DialTLSConfig(config), kgo.SASL(plain.Auth{User: "ann", Pass: password}.AsMechanism()))
	login := func(mechanism, password string) []string {
		return []string{"--kafka-ca", files.CA, "--kafka-cert", files.Cert, "--kafka-key", files.Key,
			"--kafka-sasl", mechanism, "--kafka-user", "ann", "--kafka-password-file", harness.PasswordFile(t, password)}
	}
	for _, m := range mechanisms {
		r.catchUp(login(m, password)...).Stop()
		if log := r.consumer.Stderr.String(); strings.Contains(log, password) {
			t.Errorf("the log has the password:\n%s", log)
		}
	}
	r.consume("--kafka-tls").AwaitRefusal("--kafka-ca")
	r.consume(append(login("plain", "wrong"), "--retry", "0")...).AwaitRefusal("reading topic events")
	r.consume(login("gssapi", password)...).AwaitRefusal("is not plain")
	r.consume("--kafka-user", "ann").AwaitRefusal("--kafka-sasl")
}

func TestLeastPrivilegesAndPolicies(t *testing.T) {
	r := start(t, 1, plainTable, "CREATE USER boss SUPERUSER PASSWORD '"+password+"'", "CREATE USER feeder PASSWORD '"+password+"'",
		"REVOKE pg_all_access FROM PUBLIC", "ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY p ON t FOR INSERT WITH CHECK (id >= 0)")
	r.seek("earliest")
	r.sql("GRANT INSERT ON t, t_rejects TO feeder", "GRANT SELECT, INSERT, UPDATE, DELETE ON skein_offsets_t TO feeder")
	r.server.Stop()
	r.startSkein("--auth", "users")
	r.skein = harness.DialAs(t, r.addr, client.Access{User: "boss", Password: password})
	r.send(`{"id": -1}`)
	c := r.catchUp("--user", "feeder", "--password-file", harness.PasswordFile(t, password))
	r.sql("ALTER TABLE t ADD n int", "ALTER TABLE t ALTER n TYPE text")
	r.sendIDs(1)
	r.awaitIDs()
	r.sql("REVOKE INSERT ON t FROM feeder")
	r.sendIDs(1)
	c.AwaitRefusal("42501")
	harness.ExpectRows(t, r.skein, "SELECT record_offset, sqlstate FROM t_rejects", "0,42501")
}

func TestRejectsOfAnotherOwner(t *testing.T) {
	r := start(t, 1, plainTable, "CREATE USER boss SUPERUSER PASSWORD '"+password+"'", "CREATE ROLE other", "REVOKE pg_all_access FROM PUBLIC")
	r.seek("earliest")
	r.sql("ALTER TABLE t_rejects OWNER TO other")
	r.consume().AwaitRefusal(`"t_rejects" belongs to "other"`)
}

func TestCompanionsOfARestrictedOwner(t *testing.T) {
	r := start(t, 1, toastTable, "CREATE USER boss SUPERUSER PASSWORD '"+password+"'", "CREATE ROLE tenant", "CREATE ROLE owners",
		"REVOKE pg_all_access FROM PUBLIC", "ALTER TABLE t OWNER TO owners", "GRANT SELECT, INSERT ON t TO tenant", "ALTER TABLE t ENABLE ROW LEVEL SECURITY")
	accepted := func(statements ...string) {
		t.Helper()
		r.sql(statements...)
		r.command(r.arguments("--debezium", "--seek", "earliest")...)
	}
	accepted()
	for _, name := range []string{"skein_moved_t", "t_rejects", "skein_offsets_t"} {
		r.sql("ALTER TABLE " + name + " OWNER TO tenant")
		r.consume("--debezium").AwaitRefusal("42501", name+`" belongs to "tenant"`)
		accepted("ALTER TABLE " + name + " OWNER TO boss")
	}
	accepted("ALTER TABLE t_rejects OWNER TO tenant", "ALTER ROLE tenant BYPASSRLS")
	accepted("ALTER ROLE tenant NOBYPASSRLS", "GRANT owners TO tenant")
	accepted("REVOKE owners FROM tenant", "ALTER TABLE t DISABLE ROW LEVEL SECURITY")

	r.sql("ALTER TABLE t ENABLE ROW LEVEL SECURITY", "ALTER TABLE t_rejects RENAME TO kept", "CREATE VIEW t_rejects AS TABLE kept", "ALTER VIEW t_rejects OWNER TO tenant")
	r.consume("--debezium").AwaitRefusal(`"t_rejects" belongs to "tenant"`)
}
