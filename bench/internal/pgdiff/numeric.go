package pgdiff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// RunNumeric compares nested numeric expressions through PostgreSQL's protocol, and prints a report. Each must give the
// same text or the same SQLSTATE. No rule explains a difference.
func RunNumeric(ctx context.Context, skein, pg *pgconn.PgConn, o Options, out io.Writer) error {
	version := pg.ParameterStatus("server_version")
	if !strings.HasPrefix(version, "17.") {
		return fmt.Errorf("the digits of numerics are those of PostgreSQL 17, not %s: name its programs with --pg-bin", version)
	}
	var forms []int
	for i, q := range queries {
		if o.Only.MatchString(q.name) {
			forms = append(forms, slices.Repeat([]int{i}, q.weight)...)
		}
	}
	if len(forms) == 0 {
		return fmt.Errorf("no form matches %s", o.Only)
	}
	random, both := rand.New(rand.NewPCG(o.Seed, 0)), engines{skein, pg}
	if err := both.load(ctx, numericInsert(random)); err != nil {
		return err
	}
	seen, differences := map[string]bool{}, map[string]int{}
	var values, refused, different int
	for len(seen) < o.Expressions {
		form := queries[forms[random.IntN(len(forms))]]
		query := expand(random, form.text, 1+random.IntN(3))
		if seen[query.text] {
			continue
		}
		seen[query.text] = true
		want, difference, err := both.compare(ctx, query.text)
		if err != nil {
			return fmt.Errorf("%s: %w", query.text, err)
		}
		if values += len(want.values); want.code != "" {
			refused++
		}
		if difference == "" {
			continue
		}
		different++
		if differences[form.name]++; differences[form.name] <= o.Examples {
			fmt.Fprintf(out, "%s: %s\n", form.name, cmp.Or(both.innermost(ctx, query, ""), difference))
		}
	}
	fmt.Fprintf(out, "%d numeric expressions compared with PostgreSQL %s: %d values, %d errors, %d differences\n",
		len(seen), version, values, refused, different)
	if different > 0 {
		return fmt.Errorf("differences by form: %v", differences)
	}
	return nil
}

// engines are the two sessions of a comparison.
type engines struct{ skein, pg *pgconn.PgConn }

func (e engines) load(ctx context.Context, insert string) error {
	const zone = "SET timezone = 'UTC'; "
	return errors.Join(
		e.pg.Exec(ctx, zone+numericTable+"; "+insert).Close(),
		e.skein.Exec(ctx, zone+numericTable+" PARTITION BY HASH (id) WITH (tablets = 3)").Close(), e.skein.Exec(ctx, insert).Close())
}

// compare returns PostgreSQL's outcome, and describes the first row in which Skein's differs.
func (e engines) compare(ctx context.Context, query string) (want outcome, difference string, err error) {
	got, skeinErr := ask(ctx, e.skein, query)
	want, err = ask(ctx, e.pg, query)
	wellFormed := !strings.HasPrefix(want.code, "42") // or else the grammar has a mistake
	if err = errors.Join(skeinErr, err); err != nil || wellFormed && got.code == want.code && slices.Equal(got.values, want.values) {
		return want, "", err
	}
	rest, row := want, 1
	for len(got.values) > 0 && len(rest.values) > 0 && got.values[0] == rest.values[0] {
		got.values, rest.values, row = got.values[1:], rest.values[1:], row+1
	}
	return want, fmt.Sprintf("%s -- from row %d\n    Skein %.200s\n    PG    %.200s", query, row, got, rest), nil
}

// innermost describes the difference of a smallest part of p that differs when it is selected alone, if there is one.
func (e engines) innermost(ctx context.Context, p phrase, rows string) string {
	if at := slices.IndexFunc(p.parts, func(part phrase) bool { return part.symbol == "row" || part.symbol == "rows" }); at >= 0 {
		rows = p.parts[at].text
	}
	for _, part := range p.parts {
		if difference := e.innermost(ctx, part, rows); difference != "" {
			return difference
		}
	}
	if leaves[p.symbol] == nil {
		return ""
	}
	_, difference, _ := e.compare(ctx, "SELECT "+p.text+" FROM "+rows+" ORDER BY id") // The next query reports a lost connection.
	return difference
}
