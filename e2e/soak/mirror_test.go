//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
)

const (
	customers, orders = 100, 5000
	addedColumns      = 6 // in a run of any length
)

// mirror follows the tables customers and orders of a PostgreSQL. Each transaction there keeps the number of orders,
// and the sum of their amounts in customers.spent.
type mirror struct {
	cluster          *cluster
	source           *scratchpg.Server
	command          *process
	writer, mirrored *workload
}

func startMirror(c *cluster) *mirror {
	source := scratchpg.Start(c.t)
	source.SQL(fmt.Sprintf(`
		CREATE TABLE customers (id int PRIMARY KEY, region int NOT NULL, spent numeric(14,2) NOT NULL);
		CREATE TABLE orders (id bigserial PRIMARY KEY, customer int NOT NULL, amount numeric(9,2) NOT NULL, note text);
		INSERT INTO orders (customer, amount, note) SELECT i %% %d, i %% 97, md5(i::text) FROM generate_series(1, %d) i;
		INSERT INTO customers SELECT customer, customer %% 7, sum(amount) FROM orders GROUP BY 1;
		CREATE FUNCTION account() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			UPDATE customers SET spent = spent - OLD.amount WHERE id = OLD.customer;
			UPDATE customers SET spent = spent + NEW.amount WHERE id = NEW.customer;
			RETURN NULL;
		END $$;
		CREATE TRIGGER account AFTER INSERT OR UPDATE OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION account()`, customers, orders))
	command := c.addCommand("mirror", "", "mirror", source.URL(), "--tables", "customers,orders", "--sort-key", "orders=customer",
		"--addr", c.gateways[killedGateway].flight)
	c.awaitRows("SELECT table_name, state FROM skein.mirrors", "customers,following", "orders,following")
	return &mirror{cluster: c, source: source, command: command}
}

func (m *mirror) run(l *load, duration time.Duration) {
	m.writer = &workload{name: "postgres", pace: time.Second, dial: postgresAt(m.source.URL()), step: changeSource(duration / (addedColumns + 1))}
	m.mirrored = &workload{name: "mirror", pace: 2 * time.Second, dial: m.cluster.gateways[steadyGateway].overFlight, step: whenChanged("SELECT max(id) FROM orders")}
	l.start(m.writer)
	l.start(m.mirrored)
}

// changeSource makes a step that replaces the oldest orders, and updates others. Some of its transactions add a column.
func changeSource(columnEvery time.Duration) step {
	began, columns := time.Now(), 0
	return func(ctx context.Context, s *session, random *rand.Rand) error {
		statements := []string{"BEGIN"}
		if columns < min(addedColumns, int(time.Since(began)/columnEvery)) {
			columns++
			statements = append(statements, fmt.Sprintf("ALTER TABLE orders ADD COLUMN extra%d int DEFAULT %[1]d", columns))
		}
		extra := ""
		if columns > 0 {
			extra = fmt.Sprintf(", extra%d = %d", columns, random.IntN(1000))
		}
		return s.exec(ctx, append(statements,
			"DELETE FROM orders WHERE id IN (SELECT id FROM orders ORDER BY id LIMIT 5)",
			fmt.Sprintf("INSERT INTO orders (customer, amount, note) SELECT (%d + i) %% %d, %d / 100.0, md5(i::text) FROM generate_series(1, 5) i",
				random.IntN(customers), customers, random.IntN(10_000)),
			fmt.Sprintf("UPDATE orders SET customer = %d, amount = %d / 100.0%s WHERE id %% 500 = %d",
				random.IntN(customers), random.IntN(10_000), extra, random.IntN(500)),
			fmt.Sprintf("UPDATE customers SET region = %d WHERE id = %d", random.IntN(7), random.IntN(customers)),
			"COMMIT")...)
	}
}

// check waits until the mirror has passed the source's last transaction. The rows must then be equal.
func (m *mirror) check() {
	c := m.cluster
	c.awaitRows("SELECT max(id) FROM orders", m.source.SQL("SELECT max(id) FROM orders")...)
	for _, table := range []string{"customers", "orders"} {
		query := "SELECT replace(whole::text, ',', ' ') FROM " + table + " whole" // CSV would quote the commas.
		if err := sameRows("the mirror of "+table, m.source.SQL(query), c.rows(query)); err != nil {
			c.t.Error(err)
		}
	}
	c.awaitRows("SELECT table_name, state FROM skein.mirrors", "customers,following", "orders,following")
}

// remove makes the mirrored tables ordinary ones, as a restore does.
func (m *mirror) remove() {
	c := m.cluster
	m.command.running.Stop()
	if _, stderr, code := harness.Command(c.t, "", "mirror", m.source.URL(), "--drop", "--addr", c.gateways[steadyGateway].flight); code != 0 {
		c.t.Fatalf("removing the mirror: %s", stderr)
	}
}
