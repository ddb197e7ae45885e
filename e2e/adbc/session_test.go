package adbc

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"skein/e2e/adbc/internal/driver"
	"skein/internal/cli/client"

	"skein/e2e/internal/harness"
)

func TestADBCSessions(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]map[string]string{
		"defaults":  nil,
		"cookies":   {driver.OptionCookieMiddleware: adbc.OptionValueEnabled},
		"user name": {adbc.OptionKeyUsername: "ann", adbc.OptionKeyPassword: "unchecked"},
		"cookies and a proxy's authorization": {
			driver.OptionCookieMiddleware: adbc.OptionValueEnabled, driver.OptionAuthorizationHeader: "Bearer of-a-proxy",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := harness.StartDev(t, ":memory:")
			testADBCSession(t, openADBC(t, server.Flight, options))
			other := openADBC(t, server.Flight, options)
			if got := readADBC(t, statement(t, other, "SELECT current_schema")); !cmp.Equal(got, []string{"public"}) {
				t.Errorf("another connection is in the schema %q", got)
			}
		})
	}
}

// An authorization header that is not Skein's stays, so it cannot carry a session.
func TestADBCWithForeignAuthorization(t *testing.T) {
	t.Parallel()
	conn := openADBC(t, harness.StartDev(t, ":memory:").Flight, map[string]string{driver.OptionAuthorizationHeader: "Bearer of-a-proxy"})
	for what, err := range map[string]error{
		"SET":               execADBC(t, conn, "SET application_name = 'x'"),
		"a temporary table": execADBC(t, conn, "CREATE TEMP TABLE x (a INT)"),
		"the schema":        conn.(adbc.GetSetOptions).SetOption(adbc.OptionKeyCurrentDbSchema, "public"),
	} {
		if err == nil || !strings.Contains(err.Error(), "08003") || !strings.Contains(err.Error(), "with_cookie_middleware") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if got := readADBC(t, statement(t, conn, "SHOW TimeZone")); !cmp.Equal(got, []string{"UTC"}) {
		t.Errorf("SHOW without a session: %q", got)
	}
}

func TestADBCWithTLSAndLogins(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	s := harness.StartSecuredDev(t, files)
	pem, err := os.ReadFile(files.CA)
	if err != nil {
		t.Fatal(err)
	}
	conn := openADBC(t, s.Flight, map[string]string{
		adbc.OptionKeyURI: "grpc+tls://" + s.Flight, adbc.OptionKeyUsername: "ann", adbc.OptionKeyPassword: "ann's: secret",
		driver.OptionSSLRootCerts: string(pem),
	})
	testADBCSession(t, conn)

	// Connections that share a login token do not share a session.
	trust, err := client.Access{CA: files.CA}.TLS()
	harness.NoError(t, err)
	c, err := flight.NewClientWithMiddleware(s.Flight, nil, nil, grpc.WithTransportCredentials(credentials.NewTLS(trust)))
	harness.NoError(t, err)
	defer func() { _ = c.Close() }()
	known, err := c.AuthenticateBasicToken(harness.Context(t), "ann", "ann's: secret")
	harness.NoError(t, err)
	sent, _ := metadata.FromOutgoingContext(known)
	shared := map[string]string{
		adbc.OptionKeyURI: "grpc+tls://" + s.Flight, driver.OptionSSLRootCerts: string(pem),
		driver.OptionAuthorizationHeader: sent.Get("authorization")[0],
	}
	for range 2 {
		if err := execADBC(t, openADBC(t, s.Flight, shared), "CREATE TEMP TABLE mine (a INT)"); err != nil {
			t.Error(err)
		}
	}
}

func testADBCSession(t *testing.T, conn adbc.Connection) {
	if err := errors.Join(execADBC(t, conn, "SET application_name = 'x'"), execADBC(t, conn, "CREATE SCHEMA s"),
		execADBC(t, conn, "CREATE TABLE s.t (a INT)"), execADBC(t, conn, "INSERT INTO s.t VALUES (4)")); err != nil {
		t.Fatal(err)
	}
	if got := readADBC(t, statement(t, conn, "SHOW application_name")); !cmp.Equal(got, []string{"x"}) {
		t.Errorf("%q", got)
	}
	options := conn.(adbc.GetSetOptions)
	prepared := statement(t, conn, "SELECT count(*) FROM t")
	if err := options.SetOption(adbc.OptionKeyCurrentDbSchema, "s"); err != nil {
		t.Fatal(err)
	}
	if got, err := options.GetOption(adbc.OptionKeyCurrentDbSchema); got != "s" || err != nil {
		t.Errorf("the schema is %q, %v", got, err)
	}
	if got, err := options.GetOption(adbc.OptionKeyCurrentCatalog); got != "skein" || err != nil {
		t.Errorf("the catalog is %q, %v", got, err)
	}
	if err := prepared.Prepare(harness.Context(t)); err != nil {
		t.Fatal(err)
	}
	if got := readADBC(t, prepared); !cmp.Equal(got, []string{"1"}) {
		t.Errorf("%q", got)
	}
	for name, value := range map[string]string{"no_such_thing": "1", "statement_timeout": "soon", "schema": "nowhere"} {
		if err := options.SetOption(driver.OptionSessionOptionPrefix+name, value); err == nil {
			t.Errorf("option %s was set to %s", name, value)
		}
	}
	if err := options.SetOption(driver.OptionBoolSessionOptionPrefix+"skein.direct_endpoints", "true"); err != nil {
		t.Error(err)
	}
	if got := readADBC(t, statement(t, conn, "SHOW skein.direct_endpoints")); !cmp.Equal(got, []string{"on"}) {
		t.Errorf("%q", got)
	}
	if err := options.SetOption(driver.OptionEraseSessionOptionPrefix+"application_name", ""); err != nil {
		t.Error(err)
	}
	if got := readADBC(t, statement(t, conn, "SHOW application_name")); !cmp.Equal(got, []string{""}) {
		t.Errorf("%q", got)
	}
	testADBCTemporary(t, conn)
}

func testADBCTemporary(t *testing.T, conn adbc.Connection) {
	ctx := harness.Context(t)
	ingest := func(table string, options map[string]string) {
		t.Helper()
		s := statement(t, conn, "")
		for k, v := range options {
			if err := s.SetOption(k, v); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.SetOption(adbc.OptionKeyIngestTargetTable, table); err != nil {
			t.Fatal(err)
		}
		b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "n", Type: arrow.PrimitiveTypes.Int64}}, nil))
		defer b.Release()
		b.Field(0).(*array.Int64Builder).AppendValues([]int64{1, 2, 3}, nil)
		rec := b.NewRecordBatch()
		defer rec.Release()
		if err := s.Bind(ctx, rec); err != nil {
			t.Fatal(err)
		}
		if _, err := s.ExecuteUpdate(ctx); err != nil {
			t.Fatalf("ingest into %s: %v", table, err)
		}
	}
	ingest("scratch", map[string]string{
		adbc.OptionKeyIngestMode: adbc.OptionValueIngestModeCreate, adbc.OptionValueIngestTemporary: adbc.OptionValueEnabled,
	})
	ingest("scratch", map[string]string{
		adbc.OptionKeyIngestMode: adbc.OptionValueIngestModeAppend, adbc.OptionValueIngestTemporary: adbc.OptionValueEnabled,
	})
	ingest("lasting", map[string]string{
		adbc.OptionKeyIngestMode: adbc.OptionValueIngestModeCreateAppend, adbc.OptionValueIngestTargetDBSchema: "s",
	})
	for sql, want := range map[string]string{
		"SELECT count(*) FROM scratch": "6", "SELECT count(*) FROM pg_temp.scratch": "6", "SELECT sum(n) FROM s.lasting": "6",
	} {
		if got := readADBC(t, statement(t, conn, sql)); !cmp.Equal(got, []string{want}) {
			t.Errorf("%s: %q", sql, got)
		}
	}
	schema, err := conn.GetTableSchema(ctx, nil, new("s"), "lasting")
	if err != nil || schema.NumFields() != 1 {
		t.Errorf("%v, %v", schema, err)
	}
}
