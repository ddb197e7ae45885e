package postgres

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/base/writepath"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// The tests in this file race upserts under READ COMMITTED with writes outside a transaction. As in PostgreSQL 17, no
// upsert may fail.

// racer has a connection in each protocol.
type racer struct {
	postgres *pgx.Conn
	flight   *client.Client
}

// newRacers connects four racers to some gateways in turn.
func newRacers(t *testing.T, gateways ...*server) (racers []racer) {
	for i := range 4 {
		s := gateways[i/2%len(gateways)]
		racers = append(racers, racer{s.connect(t), harness.Dial(t, s.Flight)})
	}
	return racers
}

// raceWrite writes the rows (k, k, 1) for some keys, and returns its row count.
type raceWrite func(ctx context.Context, r racer, keys []int) (int64, error)

func withValues(statement string, keys []int) string {
	rows := make([]string, len(keys))
	for i, k := range keys {
		rows[i] = fmt.Sprintf("(%d, %d, 1)", k, k)
	}
	series := fmt.Sprintf("SELECT g, g, 1 FROM generate_series(%d, %d) s (g)", keys[0], keys[len(keys)-1])
	return strings.NewReplacer("$VALUES", "VALUES "+strings.Join(rows, ", "), "$SERIES", series).Replace(statement)
}

func alone(statement string) raceWrite {
	return func(ctx context.Context, r racer, keys []int) (int64, error) {
		tag, err := r.postgres.Exec(ctx, withValues(statement, keys))
		return tag.RowsAffected(), err
	}
}

func inTransaction(statement string) raceWrite {
	return func(ctx context.Context, r racer, keys []int) (rows int64, err error) {
		err = pgx.BeginFunc(ctx, r.postgres, func(pgx.Tx) (err error) {
			rows, err = alone(statement)(ctx, r, keys)
			return err
		})
		return rows, err
	}
}

func inFlightTransaction(statement string) raceWrite {
	return func(ctx context.Context, r racer, keys []int) (rows int64, err error) {
		if _, err = r.flight.Exec(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED"); err != nil {
			return 0, err
		}
		if rows, err = r.flight.Exec(ctx, withValues(statement, keys)); err == nil {
			_, err = r.flight.Exec(ctx, "COMMIT")
		}
		return rows, err
	}
}

// losing lets a write fail for a duplicate key.
func losing(write raceWrite) raceWrite {
	return func(ctx context.Context, r racer, keys []int) (int64, error) {
		rows, err := write(ctx, r, keys)
		if err != nil && (harness.SQLState(err) == "23505" || strings.Contains(err.Error(), "SQLSTATE 23505")) {
			return 0, nil
		}
		return rows, err
	}
}

// everyOther lets a write have only half of the keys.
func everyOther(write raceWrite) raceWrite {
	return func(ctx context.Context, r racer, keys []int) (int64, error) {
		var half []int
		for i := keys[0] / len(keys) % 2; i < len(keys); i += 2 {
			half = append(half, keys[i])
		}
		return write(ctx, r, half)
	}
}

func copyKeys(ctx context.Context, r racer, keys []int) (int64, error) {
	rows := pgx.CopyFromSlice(len(keys), func(i int) ([]any, error) { return []any{keys[i], keys[i], 1}, nil })
	return r.postgres.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"k", "u", "n"}, rows)
}

func ingestKeys(conflict client.Conflict) raceWrite {
	return func(ctx context.Context, r racer, keys []int) (int64, error) {
		number := arrow.PrimitiveTypes.Int32
		schema := arrow.NewSchema([]arrow.Field{{Name: "k", Type: number}, {Name: "u", Type: number}, {Name: "n", Type: number}}, nil)
		b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
		defer b.Release()
		for _, k := range keys {
			for column, value := range []int{k, k, 1} {
				b.Field(column).(*array.Int32Builder).Append(int32(value))
			}
		}
		rows, err := array.NewRecordReader(schema, []arrow.RecordBatch{b.NewRecordBatch()})
		if err != nil {
			return 0, err
		}
		defer rows.Release()
		return r.flight.IngestOnConflict(ctx, client.Table{Name: "t"}, client.Append, conflict, rows)
	}
}

const (
	keyed       = "k int PRIMARY KEY, u int, n int"
	keyedUnique = "k int PRIMARY KEY, u int UNIQUE, n int"
	doNothing   = " ON CONFLICT DO NOTHING"
	increment   = " ON CONFLICT (k) DO UPDATE SET n = t.n + 1"
	overwrite   = " ON CONFLICT (k) DO UPDATE SET u = excluded.u, n = excluded.n"
	insertList  = "INSERT INTO t $VALUES"
	insertQuery = "INSERT INTO t $SERIES"
)

// upsertRace has two transactions and one other writer for the same new keys in each round.
type upsertRace struct {
	name, columns string
	keys          int // of a round
	upsert, other raceWrite
	overwrites    bool // the other writer resets n, so that the row counts do not add up to it
}

var upsertRaces = []upsertRace{
	{name: "do nothing", columns: keyed, keys: 1, upsert: inTransaction(insertList + doNothing), other: alone(insertList + doNothing)},
	{name: "increment", columns: keyed, keys: 4, upsert: inTransaction(insertList + increment), other: alone(insertList + increment)},
	{name: "overwrite", columns: keyed, keys: 1, upsert: inTransaction(insertList + increment), other: alone(insertList + overwrite), overwrites: true},
	{name: "where", columns: keyed, keys: 4, upsert: inTransaction(insertList + increment + " WHERE t.n < 2 RETURNING k"), other: losing(alone(insertList))},
	{name: "query", columns: keyed, keys: 4, upsert: inFlightTransaction(insertList + increment), other: alone(insertQuery + doNothing)},
	{name: "some keys", columns: keyed, keys: 6, upsert: inTransaction(insertList + increment), other: everyOther(alone(insertList + doNothing))},
	{name: "some values", columns: keyedUnique, keys: 6, upsert: inTransaction(insertList + increment), other: everyOther(alone(insertList + doNothing))},
	{name: "copy", columns: keyedUnique, keys: 1, upsert: inTransaction(insertList + " ON CONFLICT (u) DO UPDATE SET n = t.n + 1"), other: losing(copyKeys)},
	{name: "ingest", columns: keyed, keys: 4, upsert: inFlightTransaction(insertList + doNothing), other: ingestKeys(client.IgnoreOnConflict)},
	{name: "replacing ingest", columns: keyed, keys: 4, upsert: inTransaction(insertList + increment), other: ingestKeys(client.ReplaceOnConflict), overwrites: true},
	{name: "merge", columns: keyed, keys: 4, upsert: inTransaction(insertList + increment), other: losing(alone(
		"MERGE INTO t USING ($VALUES) s (k, u, n) ON t.k = s.k WHEN MATCHED THEN UPDATE SET n = t.n + 1 WHEN NOT MATCHED THEN INSERT VALUES (s.k, s.u, s.n)"))},
}

var largeUpsertRaces = []upsertRace{
	{name: "large copy", columns: keyed, keys: 40_000, upsert: inTransaction(insertQuery + increment), other: losing(copyKeys)},
	{name: "large ingest", columns: keyed, keys: 40_000, upsert: inTransaction(insertQuery + increment), other: ingestKeys(client.ReplaceOnConflict), overwrites: true},
}

func (race upsertRace) run(t *testing.T, racers []racer, rounds int) {
	admin := racers[0].postgres
	mustExec(t, admin, "DROP TABLE IF EXISTS t", "CREATE TABLE t ("+race.columns+") WITH (tablets = 3)")
	var counted atomic.Int64
	for round := range rounds {
		keys := make([]int, race.keys)
		for i := range keys {
			keys[i] = round*race.keys + i
		}
		group, ctx := errgroup.Group{}, harness.Context(t)
		for i, write := range []raceWrite{race.upsert, race.other, race.upsert} {
			group.Go(func() error {
				rows, err := write(ctx, racers[(round+i)%len(racers)], keys)
				counted.Add(rows)
				return err
			})
		}
		harness.NoError(t, group.Wait())
	}
	expectRows(t, admin, "SELECT count(*) FROM t", fmt.Sprint(rounds*race.keys))
	if !race.overwrites {
		expectRows(t, admin, "SELECT sum(n) FROM t", fmt.Sprint(counted.Load()))
	}
}

func runUpsertRaces(t *testing.T, racers []racer, races []upsertRace, rounds int) {
	for _, race := range races {
		t.Run(race.name, func(t *testing.T) { race.run(t, racers, rounds) })
	}
}

func TestUpsertsRaceOtherWrites(t *testing.T) {
	t.Parallel()
	racers := newRacers(t, serverOf(harness.StartDev(t, t.TempDir(), "--postgres", "127.0.0.1:0")))
	runUpsertRaces(t, racers, upsertRaces, 20)
	t.Run("hot row", func(t *testing.T) { testUpdatesBesideOverwrites(t, racers) })
}

func TestUpsertsRaceOnEachWritePath(t *testing.T) {
	testtier.Long(t)
	harness.EachWritePath(t, func(t *testing.T, _ writepath.Name) { runUpsertRaces(t, newRacers(t, start(t)), upsertRaces, 20) })
}

func TestUpsertsRaceOnACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 2)
	var gateways []*server
	for i, address := range harness.FreePorts(t, 2) {
		c.GatewayArgs[i] = append(c.GatewayArgs[i], "--postgres", address)
		gateways = append(gateways, serverOf(&harness.DevServer{Postgres: address, Flight: c.Flights[i]}))
	}
	c.StartAll()
	c.AwaitAll()
	racers := newRacers(t, gateways...)
	runUpsertRaces(t, racers, upsertRaces, 20)
	runUpsertRaces(t, racers, largeUpsertRaces, 2)
	t.Run("hot row", func(t *testing.T) { testUpdatesBesideOverwrites(t, racers) })
}

// testUpdatesBesideOverwrites updates a row in transactions, while the other racers keep overwriting it. Neither side may
// fail or starve.
func testUpdatesBesideOverwrites(t *testing.T, racers []racer) {
	mustExec(t, racers[0].postgres, "DROP TABLE IF EXISTS t", "CREATE TABLE t ("+keyed+")", "INSERT INTO t VALUES (1, 1, 1)")
	var done atomic.Bool
	group, ctx := errgroup.Group{}, harness.Context(t)
	for i, write := range []raceWrite{alone(insertList + overwrite), ingestKeys(client.ReplaceOnConflict), alone(insertList + overwrite)} {
		group.Go(func() (err error) {
			for !done.Load() && err == nil {
				_, err = write(ctx, racers[i+1], []int{1})
			}
			return err
		})
	}
	group.Go(func() error {
		defer done.Store(true)
		updates := []string{"UPDATE t SET n = n + 1 WHERE k = 1", "UPDATE t SET n = n + 1", insertList + increment}
		for i := range 60 {
			if rows, err := inTransaction(updates[i%len(updates)])(ctx, racers[0], []int{1}); rows != 1 || err != nil {
				return fmt.Errorf("%s changes %d rows: %w", updates[i%len(updates)], rows, err)
			}
		}
		return nil
	})
	harness.NoError(t, group.Wait())
}

// Two upserts queue behind the writer of a stored row, and both have new keys too. The first runs again after that wait.
func TestUpsertsQueueForARow(t *testing.T) {
	testtier.Long(t)
	harness.EachWritePath(t, func(t *testing.T, _ writepath.Name) {
		s := start(t)
		mustExec(t, s.connect(t), "CREATE TABLE log (n bigint)")
		testUpsertsQueueForARow(t, s, insertList+increment)
		testUpsertsQueueForARow(t, s, "WITH w AS ("+insertList+increment+" RETURNING n) INSERT INTO log SELECT n FROM w WHERE n < 0")
	})
}

func testUpsertsQueueForARow(t *testing.T, s *server, statement string) {
	writer, observer, upserters := s.connect(t), s.connect(t), []*pgx.Conn{s.connect(t), s.connect(t)}
	keys := []int{0, 1, 2, 3, 4, 5}
	for _, stored := range keys { // Some new keys are in earlier tablets than the row, and some in later ones.
		mustExec(t, writer, "DROP TABLE IF EXISTS t", "CREATE TABLE t ("+keyedUnique+") WITH (tablets = 3)",
			withValues(insertList, []int{stored}), "BEGIN", "UPDATE t SET n = 10")
		upsert := "BEGIN; " + withValues(statement, keys) + "; COMMIT"
		outcomes := make(chan error, len(upserters))
		for i, conn := range upserters {
			go func() {
				_, err := conn.Exec(harness.Context(t), upsert)
				outcomes <- err
			}()
			awaitRows(t, observer, "SELECT count(*) FROM pg_locks WHERE NOT granted", fmt.Sprint(i+1))
		}
		mustExec(t, writer, "COMMIT")
		for range upserters {
			harness.NoError(t, <-outcomes)
		}
		expectRows(t, observer, "SELECT sum(n) FROM t", fmt.Sprint(10+2+2*(len(keys)-1)))
	}
}

func TestStepAfterAnUpsertWaitsForARewrite(t *testing.T) {
	s := start(t)
	conn, alterer := s.connect(t), s.connect(t)
	mustExec(t, alterer, "CREATE TABLE t ("+keyedUnique+")", "CREATE TABLE log (n int)", "INSERT INTO log VALUES (1)",
		"BEGIN", "ALTER TABLE log ALTER n TYPE bigint USING n + 0")
	mustExec(t, conn, "SET lock_timeout = '100ms'")
	statement := "WITH w AS (" + withValues(insertList+increment, []int{1}) + " RETURNING n) INSERT INTO log SELECT n FROM w"
	_, err := query(t, conn, statement)
	expectCode(t, err, "55P03")
	mustExec(t, alterer, "COMMIT")
	mustExec(t, conn, "RESET lock_timeout", statement)
	expectRows(t, conn, "SELECT count(*) FROM log", "2")
}
