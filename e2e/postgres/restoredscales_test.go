package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestRestoreWarnsOfGeneratedDigits(t *testing.T) {
	s := start(t)
	request := transcriber(t, s.url())
	warns := func(expression string) bool {
		told := request("CREATE OR REPLACE TABLE public.lines (total numeric, price numeric(12,2), qty int, g text GENERATED ALWAYS AS (" + expression + ") STORED)")
		if !strings.Contains(told, "CREATE") {
			t.Fatalf("%s: %s", expression, told)
		}
		return strings.Contains(told, "warning 01000")
	}
	const quotient = "(total / qty)::text"
	if warns(quotient) {
		t.Error("an ordinary session gets the warning")
	}
	if script := s.dump(t); !strings.Contains(script, "scales=own") {
		t.Errorf("the dump does not name the scales:\n%s", script)
	}
	request(dumpPreamble + "; SET client_min_messages = warning")
	for expression, want := range map[string]bool{
		quotient:                              true,
		"(price / qty)::text":                 true,
		"(price * qty)::text":                 false,
		"(qty / 2)::text":                     false,
		"/* skein: scales=own */ " + quotient: false,
		"((total / (qty)::numeric))::text":    false, // as PostgreSQL prints it
	} {
		if warns(expression) != want {
			t.Errorf("%s: want a warning: %v", expression, want)
		}
	}
	if request("SET skein.definition_scales = fixed"); warns(quotient) {
		t.Error("fixed scales get the warning")
	}
}

func TestFailedCheckOfARestoreNamesTheSetting(t *testing.T) {
	conn := start(t).connect(t)
	const table = `CREATE OR REPLACE TABLE public.lines (total numeric, qty integer, shown text,
		label text GENERATED ALWAYS AS ((total / qty)::text) STORED, CHECK (shown = label))`
	const insert = "INSERT INTO public.lines VALUES (20, 3, '6.6666666666666666667')"
	for _, restores := range []bool{false, true} {
		if restores {
			mustExec(t, conn, dumpPreamble)
		}
		mustExec(t, conn, table)
		_, err := query(t, conn, insert)
		expectCode(t, err, "23514")
		if failure, ok := errors.AsType[*pgconn.PgError](err); ok && strings.Contains(failure.Hint, "skein.definition_scales") != restores {
			t.Errorf("in a restore: %v; the hint is %q", restores, failure.Hint)
		}
	}
	mustExec(t, conn, "SET skein.definition_scales = fixed", table, insert)
}
