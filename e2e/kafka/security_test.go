package kafka

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const kafkaPassword = "a s3cret, of=Kafka"

// addUser creates a Kafka user with the topic's name.
func (k *topic) addUser(mechanism kadm.ScramMechanism) {
	added, err := k.admin.AlterUserSCRAMs(harness.Context(k.t), nil,
		[]kadm.UpsertSCRAM{{User: k.name, Mechanism: mechanism, Iterations: 4096, Password: kafkaPassword}})
	harness.NoError(k.t, errors.Join(err, added.Error()))
	harness.Eventually(k.t, "the broker's copy of the user", func(ctx context.Context) error {
		users, err := k.admin.DescribeUserSCRAMs(ctx, k.name)
		return errors.Join(err, users.Error())
	})
}

func TestTLSWithSCRAM(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, 1)
	p.addUser(kadm.ScramSha256)
	p.produce(0, 10)
	consume := func(ca, password string) *harness.Process {
		args := p.arguments(broker.SecureAddress, "--kafka-ca", ca, "--kafka-sasl", "scram-sha-256", "--kafka-user", p.name)
		return harness.StartProgram(t, "env", append([]string{"SKEIN_KAFKA_PASSWORD=" + password, harness.Binary}, args...)...)
	}
	_, other := harness.PublicFiles(t)
	consume(other.CA, kafkaPassword).AwaitRefusal("certificate")
	harness.Start(t, p.arguments(broker.SecureAddress, "--retry", "1s")...).AwaitRefusal("TLS")
	harness.Start(t, p.arguments(broker.SecureAddress, "--kafka-ca", broker.CA, "--retry", "1s")...).AwaitRefusal("SASL")
	refused := consume(broker.CA, "another s3cret")
	refused.AwaitRefusal("SASL")

	consumer := consume(broker.CA, kafkaPassword)
	p.awaitIDs(10)
	consumer.Stop()
	if strings.Contains(refused.Stderr.String()+consumer.Stderr.String(), "s3cret") {
		t.Error("a log has the password")
	}
}

// TestSystemdUnit runs the unit's command line and sample settings, with TLS and a login on both sides.
func TestSystemdUnit(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	address := harness.StartSecuredDev(t, files).Flight
	p := &pipeline{newTopic(t, 1), address, harness.DialAs(t, address, client.Access{CA: files.CA, User: "ann", Password: "ann's: secret"})}
	harness.MustExec(t, p.db, "REVOKE pg_all_access FROM PUBLIC")
	harness.MustExec(t, p.db, "CREATE USER skein_consumer PASSWORD 'a long secret'")
	harness.MustExec(t, p.db, "GRANT USAGE, CREATE ON SCHEMA public TO skein_consumer")
	p.addUser(kadm.ScramSha512)
	p.produce(0, 10)

	etc, metrics := t.TempDir(), harness.FreePorts(t, 1)[0]
	here := strings.NewReplacer("/usr/local/bin/skein", harness.Binary, "/etc/skein/consumer-%i.env", filepath.Join(etc, "consumer.env"),
		"kafka.example.com:9093", broker.SecureAddress, "clicks", p.name, "--kafka-user skein", "--kafka-user "+p.name,
		"/etc/skein/kafka-ca.crt", broker.CA, "/etc/skein/kafka-password", harness.PasswordFile(t, kafkaPassword),
		"/etc/skein/server/ca.crt", files.CA, "/etc/skein/consumer-password", harness.PasswordFile(t, "a long secret"),
		"db.example.com:8815", address, "127.0.0.1:8818", metrics)
	harness.InstallUnitFile(t, etc, "consumer.env", here)
	consumer := harness.StartUnit(t, harness.InstallUnitFile(t, etc, "skein-consumer@.service", here))
	harness.VerifyUnit(t, etc, "skein-consumer@.service")
	p.awaitIDs(10)
	harness.NoError(t, harness.ContainsAll(harness.MetricsText(t, metrics), "skein_consumer_lag_seconds", "process_start_time_seconds"))
	consumer.Stop()
}
