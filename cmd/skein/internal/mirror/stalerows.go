package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
)

// partitionKeyQuery takes the OIDs of partitioned tables. Their keys are columns, because they have a primary key.
const partitionKeyQuery = `
SELECT json_build_object('OID', partrelid::int8, 'Columns', (SELECT json_agg(json_build_object('Name', attname,
		'Collation', nullif(collation_id, 0)::regcollation::text, 'Standard', opcdefault AND class < 16384,
		'Operators', (SELECT json_object_agg((ARRAY['<', '<=', '=', '>=', '>'])[amopstrategy], format('OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname))
			FROM pg_amop JOIN pg_operator o ON o.oid = amopopr
			WHERE amopfamily = opcfamily AND amoplefttype = opcintype AND amoprighttype = opcintype AND partstrat <> 'h')) ORDER BY n)
	FROM unnest(partattrs::int2[], partclass::oid[], partcollation::oid[]) WITH ORDINALITY k (number, class, collation_id, n)
	JOIN pg_attribute ON attrelid = partrelid AND attnum = number JOIN pg_opclass c ON c.oid = class))
FROM pg_partitioned_table WHERE partrelid = ANY ($2) AND $1::text IS NOT NULL`

// partitionKey is the result of partitionKeyQuery.
type partitionKey struct {
	OID     uint32
	Columns []keyColumn
}

type keyColumn struct {
	Name, Collation string
	Standard        bool              // it has the default operator class of a built-in type
	Operators       map[string]string // of that class, by the usual names

	stored *column // in the definition of Skein's rows
}

// sameOrder lists the types that Skein compares exactly as PostgreSQL does.
var sameOrder = []uint32{pgtype.BoolOID, pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID, pgtype.UUIDOID}

func (k keyColumn) comparableInSkein() bool {
	return k.Standard && k.stored.Arrays == 0 && k.stored.Target.Name != "text" && slices.Contains(sameOrder, k.stored.Base)
}

// deletion removes the rows of stale partitions from a table t.
type deletion struct {
	where string
	// keys is a staging table that the condition reads, if it has a name. The condition then holds for a known number of rows.
	keys client.Table
	rows int64
}

// staleRows finds the rows of some partitions in a Skein table that has an old definition. Skein evaluates the
// partition bounds where it can. For other bounds, such as a hash or a range of text, PostgreSQL evaluates each
// distinct key.
type staleRows struct {
	*session
	old  *table
	keys map[uint32][]keyColumn // by the OIDs of the partitioned parts
	// asked has the columns that the conditions for PostgreSQL read from givenRows.
	asked []column
}

// findStaleRows returns the deletions for some partitions. Their ancestors must be unchanged in now, the definition
// that catalog sees.
func (s *session) findStaleRows(ctx context.Context, catalog *source, old, now *table, stale []part) (deletions []deletion, _ error) {
	r := &staleRows{session: s, old: old, keys: map[uint32][]keyColumn{}}
	if err := r.readKeys(ctx, catalog, now); err != nil {
		return nil, err
	}
	var candidates, conditions []string
	for _, p := range stale {
		inSkein, inSource, exact := []string{"true"}, []string{"true"}, true
		path := old.path(p.OID)
		for _, step := range path {
			if slices.ContainsFunc(r.keys[step.Parent], func(k keyColumn) bool { return !k.comparableInSkein() }) || strings.HasPrefix(step.Bound, "FOR VALUES WITH") {
				exact = false
				continue
			}
			condition, err := r.condition(step, r.compareInSkein(step.Parent))
			if err != nil {
				return nil, err
			}
			inSkein = append(inSkein, condition)
		}
		if exact {
			deletions = append(deletions, deletion{where: strings.Join(inSkein, " AND ")})
			continue
		}
		for _, step := range path {
			condition, err := r.condition(step, r.compareInSource(step.Parent))
			if err != nil {
				return nil, err
			}
			inSource = append(inSource, condition)
		}
		candidates, conditions = append(candidates, strings.Join(inSkein, " AND ")), append(conditions, strings.Join(inSource, " AND "))
	}
	if len(conditions) == 0 {
		return deletions, nil
	}
	if now.Untrusted && slices.ContainsFunc(r.asked, func(c column) bool { return c.Type != c.Base }) {
		return nil, needsCopy("its partition key would make the mirror run its owner's functions as a superuser")
	}
	itself := func(condition string) string { return condition }
	last, err := r.askSource(ctx, anyOf(candidates, itself), anyOf(conditions, itself))
	return append(deletions, last), err
}

func (r *staleRows) readKeys(ctx context.Context, catalog *source, now *table) error {
	var parents []uint32
	for _, p := range now.Parts {
		if p.Kind == "p" {
			parents = append(parents, p.OID)
		}
	}
	keys, err := catalogObjects[partitionKey](ctx, catalog, nil, partitionKeyQuery, parents)
	for _, key := range keys {
		for i, k := range key.Columns {
			if at := now.column(k.Name); at >= 0 {
				key.Columns[i].stored = r.old.numbered(now.Columns[at].Number)
			}
			if key.Columns[i].stored == nil {
				return needsCopy("Skein lacks the column %s of its partition key", sqllex.QuoteName(k.Name))
			}
		}
		r.keys[key.OID] = key.Columns
	}
	return err
}

// condition returns the SQL that holds for those rows of a partition's parent that belong to the partition.
func (r *staleRows) condition(p part, compare comparer) (string, error) {
	key := r.keys[p.Parent]
	b, ok := parseBound(p.Bound)
	switch {
	case !ok || garbled(p.Bound) || len(key) == 0 || b.from != nil && len(b.from) != len(key):
		return "", needsCopy("the bounds of %s are not known", p.Name)
	case b.modulus > 0:
		return fmt.Sprintf("satisfies_hash_partition(%d, %d, %d, %s)", p.Parent, b.modulus, b.remainder, join(key, ", ", func(_ int, k keyColumn) string { return r.given(k) })), nil
	case !b.isDefault:
		return b.condition(compare), nil
	}
	var err error
	siblings := slices.DeleteFunc(slices.Clone(r.old.Parts), func(other part) bool { return other.Parent != p.Parent || other.Bound == p.Bound })
	others := anyOf(siblings, func(sibling part) string {
		condition, failed := r.condition(sibling, compare)
		err = cmp.Or(err, failed)
		return condition
	})
	return "NOT (" + others + ")", err
}

func (r *staleRows) compareInSkein(parent uint32) comparer {
	return func(index int, operator, value string) string {
		c := r.keys[parent][index].stored
		return fmt.Sprintf("t.%s %s %s::%s", sqllex.QuoteName(c.Name), operator, sqllex.QuoteString(value), c.Target.Name)
	}
}

func (r *staleRows) compareInSource(parent uint32) comparer {
	return func(index int, operator, value string) string {
		k := r.keys[parent][index]
		var cast, collation string
		if c := k.stored; c.Labels != nil && c.Arrays == 0 { // A domain over an enum has no operators.
			cast = "::" + sqllex.QuoteName(c.BaseSchema, c.BaseName)
		}
		if k.Collation != "" {
			collation = " COLLATE " + k.Collation
		}
		return fmt.Sprintf("((%s%s%s) %s (%s::%s%[2]s))", r.given(k), cast, collation, k.Operators[operator], sqllex.QuoteString(value), k.stored.TypeName)
	}
}

// given returns a key's value in givenRows.
func (r *staleRows) given(k keyColumn) string {
	at := slices.IndexFunc(r.asked, func(c column) bool { return c.Number == k.stored.Number })
	if at < 0 {
		at, r.asked = len(r.asked), append(r.asked, *k.stored)
	}
	return fmt.Sprintf("(s.v ->> %d)::%s", at, k.stored.TypeName)
}

// askSource stages the keys for which a condition holds in PostgreSQL, among those of the candidate rows in Skein.
func (r *staleRows) askSource(ctx context.Context, candidates, condition string) (deletion, error) {
	if len(r.asked) == 0 { // Only default partitions without siblings give a condition that reads no column.
		return deletion{where: candidates}, nil
	}
	name := client.Table{Schema: r.target.tableOf(r.old).Schema, Name: r.target.stagingPrefixOf(r.old.OID) + "k" + newID()[:6]}
	same := join(r.asked, " AND ", func(_ int, c column) string { return fmt.Sprintf("k.%s = t.%[1]s", sqllex.QuoteName(c.Name)) })
	d := deletion{where: fmt.Sprintf("%s AND EXISTS (SELECT FROM %s k WHERE %s)", candidates, quoted(name), same), keys: name}
	if err := r.target.create(ctx, name, r.asked, nil); err != nil {
		return d, err
	}
	if err := r.target.exec(ctx, "ALTER TABLE %s ENABLE ROW LEVEL SECURITY", quoted(name)); err != nil {
		return d, err
	}
	reader, err := openTarget(ctx, r.target.options, r.target.marker)
	if err != nil {
		return d, err
	}
	defer reader.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var pending []row // keys with their counts
	var size int
	var failed error
	flush := func() {
		if failed == nil {
			failed = r.stageMatches(ctx, &d, condition, pending)
		}
		if pending, size = pending[:0], 0; failed != nil {
			cancel()
		}
	}
	texts := join(r.asked, ", ", func(_ int, c column) string { return "t." + sqllex.QuoteName(c.Name) + "::text" })
	err = reader.eachRow(ctx, fmt.Sprintf("SELECT %s, count(*) FROM %s t WHERE %s GROUP BY %[1]s", texts, r.target.nameOf(r.old), candidates), nil, func(key row) {
		for _, c := range key {
			size += len(c.text) + cellBytes
		}
		if pending = append(pending, key); size >= batchBytes {
			flush()
		}
	})
	if err == nil {
		flush()
	}
	return d, cmp.Or(failed, err)
}

// stageMatches adds the keys that satisfy a condition to a deletion. The last cell of each key is its row count.
func (r *staleRows) stageMatches(ctx context.Context, d *deletion, condition string, keys []row) error {
	var matches []row
	err := inChunks(keys, func(some []row) error {
		lists := make([][]string, len(some))
		for i, key := range some {
			for _, c := range key[:len(r.asked)] {
				lists[i] = append(lists[i], c.text)
			}
		}
		encoded, _ := json.Marshal(lists) // strings cannot fail
		found, err := r.source.Lookup(ctx, pgsource.Statement{SQL: "SELECT s.n FROM " + givenRows + " WHERE " + condition, Parameters: [][]byte{encoded}})
		for _, values := range found {
			key := some[borrowedCell(values[0]).integer()-1]
			matches, d.rows = append(matches, key[:len(r.asked)]), d.rows+key[len(r.asked)].integer()
		}
		return err
	})
	if err != nil || len(matches) == 0 {
		return err
	}
	return r.target.ingest(ctx, d.keys, readerOf(&table{Schema: r.old.Schema, Name: r.old.Name, Columns: r.asked}, matches))
}

// run deletes the rows in the open transaction.
func (d deletion) run(ctx context.Context, from *target, t *table) error {
	n, err := from.Exec(ctx, fmt.Sprintf("DELETE FROM %s t WHERE %s", from.nameOf(t), d.where))
	switch {
	case err != nil:
		return fmt.Errorf("deleting the rows of a partition of %s: %w", t, err)
	case d.keys.Name == "":
		return nil
	case n != d.rows:
		return diverged(t, fmt.Sprintf("the keys of %d rows have matched %d", d.rows, n))
	}
	return from.exec(ctx, "DROP TABLE %s", quoted(d.keys))
}
