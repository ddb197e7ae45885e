package debezium

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
	"skein/internal/testing/kafkatest"
)

const (
	noSchemas = "key.converter=org.apache.kafka.connect.json.JsonConverter\nkey.converter.schemas.enable=false\n" +
		"value.converter=org.apache.kafka.connect.json.JsonConverter\nvalue.converter.schemas.enable=false\n"
	flatten = "transforms=flatten\ntransforms.flatten.type=io.debezium.transforms.ExtractNewRecordState\n"
	rewrite = flatten + "transforms.flatten.delete.tombstone.handling.mode=rewrite\n"
)

// connectors has the settings in which each connector differs from Debezium's defaults. Its name is the prefix of its topics.
var connectors = map[string]string{
	"envelope":  "",
	"bare":      noSchemas,
	"flattened": flatten,
	"rewritten": rewrite,
	"annotated": rewrite + "transforms.flatten.add.fields=op,lsn\n",
	"lossless": "decimal.handling.mode=string\ninterval.handling.mode=string\n" +
		"value.converter=org.apache.kafka.connect.json.JsonConverter\nvalue.converter.replace.null.with.default=false\n",
}

// connectorProperties takes the connector's name, PostgreSQL's port and password, and the number of partitions.
const connectorProperties = `name=%[1]s
connector.class=io.debezium.connector.postgresql.PostgresConnector
topic.prefix=%[1]s
slot.name=%[1]s
plugin.name=pgoutput
database.hostname=127.0.0.1
database.port=%[2]s
database.user=postgres
database.password=%[3]s
database.dbname=postgres
topic.creation.default.replication.factor=1
topic.creation.default.partitions=%[4]d
poll.interval.ms=100
status.update.interval.ms=200
`

const (
	firstPartitions = 2
	laterPartitions = 5
)

// source is a PostgreSQL whose changes all connectors send to one broker.
type source struct {
	*scratchpg.Server
	broker *kafkatest.Broker
	admin  *kadm.Client
}

func startSource(t *testing.T) *source {
	s := &source{Server: scratchpg.Start(t)}
	s.SQL(createEnum, "CREATE TABLE pulse (id serial PRIMARY KEY)", "CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	for _, table := range tables {
		s.SQL(table.create() + "; " + table.setup)
	}
	var err error
	s.broker, err = kafkatest.Start(t.Context(), brokerJars, t.TempDir())
	harness.NoError(t, err)
	t.Cleanup(s.broker.Kill)
	client, err := kgo.NewClient(kgo.SeedBrokers(s.broker.Address), kgo.MetadataMinAge(100*time.Millisecond))
	harness.NoError(t, err)
	t.Cleanup(client.Close)
	s.admin = kadm.NewClient(client)
	return s
}

// startConnectors waits until each connector has sent its snapshot. It returns a transaction that ran the statement before the snapshots.
func (s *source) startConnectors(t *testing.T, openStatement string) transaction {
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(connectors)) {
		texts = append(texts, fmt.Sprintf(connectorProperties, name, s.Port, scratchpg.Password, firstPartitions)+connectors[name])
	}
	arguments, err := connectJars.ConnectArguments(s.broker, t.TempDir(), texts...)
	harness.NoError(t, err)
	// A new slot waits for the running transactions twice. It streams those that begin during its second wait.
	open := s.begin(t, "SELECT")
	harness.StartProgram(t, "java", arguments...)
	for _, next := range []string{"SELECT", openStatement} {
		s.awaitConnectors(t, "pg_locks WHERE NOT granted AND transactionid = '"+open.id+"'")
		previous := open
		open = s.begin(t, next)
		previous.commit(t)
	}
	s.awaitConnectors(t, "pg_stat_replication WHERE state = 'streaming'")
	s.awaitSent(t)
	return open
}

// transaction is open in the source.
type transaction struct {
	conn *pgconn.PgConn
	id   string
}

func (s *source) begin(t *testing.T, statement string) transaction {
	conn, err := pgconn.Connect(harness.Context(t), s.URL())
	harness.NoError(t, err)
	results, err := conn.Exec(harness.Context(t), "BEGIN; SELECT pg_current_xact_id(); "+statement).ReadAll()
	harness.NoError(t, err)
	return transaction{conn, string(results[1].Rows[0][0])}
}

func (x transaction) commit(t *testing.T) {
	ctx := harness.Context(t)
	harness.NoError(t, x.conn.Exec(ctx, "COMMIT").Close())
	harness.NoError(t, x.conn.Close(ctx))
}

// awaitConnectors waits for allConnectors. Java starts slowly on a busy machine.
func (s *source) awaitConnectors(t *testing.T, from string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	harness.EventuallyIn(ctx, t, from, func(context.Context) error { return s.allConnectors(from) })
}

// allConnectors returns an error unless the FROM clause gives a row for each connector.
func (s *source) allConnectors(from string) error {
	if n := s.SQL("SELECT count(*) FROM " + from)[0]; n != fmt.Sprint(len(connectors)) {
		return fmt.Errorf("only %s of %d connectors", n, len(connectors))
	}
	return nil
}

// awaitSent waits until the broker has all changes. A connector confirms a position only with a later change, which the table pulse supplies.
func (s *source) awaitSent(t *testing.T) {
	t.Helper()
	end := s.SQL("SELECT pg_current_wal_insert_lsn()")[0]
	harness.Eventually(t, "the connectors' positions", func(context.Context) error {
		s.SQL("INSERT INTO pulse DEFAULT VALUES")
		return s.allConnectors("pg_replication_slots WHERE confirmed_flush_lsn > '" + end + "'")
	})
}

func topicOf(connector, table string) string { return connector + ".public." + table }

// records returns the number of records in a topic's partitions from the given one on.
func (s *source) records(t *testing.T, topic string, fromPartition int32) (n int64) {
	t.Helper()
	ends, err := s.admin.ListEndOffsets(harness.Context(t), topic)
	harness.NoError(t, err)
	for partition, end := range ends[topic] {
		if partition >= fromPartition && end.Err == nil {
			n += end.Offset
		}
	}
	return n
}

// addPartitions gives all topics more partitions, and waits until the connectors use them. Most keys then have another partition.
func (s *source) addPartitions(t *testing.T) {
	topics, err := s.admin.ListTopics(harness.Context(t))
	harness.NoError(t, err)
	// The pulse comes last, so a producer that knows its new partitions knows all.
	pulses := slices.DeleteFunc(topics.Names(), func(name string) bool { return !strings.HasSuffix(name, ".pulse") })
	others := slices.DeleteFunc(topics.Names(), func(name string) bool { return slices.Contains(pulses, name) })
	for _, names := range [][]string{others, pulses} {
		results, err := s.admin.UpdatePartitions(harness.Context(t), laterPartitions, names...)
		harness.NoError(t, err)
		harness.NoError(t, results.Error())
	}
	for _, topic := range pulses {
		harness.Eventually(t, "a record in a new partition", func(context.Context) error {
			s.SQL("INSERT INTO pulse DEFAULT VALUES")
			if s.records(t, topic, firstPartitions) == 0 {
				return fmt.Errorf("%s has none", topic)
			}
			return nil
		})
	}
}
