package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

var dimensions = []string{
	"CREATE TABLE products (id int PRIMARY KEY, category text NOT NULL)",
	"CREATE TABLE stores (id int PRIMARY KEY, region text NOT NULL)",
	"INSERT INTO products SELECT i, 'category ' || i % 50 FROM generate_series(0, 9999) g(i)",
	"INSERT INTO stores SELECT i, 'region ' || i % 20 FROM generate_series(0, 999) g(i)",
}

const (
	// saleValues makes the values of a sale from a number i. Products and stores have no order that a scan could use.
	saleValues = "i * 48271 % 2147483647 % 10000, i * 69621 % 1000003 % 1000, 1 + i % 9, i * 7919 % 100000 * 0.01"

	incremental = "WITH (refresh = 'incremental')"
)

func scheduled(seconds int) string {
	return fmt.Sprintf("WITH (refresh = 'incremental', refresh_every = '%d seconds')", seconds)
}

// sales is a table of facts. It is loaded with even keys, so that inserts can be scattered among them.
type sales struct {
	name   string
	rows   int
	random *rand.Rand
	drawn  map[int]bool
}

func loadSales(ctx context.Context, s server, rows int) (*sales, error) {
	t := &sales{fmt.Sprintf("sales_%d", rows), rows, rand.New(rand.NewPCG(1, uint64(rows))), map[int]bool{}}
	return t, s.exec(ctx,
		"CREATE TABLE "+t.name+" (id bigint PRIMARY KEY, product int NOT NULL, store int NOT NULL, quantity int NOT NULL, amount numeric(12, 2) NOT NULL)",
		fmt.Sprintf("INSERT INTO %s SELECT 2 * i, %s FROM generate_series(0::bigint, %d) g(i)", t.name, saleValues, rows-1))
}

func (t *sales) report() string {
	return `SELECT category, region, count(*) AS sales, sum(quantity) AS units, sum(amount) AS revenue
		FROM ` + t.name + ` JOIN products p ON p.id = product JOIN stores s ON s.id = store GROUP BY category, region`
}

func (t *sales) createView(name, with string) string {
	return fmt.Sprintf("CREATE MATERIALIZED VIEW %s %s AS %s", name, with, t.report())
}

// draw lists random keys of loaded rows that it has not listed before.
func (t *sales) draw(n int) string {
	var keys []string
	for len(keys) < n {
		if i := t.random.IntN(t.rows); !t.drawn[i] {
			t.drawn[i], keys = true, append(keys, strconv.Itoa(2*i))
		}
	}
	return strings.Join(keys, ", ")
}

// change inserts, updates and deletes n scattered rows in all. An update moves its row to another group.
func (t *sales) change(ctx context.Context, s server, n int) error {
	var changed int64
	for _, statement := range []string{
		fmt.Sprintf("INSERT INTO %s SELECT i + 1, %s FROM unnest(ARRAY[%s]::bigint[]) g(i)", t.name, saleValues, t.draw(n-n/3*2)),
		fmt.Sprintf("UPDATE %s SET quantity = quantity + 1, store = (store + 1) %% 1000 WHERE id IN (%s)", t.name, t.draw(n/3)),
		fmt.Sprintf("DELETE FROM %s WHERE id IN (%s)", t.name, t.draw(n/3)),
	} {
		rows, err := s.client.Update(ctx, statement)
		if err != nil {
			return err
		}
		changed += rows
	}
	if changed != int64(n) {
		return fmt.Errorf("%d rows of %s have changed, want %d", changed, t.name, n)
	}
	return nil
}
