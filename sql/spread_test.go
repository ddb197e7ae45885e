package sql_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/testing/relations"
	"skein/planner"
)

// numbers are the rows of relations.Tables, in so many tablets each. It says that they
// are many more, so that plans are those of large tables.
type numbers struct {
	*planner.CatalogLocator
	tables memoryCatalog
	rows   map[catalog.TabletID]*columnar.Batch
	// crowded says that statistics know frequent values.
	crowded bool
}

func (numbers) Version() uint64 { return 1 }

func (n numbers) TableStats(table *catalog.Table) (planner.TableStats, error) {
	columns := []planner.ColumnStats{{Distinct: 1_000_000}, {Distinct: 1_000_000, Nulls: 400_000}, {Distinct: 1_000_000, Nulls: 2_000_000}}
	if n.crowded {
		columns[1].Frequent = frequentNumbers(table.Columns[1].Type, 0, 97, 291)
		columns[2].Frequent = frequentNumbers(table.Columns[2].Type, 97)
	}
	return planner.TableStats{Rows: 4_000_000, Bytes: 100_000_000, Columns: columns}, nil
}

// frequentNumbers says that half of the rows have the first of some numbers, and a quarter
// the second.
func frequentNumbers(dt arrow.DataType, numbers ...int64) (values []planner.FrequentValue) {
	for i, number := range numbers {
		value := any(number)
		if dt == catalog.Text {
			value = fmt.Sprint(number)
		}
		values = append(values, planner.FrequentValue{Value: value, Rows: 2_000_000 / uint64(i+1)})
	}
	return values
}

func newNumbers(t *testing.T, tablets int) numbers {
	t.Helper()
	n := numbers{tables: memoryCatalog{}, rows: map[catalog.TabletID]*columnar.Batch{}}
	var all []*catalog.Table
	for i, content := range relations.Tables() {
		n.tables.define(t, content.Create(""))
		table := n.tables["public."+content.Name]
		table.ID, table.Tablets, table.Partitioning.Buckets = catalog.TableID(i+1), nil, uint32(tablets)
		for at := range uint32(tablets) {
			table.Tablets = append(table.Tablets, catalog.Tablet{
				ID: catalog.TabletID(10*(i+1)) + catalog.TabletID(at), BucketLow: at, BucketHigh: at + 1,
				Replicas: []catalog.Replica{{ID: 1, Node: catalog.NodeID(at + 1)}},
			})
		}
		n.fill(t, table, content)
		all = append(all, table)
	}
	n.CatalogLocator = planner.NewCatalogLocator(all...)
	return n
}

// fill divides a table's rows among its tablets.
func (n numbers) fill(t *testing.T, table *catalog.Table, content relations.Table) {
	t.Helper()
	cols := make([]*columnar.Vector, len(table.Columns))
	for c := range cols {
		dt := table.Columns[c].Type
		b, err := columnar.NewBuilder(dt)
		if err != nil {
			t.Fatal(err)
		}
		for row := range relations.Rows {
			number, ok := content.Value(c, row)
			if !ok {
				b.AppendNull()
				continue
			}
			switch dt {
			case catalog.Text:
				if err := b.AppendBytes(fmt.Append(nil, number)); err != nil {
					t.Fatal(err)
				}
			case catalog.Integer:
				columnar.AppendFixed(b, int32(number))
			default:
				columnar.AppendFixed(b, int64(number))
			}
		}
		cols[c] = b.Finish()
	}
	router, err := catalog.NewRouter(table)
	if err != nil {
		t.Fatal(err)
	}
	places, err := router.Route(cols, relations.Rows, nil)
	if err != nil {
		t.Fatal(err)
	}
	for at := range table.Tablets {
		rows := &columnar.Batch{Cols: cols, Len: relations.Rows, Sel: []int32{}}
		for row, place := range places {
			if int(place) == at {
				rows.Sel = append(rows.Sel, int32(row))
			}
		}
		rows = rows.Clone()
		rows.Cols = append(rows.Cols, identity(t, table.Tablets[at].ID, rows.Len)...)
		n.rows[table.Tablets[at].ID] = rows
	}
}

// identity is the hidden columns of a tablet's rows, from planner.TabletColumn on.
func identity(t *testing.T, tablet catalog.TabletID, rows int) []*columnar.Vector {
	t.Helper()
	var cols []*columnar.Vector
	for _, value := range []func(row int) int64{func(int) int64 { return int64(tablet) }, func(row int) int64 { return int64(row) }} {
		b, err := columnar.NewBuilder(catalog.BigInt)
		if err != nil {
			t.Fatal(err)
		}
		for row := range rows {
			columnar.AppendFixed(b, value(row))
		}
		cols = append(cols, b.Finish())
	}
	return cols
}

// answer runs a query, planned with some options, and returns its rows as texts.
func (n numbers) answer(ctx context.Context, t *testing.T, text string, options planner.Options) ([]string, *planner.Plan, error) {
	node := optimized(t, text, n.tables, n)
	plan, err := planner.Distribute(planner.Description{QueryID: "q", Root: node, Options: options}, n, n)
	if err != nil {
		return nil, nil, err
	}
	r := &running{numbers: n, plan: plan, sent: map[planner.ExchangeID][]*columnar.Batch{}}
	batches, err := r.run(ctx, plan.Root())
	if err != nil {
		return nil, plan, err
	}
	var rows []string
	for _, b := range batches {
		for row := range b.Len {
			var values []string
			for _, v := range b.Cols {
				values = append(values, printed(v, row))
			}
			rows = append(rows, strings.Join(values, ","))
		}
	}
	slices.Sort(rows)
	return rows, plan, nil
}

// printed is a value as text.
func printed(v *columnar.Vector, row int) string {
	if v.IsNull(row) {
		return "NULL"
	}
	if v.Type.ID() == arrow.STRING {
		return string(v.BytesAt(row))
	}
	if v.Const {
		row = 0
	}
	if v.Type.ID() == arrow.INT32 {
		return fmt.Sprint(columnar.Values[int32](v)[row])
	}
	return fmt.Sprint(columnar.Values[int64](v)[row])
}

// running is a plan whose fragments run in this process, each as a whole when the
// first of its consumers asks.
type running struct {
	numbers
	plan *planner.Plan
	sent map[planner.ExchangeID][]*columnar.Batch
}

// run returns the rows of the root, and keeps those of other fragments for their
// consumers.
func (r *running) run(ctx context.Context, f *planner.Fragment) (rows []*columnar.Batch, err error) {
	env := &exec.Env{Tables: r, Exchanges: r, Parallelism: 2, Budget: exec.NewBudget("test", 1<<30, nil)}
	op, err := exec.Build(ctx, f.Operators, env)
	if err != nil {
		return nil, err
	}
	exchanges := r.plan.ExchangesFrom(f.ID)
	if len(exchanges) < 2 {
		rows, err := drained(ctx, op)
		for _, x := range exchanges {
			r.sent[x.ID] = rows
		}
		return rows, err
	}
	var fan interface {
		Outputs() []exec.Operator
		Close() error
	}
	switch exchanges[0].Kind {
	case planner.HashRepartitionExchange:
		fan, err = divided(ctx, op, exchanges, env)
	case planner.SharedExchange:
		fan, err = exec.NewSpool(ctx, op, len(exchanges), env)
	default:
		fan, err = exec.NewTee(ctx, op, len(exchanges), 8, env)
	}
	if err != nil {
		return nil, errors.Join(err, op.Close())
	}
	defer func() { err = errors.Join(err, fan.Close()) }()
	outputs, sent := fan.Outputs(), make([][]*columnar.Batch, len(exchanges))
	group, ctx := errgroup.WithContext(ctx)
	for i, out := range outputs {
		group.Go(func() (err error) {
			sent[i], err = drained(ctx, out)
			return err
		})
	}
	err = group.Wait()
	for i, x := range exchanges {
		if x.Kind == planner.HashRepartitionExchange {
			i = x.Partition
		}
		r.sent[x.ID] = sent[i]
	}
	return nil, err
}

// divided are the rows of a producer, divided among its exchanges.
func divided(ctx context.Context, op exec.Operator, exchanges []*planner.Exchange, env *exec.Env) (*exec.Fanout, error) {
	owners, err := planner.BucketOwners(exchanges)
	if err != nil {
		return nil, err
	}
	x := exchanges[0]
	spread, copied := planner.FrequentKeys(exchanges)
	return exec.NewPartitioner(ctx, op, exec.Partitioning{Keys: x.Keys, Partitions: x.Partitions, Grain: x.Grain, Owners: owners, SpreadNulls: x.SpreadsNulls, Spread: spread, Copied: copied}, 8, env)
}

// drained are copies of all batches of an operator, which it closes.
func drained(ctx context.Context, op exec.Operator) (rows []*columnar.Batch, err error) {
	defer func() { err = errors.Join(err, op.Close()) }()
	for {
		b, err := op.Next(ctx)
		if err != nil || b == nil {
			return rows, err
		}
		rows = append(rows, b.Clone())
	}
}

// OpenScan implements exec.TableReader.
func (r *running) OpenScan(_ context.Context, scan *planner.TabletScan, _ int) ([]exec.Operator, error) {
	all := r.rows[scan.Tablet]
	rows := &columnar.Batch{Len: all.Len}
	var fields []arrow.Field
	for _, c := range scan.Projection {
		column := planner.ProjectedColumn(scan.Table, c)
		if c < 0 { // a hidden one, behind the others
			c += len(all.Cols)
		}
		rows.Cols, fields = append(rows.Cols, all.Cols[c]), append(fields, arrow.Field{Name: column.Name, Type: column.Type, Nullable: column.Nullable})
	}
	return []exec.Operator{&stored{schema: arrow.NewSchema(fields, nil), rows: []*columnar.Batch{rows}}}, nil
}

// OpenExchange implements exec.ExchangeReader.
func (r *running) OpenExchange(ctx context.Context, source *planner.ExchangeSource) (exec.Operator, error) {
	if x := r.plan.Exchanges[source.Exchange]; x.AwaitsKeys {
		return r.awaiting(ctx, x)
	}
	if _, done := r.sent[source.Exchange]; !done {
		x := r.plan.Exchanges[source.Exchange]
		if _, err := r.run(ctx, r.plan.Fragments[x.Producer]); err != nil {
			return nil, err
		}
	}
	fields := source.Schema.Fields()
	for i := range fields {
		fields[i].Type = catalog.PhysicalType(fields[i].Type)
	}
	return &stored{schema: arrow.NewSchema(fields, nil), rows: r.sent[source.Exchange]}, nil
}

// awaited is an exchange whose producer runs when it knows the keys that are looked
// for. Each consumer has one of its own, so that nobody waits for the others.
type awaited struct {
	exec.Operator
	schema *arrow.Schema
	fan    *exec.Fanout // nil where the producer has one consumer
	keys   *exec.KeyUnion
	err    error
}

func (r *running) awaiting(ctx context.Context, x *planner.Exchange) (exec.Operator, error) {
	a := &awaited{schema: x.Schema}
	env := &exec.Env{Tables: r, Exchanges: r, Parallelism: 2, Budget: exec.NewBudget("test", 1<<30, nil),
		Keys: func(context.Context) *exec.KeyUnion { return a.keys }}
	op, err := exec.Build(ctx, r.plan.Fragments[x.Producer].Operators, env)
	if a.Operator = op; err != nil || x.Kind != planner.HashRepartitionExchange {
		return a, err
	}
	if a.fan, err = divided(ctx, op, r.plan.ExchangesFrom(x.Producer), env); err != nil {
		return nil, errors.Join(err, op.Close())
	}
	a.Operator = a.fan.Outputs()[x.Partition]
	for i, other := range a.fan.Outputs() {
		if i != x.Partition {
			err = errors.Join(err, other.Close())
		}
	}
	return a, err
}

func (a *awaited) Announce(_ context.Context, keys []exec.KeySet) {
	a.keys = exec.NewKeyUnion(a.schema, nil)
	a.err = a.keys.Add(keys)
}

func (a *awaited) Next(ctx context.Context) (*columnar.Batch, error) {
	if a.keys == nil || a.err != nil {
		return nil, fmt.Errorf("an exchange is read without its keys: %w", a.err)
	}
	return a.Operator.Next(ctx)
}

func (a *awaited) Close() error {
	if a.fan != nil {
		return a.fan.Close()
	}
	return a.Operator.Close()
}

// stored is an operator over batches that are there.
type stored struct {
	schema *arrow.Schema
	rows   []*columnar.Batch
}

func (s *stored) Schema() *arrow.Schema { return s.schema }
func (s *stored) Close() error          { return nil }

func (s *stored) Next(context.Context) (*columnar.Batch, error) {
	if len(s.rows) == 0 {
		return nil, nil
	}
	next := *s.rows[0]
	s.rows = s.rows[1:]
	return &next, nil
}

// metBefore are queries that join rows by a key which an exchange has divided them by,
// with neighbouring keys together, with rows that lie elsewhere and with groups that
// another exchange has divided.
var metBefore = []string{
	"SELECT x.id, x.v, c.id FROM (SELECT a.id, a.v FROM a LEFT JOIN b ON a.v = b.v) AS x LEFT JOIN c ON x.v = c.k",
	"SELECT x.id, x.v, y.n FROM (SELECT a.id, a.v FROM a LEFT JOIN b ON a.v = b.v) AS x LEFT JOIN (SELECT k, count(DISTINCT id) AS n FROM c GROUP BY k) AS y ON x.v = y.k",
	"SELECT x.v, count(DISTINCT x.id) FROM (SELECT a.id, a.v FROM a LEFT JOIN b ON a.v = b.v) AS x GROUP BY x.v",
}

// following are joins of every kind where rows go to the tablets of a table, also with
// keys of other types, of several columns, without a value and of tablets that take no
// part.
var following = []string{
	"SELECT a.id, c.id, c.v FROM a JOIN c ON a.id = c.k",
	"SELECT c.id, x.v FROM c LEFT JOIN (SELECT id, v FROM a WHERE id IN (97, 194)) AS x ON c.k = x.id",
	"SELECT a.v, b.id FROM b RIGHT JOIN a ON a.id = b.v",
	"SELECT a.id, c.id FROM a FULL JOIN c ON a.id = c.k AND a.k = c.v",
	"SELECT a.id, a.k FROM a WHERE EXISTS (SELECT 1 FROM c WHERE c.k = a.id)",
	"SELECT a.id, a.k FROM a WHERE NOT EXISTS (SELECT 1 FROM c WHERE c.k = a.id)",
	"SELECT a.id, a.k FROM a WHERE a.id IN (SELECT c.id FROM c) OR a.v = 97",
	"SELECT a.id, (SELECT c.v FROM c WHERE c.id = a.id) FROM a",
	"SELECT a.v, d.id::bigint FROM a LEFT JOIN d ON a.id = d.id",
	"SELECT d.v, e.id FROM d LEFT JOIN e ON d.k = e.k",
	"SELECT e.id, d.v FROM e FULL JOIN d ON e.k = d.k AND e.id = d.v",
	"SELECT a.id, c.id, b.id FROM a LEFT JOIN c ON a.id = c.k LEFT JOIN b ON a.id = b.v",
	"SELECT a.id, count(DISTINCT c.id) FROM a LEFT JOIN c ON a.id = c.k GROUP BY a.id",
}

func byTablet(x *planner.Exchange) bool { return x.Buckets > 0 }

// missing are joins that keep rows without a key, of which half of a side are, and what
// needs all rows with equal keys, NULLs among them, in one place above them.
var missing = []string{
	"SELECT a.id, b.id FROM a LEFT JOIN b ON a.v = b.v",
	"SELECT a.id, b.id FROM a FULL JOIN b ON a.v = b.v",
	"SELECT a.id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.v = a.v)",
	"SELECT a.v, c.id FROM c RIGHT JOIN a ON c.v = a.v",
	"SELECT x.v, count(DISTINCT x.id) FROM (SELECT a.id, a.v FROM a LEFT JOIN b ON a.v = b.v) AS x GROUP BY x.v",
	"SELECT DISTINCT a.v, b.v FROM a LEFT JOIN b ON a.v = b.v",
}

// crowded are joins by keys that many rows share, of every kind that may have them spread,
// and what needs all rows with equal keys in one place above them.
var crowded = []string{
	"SELECT a.id, c.id FROM a JOIN c ON a.k = c.k",
	"SELECT a.id, b.id FROM a LEFT JOIN b ON a.v = b.v",
	"SELECT a.id, d.id FROM d RIGHT JOIN a ON d.v = a.v",
	"SELECT a.id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.v = a.k)",
	"SELECT a.id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.v = a.v AND b.id <> a.id)",
	"SELECT d.id, e.id FROM d JOIN e ON d.k = e.k",
	"SELECT x.k, count(DISTINCT x.id) FROM (SELECT a.id, a.k FROM a JOIN c ON a.k = c.k) AS x GROUP BY x.k",
	"SELECT x.id, b.id FROM (SELECT a.id, a.k FROM a JOIN c ON a.k = c.k) AS x JOIN b ON b.v = x.k",
}

func spreadsNulls(x *planner.Exchange) bool { return x.SpreadsNulls }

// awaitingKeys are queries that join a few rows with many, which are dropped before they
// are grouped and sent.
var awaitingKeys = []string{
	"SELECT x.id, y.n FROM (SELECT id, k FROM a WHERE v = 97) AS x JOIN (SELECT k, count(*) AS n FROM a GROUP BY k) AS y ON x.k = y.k",
	"SELECT x.id, y.n FROM (SELECT id, k FROM a WHERE v = 97) AS x LEFT JOIN (SELECT k, count(*) AS n FROM c GROUP BY k) AS y ON x.k = y.k",
	"SELECT id, k FROM a WHERE k IN (SELECT k FROM c WHERE id = 97)",
}

// TestSpreadPlansAnswerAsWholeOnes runs queries over tablets whose rows meet by way of
// exchanges, which later joins, groups and set operations make use of, and over the
// same rows in one tablet each.
func TestSpreadPlansAnswerAsWholeOnes(t *testing.T) {
	whole, apart := newNumbers(t, 1), newNumbers(t, 3)
	compare := func(text string, options planner.Options) (*planner.Plan, error) {
		cut := apart
		cut.crowded = options.FrequentRows > 0
		want, _, err := whole.answer(t.Context(), t, text, planner.Options{BroadcastThreshold: 1 << 40, GatheredRows: 1 << 40})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", text, err)
		}
		got, plan, err := cut.answer(t.Context(), t, text, options)
		if err != nil || !slices.Equal(got, want) {
			return nil, fmt.Errorf("%s:\n%d rows instead of %d, error %v, by\n%s", text, len(got), len(want), err, planner.Explain(plan))
		}
		return plan, nil
	}
	for _, text := range awaitingKeys {
		plan, err := compare(text, planner.Options{AwaitingRows: 1})
		if err != nil {
			t.Error(err)
		} else if !slices.ContainsFunc(plan.Exchanges, func(x *planner.Exchange) bool { return x.AwaitsKeys }) {
			t.Errorf("%s awaits no keys:\n%s", text, planner.Explain(plan))
		}
	}
	for _, text := range metBefore {
		plan, err := compare(text, planner.Options{})
		if err != nil {
			t.Error(err)
		} else if !slices.ContainsFunc(plan.Exchanges, func(x *planner.Exchange) bool { return x.Grain > 0 }) {
			t.Errorf("%s keeps no neighbouring keys together:\n%s", text, planner.Explain(plan))
		}
	}
	for _, text := range following {
		plan, err := compare(text, planner.Options{})
		if err != nil {
			t.Error(err)
		} else if !slices.ContainsFunc(plan.Exchanges, byTablet) {
			t.Errorf("no rows of %s follow tablets:\n%s", text, planner.Explain(plan))
		}
	}
	for _, text := range missing {
		plan, err := compare(text, planner.Options{})
		if err != nil {
			t.Error(err)
		} else if !slices.ContainsFunc(plan.Exchanges, spreadsNulls) {
			t.Errorf("%s sends all rows without a key to one place:\n%s", text, planner.Explain(plan))
		}
	}
	for _, text := range crowded {
		plan, err := compare(text, planner.Options{FrequentRows: 1})
		if err != nil {
			t.Error(err)
		} else if !slices.ContainsFunc(plan.Exchanges, func(x *planner.Exchange) bool { return len(x.Copied) > 0 }) {
			t.Errorf("%s spreads no frequent keys:\n%s", text, planner.Explain(plan))
		}
	}
	rapid.Check(t, func(r *rapid.T) {
		text := relations.Draw(r, rapid.IntRange(1, 3).Draw(r, "depth"))
		if _, err := compare(text, planner.Options{
			BroadcastThreshold: rapid.SampledFrom([]uint64{0, 0, 50_000_000}).Draw(r, "threshold"),
			GatheredRows:       rapid.SampledFrom([]uint64{0, 1 << 40}).Draw(r, "gathered"),
			AwaitingRows:       1,
			FrequentRows:       rapid.SampledFrom([]uint64{0, 1}).Draw(r, "frequent"),
		}); err != nil {
			r.Fatal(err)
		}
	})
}

// DescribeExchange lets the fragments shuffle their inputs, as those of a worker do.
func (r *running) DescribeExchange(source *planner.ExchangeSource) *planner.Exchange {
	return r.plan.Exchanges[source.Exchange]
}
