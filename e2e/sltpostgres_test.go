package e2e

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// flightDefaults are the startup parameters by which a PostgreSQL session has the defaults of a Flight session.
const flightDefaults = "numeric_rules=skein&default_transaction_isolation=repeatable%20read&skein.transaction_rules=skein&search_path=public&skein.copy_header=on"

// flightOnly marks a record whose outcome differs between the protocols, by design.
const flightOnly = "-- only Flight"

// TestSLTOverPostgres runs the suites through PostgreSQL's protocol, as simple and as extended queries.
func TestSLTOverPostgres(t *testing.T) {
	t.Parallel()
	suites := allSuites
	if testtier.Reduced(t) {
		suites = regexp.MustCompile(`^(casts|columns|transaction_settings)\.`)
	}
	start := func(t *testing.T) *harness.DevServer {
		return harness.StartDev(t, ":memory:", "--postgres", "127.0.0.1:0")
	}
	for name, extended := range map[string]bool{"simple": false, "extended": true} {
		t.Run(name, func(t *testing.T) {
			shared := start(t)
			forEachSuite(t, suites, func(t *testing.T, text string, records []slt.Record) {
				server := shared
				if strings.Contains(text, ownServer) {
					server = start(t)
				} else {
					t.Cleanup(func() { dropEverything(t, harness.Dial(t, shared.Flight)) })
				}
				conn, err := pgconn.Connect(harness.Context(t), "postgresql://skein@"+server.Postgres+"/skein?sslmode=disable&"+flightDefaults)
				harness.NoError(t, err)
				defer conn.Close(context.Background())
				db := postgresDatabase{conn, extended}
				checkRecordsIn(t, db, records, db.check)
			})
		})
	}
}

// postgresDatabase runs statements over PostgreSQL's protocol. A script is always a simple query.
type postgresDatabase struct {
	conn     *pgconn.PgConn
	extended bool
}

var clusterRules = regexp.MustCompile(`^CALL skein.set_setting\('numeric_rules', ('\w+')\)$`)

func (d postgresDatabase) check(ctx context.Context, r slt.Record) error {
	if strings.Contains(r.SQL, flightOnly) {
		return nil
	}
	if m := clusterRules.FindStringSubmatch(r.SQL); m != nil && r.Kind == slt.OK { // The cluster's setting is Flight's default only.
		r.SQL += "; SET numeric_rules = " + m[1]
	}
	got, err := d.Run(ctx, r.SQL)
	if err == nil && len(got.Rows) > 0 {
		for i, cell := range got.Rows[0] {
			for _, row := range r.Want {
				if cell == anyStruct && i < len(row) {
					row[i] = anyStruct
				}
			}
		}
	}
	return r.Check(ctx, answer{got, err})
}

// anyStruct replaces the values of a column of structs. The suites have them as JSON, and the text of a record has no names.
const anyStruct = "(struct)"

// answer is a database that gives one answer.
type answer struct {
	result *slt.Result
	err    error
}

func (a answer) Run(context.Context, string) (*slt.Result, error) { return a.result, a.err }

func (d postgresDatabase) Run(ctx context.Context, sql string) (result *slt.Result, err error) {
	if d.extended && !isScript(sql) {
		result, err = readResult(d.conn.ExecParams(ctx, sql, nil, nil, nil, nil))
	} else {
		result = &slt.Result{}
		all := d.conn.Exec(ctx, sql)
		for all.NextResult() {
			result, _ = readResult(all.ResultReader()) // Close returns the error.
		}
		err = all.Close()
	}
	if refusal := (*pgconn.PgError)(nil); errors.As(err, &refusal) {
		return nil, &slt.Refusal{Code: refusal.Code, Err: err}
	}
	return result, err
}

func isScript(sql string) bool {
	_, rest, _ := client.NextStatement(sql)
	next, _, ended := client.NextStatement(rest + "\n;")
	return ended && next != ""
}

func readResult(r *pgconn.ResultReader) (*slt.Result, error) {
	result := &slt.Result{}
	for _, f := range r.FieldDescriptions() {
		switch f.DataTypeOID {
		case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.OIDOID:
			result.Columns += "I"
		case pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID:
			result.Columns += "R"
		default:
			result.Columns += "T"
		}
	}
	for r.NextRow() {
		var cells []string
		for i, value := range r.Values() {
			cells = append(cells, suiteText(r.FieldDescriptions()[i].DataTypeOID, value))
		}
		result.Rows = append(result.Rows, cells)
	}
	tag, err := r.Close()
	result.Changed = tag.RowsAffected()
	return result, err
}

var longBooleans = strings.NewReplacer("t", "true", "f", "false")

// suiteText spells a value as the suites do, where that differs from PostgreSQL's text format.
func suiteText(oid uint32, value []byte) string {
	switch text := string(value); {
	case oid == pgtype.RecordOID, oid == pgtype.RecordArrayOID:
		return anyStruct
	case value == nil:
		return "NULL"
	case text == "":
		return "(empty)"
	case oid == pgtype.BoolOID, oid == pgtype.BoolArrayOID:
		return longBooleans.Replace(text)
	case oid == pgtype.IntervalOID, oid == pgtype.IntervalArrayOID:
		return strings.ReplaceAll(text, "+", "")
	default:
		return text
	}
}
