package pgdiff

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/bench/internal/skeinproc"
)

// Options configures a run.
type Options struct {
	Seed        uint64
	Expressions int            // distinct expressions to compare
	Only        *regexp.Regexp // selects forms by name
	Examples    int            // differences to print per form
}

// maxAbsent is how often a form that PostgreSQL lacks runs, to look for internal errors.
const maxAbsent = 60

// Run compares expressions and prints a report. It fails if a difference is unexplained.
func Run(ctx context.Context, skein *skeinproc.Client, pg *pgconn.PgConn, o Options, out io.Writer) error {
	for _, statement := range []string{"SET numeric_rules = 'postgresql'", "CREATE TABLE one (yes boolean)", "INSERT INTO one VALUES (true)"} {
		if err := skein.Exec(ctx, statement); err != nil {
			return err
		}
	}
	if err := pg.Exec(ctx, "SET timezone = 'UTC'; SET statement_timeout = '5s'; CREATE TEMP TABLE one AS SELECT true AS yes").Close(); err != nil {
		return err
	}
	forms, err := allForms(ctx, skein, o.Only, out)
	if err != nil {
		return err
	}
	var version int
	if _, err := fmt.Sscanf(pg.ParameterStatus("server_version"), "%d", &version); err != nil {
		return fmt.Errorf("reading the version of PostgreSQL: %w", err)
	}
	random := rand.New(rand.NewPCG(o.Seed, 0))
	seen, absent, explained, differences := map[string]bool{}, map[string]int{}, map[string]int{}, map[string][]string{}
	compared := 0
	// The run ends early once many rounds have found no new expression.
	for idle := 0; compared < o.Expressions && idle < 50; idle++ {
		for _, f := range forms {
			expr := f.generate(random)
			if seen[expr] || absent[f.name] >= maxAbsent {
				continue
			}
			seen[expr], idle = true, 0
			got, skeinErr := askSkein(ctx, skein, expr)
			want, pgErr := ask(ctx, pg, "SELECT v::text, pg_typeof(v) FROM (SELECT "+expr+" AS v FROM one) s")
			if err := errors.Join(skeinErr, pgErr); err != nil {
				return fmt.Errorf("%s: %w", expr, err)
			}
			if slices.Contains(list("42883¦42846¦42725"), want.code) && !got.internal() { // no such function or cast
				absent[f.name]++
				continue
			}
			absent[f.name] = 0
			if compared++; agree(got, want) {
				continue
			}
			if why := explain(f.name, expr, got, want, version); why != "" {
				explained[why]++
			} else {
				differences[f.name] = append(differences[f.name], fmt.Sprintf("  %s\n    Skein %.200s\n    PG    %.200s", expr, got, want))
			}
		}
	}
	unexplained := 0
	for _, name := range slices.Sorted(maps.Keys(differences)) {
		found := differences[name]
		unexplained += len(found)
		fmt.Fprintf(out, "%s: %d\n%s\n", name, len(found), strings.Join(found[:min(len(found), o.Examples)], "\n"))
	}
	for _, why := range slices.Sorted(maps.Keys(explained)) {
		fmt.Fprintf(out, "%6d explained: %s\n", explained[why], why)
	}
	fmt.Fprintf(out, "%d expressions of %d forms compared with PostgreSQL %s; it lacks the function or cast of %d more\n",
		compared, len(forms), pg.ParameterStatus("server_version"), len(seen)-compared)
	if unexplained > 0 {
		return fmt.Errorf("%d unexplained differences", unexplained)
	}
	return nil
}

func allForms(ctx context.Context, skein *skeinproc.Client, only *regexp.Regexp, out io.Writer) ([]form, error) {
	rows, _, err := skein.Query(ctx, "SELECT signatures FROM skein.functions ORDER BY function_name")
	if err != nil {
		return nil, err
	}
	forms := slices.Concat(castForms(), aggregateForms())
	for _, row := range rows {
		for signature := range strings.SplitSeq(row[0].(string), "; ") {
			if at := strings.LastIndex(signature, " -> "); at >= 0 {
				signature = signature[:at]
			}
			if f, ok := functionForm(signature); ok && !skipped.MatchString(signature) {
				forms = append(forms, f)
			} else if only.MatchString(signature) {
				fmt.Fprintln(out, "not covered:", signature)
			}
		}
	}
	forms = slices.DeleteFunc(forms, func(f form) bool { return !only.MatchString(f.name) })
	if len(forms) == 0 {
		return nil, fmt.Errorf("no form matches %s", only)
	}
	return forms, nil
}

var skeinError = regexp.MustCompile(`(?s)desc = (.*) \(SQLSTATE (\w{5})`)

func askSkein(ctx context.Context, c *skeinproc.Client, expr string) (o outcome, err error) {
	rows, _, err := c.Query(ctx, "SELECT v::text FROM (SELECT "+expr+" AS v FROM one) s")
	if err != nil {
		if m := skeinError.FindStringSubmatch(err.Error()); m != nil {
			return outcome{code: m[2], message: m[1]}, nil
		}
		return o, err
	}
	for _, row := range rows {
		text, ok := row[0].(string)
		if !ok {
			text = null
		}
		o.values = append(o.values, text)
	}
	return o, nil
}

// ask returns the first column of a query. A second one names its type.
func ask(ctx context.Context, c *pgconn.PgConn, query string) (o outcome, err error) {
	results, err := c.Exec(ctx, query).ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return outcome{code: refusal.Code, message: refusal.Message}, nil
	} else if err != nil {
		return o, err
	}
	for _, row := range results[0].Rows {
		text := string(row[0])
		if row[0] == nil {
			text = null
		}
		if o.values = append(o.values, text); len(row) > 1 {
			o.typ = string(row[1])
		}
	}
	return o, nil
}
