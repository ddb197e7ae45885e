package postgres

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

var networkSeed = flag.Uint64("network.seed", 1, "the seed of TestNetworksBesidePostgreSQL")

// addresses draws the text of addresses that often contain each other.
type addresses struct{ *rand.Rand }

func (g addresses) oneOf(words string) string {
	list := strings.Split(words, " ")
	return list[g.IntN(len(list))]
}

func (g addresses) valid() string {
	address := make([]byte, 4+12*g.IntN(2))
	for i := range address {
		if g.IntN(len(address)) < 3 {
			address[i] = []byte{1, 10, 128, 192, 224, 255, 255, byte(g.Int())}[g.IntN(8)]
		}
	}
	if len(address) == 16 && g.IntN(6) == 0 {
		copy(address, "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"+g.oneOf("\x00\x00 \xff\xff"))
	}
	a, _ := netip.AddrFromSlice(address)
	p := netip.PrefixFrom(a, g.IntN(a.BitLen()+1))
	return []string{a.String(), p.String(), p.Masked().String()}[g.IntN(3)]
}

// mangled replaces some characters of an address.
func (g addresses) mangled() string {
	text := g.valid()
	from := g.IntN(len(text) + 1)
	to := min(from+g.IntN(1+g.IntN(12)), len(text))
	return text[:from] + g.oneOf("   . : :: / 0 0x F 256 .1 :1 /8 \t %1 -") + text[to:]
}

func TestNetworksBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	oracle, conn := startPostgreSQL(t).connect(t), start(t).connect(t)
	g := addresses{rand.New(rand.NewPCG(*networkSeed, 0))}
	// outcome returns the types and the rows in one format, or the SQLSTATE of a data error.
	outcome := func(c *pgx.Conn, text string, format int16, args [][]byte) (lines []string) {
		result := c.PgConn().ExecParams(harness.Context(t), text, args, nil, nil, []int16{format}).Read()
		if sent, ok := errors.AsType[*pgconn.PgError](result.Err); ok && strings.HasPrefix(sent.Code, "22") {
			return []string{sent.Code}
		} else if result.Err != nil {
			t.Fatalf("%s: %v", text, result.Err)
		}
		for _, f := range result.FieldDescriptions {
			lines = append(lines, fmt.Sprint(f.DataTypeOID))
		}
		for _, row := range result.Rows {
			lines = append(lines, fmt.Sprintf("%q", row))
		}
		return append(lines, "end")
	}
	same := func(text string, args ...[]byte) {
		t.Helper()
		for format := range int16(2) {
			got, want := outcome(conn, text, format, args), outcome(oracle, text, format, args)
			for i := range min(len(got), len(want)) {
				if got[i] != want[i] {
					t.Errorf("%s with %q in format %d: %s, want %s", text, args, format, got[i], want[i])
					return
				}
			}
		}
	}
	rows := []string{"(-1, NULL)"}
	for i := range 400 {
		rows = append(rows, fmt.Sprintf("(%d, '%s')", i, g.valid()))
	}
	for _, c := range []*pgx.Conn{oracle, conn} {
		mustExec(t, c, "CREATE TABLE t (id int, a inet, c cidr GENERATED ALWAYS AS (a::cidr) STORED)",
			"INSERT INTO t (id, a) VALUES "+strings.Join(rows, ", "))
	}
	for e := range strings.SplitSeq("$;$::text;$ || '';concat($);host($);family($);masklen($);network($);broadcast($);netmask($);hostmask($);~$;"+
		"to_json($);ARRAY[$];ARRAY[$]::text[];ARRAY[$, a]::text;set_masklen($, id % 33);rank() OVER (ORDER BY $);max($) OVER (PARTITION BY id / 4)", ";") {
		same("SELECT " + strings.ReplaceAll(e, "$", "a") + ", " + strings.ReplaceAll(e, "$", "c") + " FROM t ORDER BY id")
	}
	// PostgreSQL drops groups from the abbreviation of some longer networks.
	same("SELECT abbrev(a), CASE WHEN masklen(c) <= 64 OR c <<= '::ffff:0:0/96' THEN abbrev(c) END FROM t ORDER BY id")
	for _, op := range strings.Fields("<< <<= >> >>= && = < >=") {
		for _, column := range []string{"a", "c"} {
			same(fmt.Sprintf("SELECT x.id, count(y.id), sum(y.id) FROM t x LEFT JOIN t y ON x.a %s y.%s GROUP BY 1 ORDER BY 1", op, column))
			for range 10 {
				_, constant, _ := strings.Cut(strings.TrimSuffix(rows[1+g.IntN(len(rows)-1)], "')"), "'")
				for _, test := range []string{column + op + "$1", "$1" + op + column, "NOT " + column + op + "$1"} {
					text := "SELECT count(*), sum(id) FROM t WHERE " + test
					same(text, []byte(constant))
					same(strings.Replace(text, "$1", "'"+constant+"'", 1))
				}
			}
		}
	}
	for range 1000 {
		text := []byte(g.mangled())
		same("SELECT $1::text::inet", text)
		same("SELECT $1::cidr", text)
		same("SELECT "+g.oneOf("$1::inet&$2 $1::inet|$2 $1::inet-$2 inet_merge($1,$2) inet_same_family($1,$2)"), []byte(g.valid()), []byte(g.valid()))
		offset := g.oneOf("0 1 -1 256 -65536 4294967295 -4294967296 9223372036854775807 -9223372036854775807")
		same("SELECT "+g.oneOf("$1::inet+$2 $2+$1::inet $1::inet-$2::bigint"), []byte(g.valid()), []byte(offset))
	}
}

func TestNetworksInBinary(t *testing.T) {
	t.Parallel()
	conn, ctx := start(t).connect(t), harness.Context(t)
	mustExec(t, conn, "CREATE TABLE t (a inet, nets cidr[])")
	host := netip.MustParsePrefix("2001:db8::1/64")
	nets := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), host.Masked()}
	_, err := conn.CopyFrom(ctx, pgx.Identifier{"t"}, []string{"a", "nets"}, pgx.CopyFromRows([][]any{{host, nets}}))
	harness.NoError(t, err)
	var gotHost netip.Prefix
	var gotNets []netip.Prefix
	harness.NoError(t, conn.QueryRow(ctx, "SELECT * FROM t WHERE a = $1 AND a <<= ANY ($2)", host, nets).Scan(&gotHost, &gotNets))
	if gotHost != host || !slices.Equal(gotNets, nets) {
		t.Errorf("got %v and %v", gotHost, gotNets)
	}
	for _, bad := range [][]byte{{}, {2, 33, 1, 4, 0, 0, 0, 0}, {3, 8, 1, 4, 0, 0, 0, 0}, {2, 8, 1, 5, 0, 0, 0, 0}, {2, 8, 1, 4, 1, 1, 0, 0}} {
		expectCode(t, conn.PgConn().ExecParams(ctx, "SELECT $1::cidr", [][]byte{bad}, nil, []int16{1}, nil).Read().Err, "22P03")
	}
}

// Release 0.5 had no types or functions of these names, so users may have defined their own.
func TestOwnDefinitionsHideNetworks(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE VIEW earlier AS SELECT host('::1/8'::inet)",
		"CREATE DOMAIN inet AS text", "CREATE TYPE cidr AS ENUM ('lan')",
		"CREATE FUNCTION host(inet) RETURNS int RETURN 1", "CREATE FUNCTION uuidv7() RETURNS int RETURN 7",
		"CREATE TABLE t (a inet, c cidr, id int DEFAULT uuidv7(), b pg_catalog.inet)", "INSERT INTO t (a, c, b) VALUES ('x', 'lan', '::1')")
	expectRows(t, conn, "SELECT *, host(a), host('::1'), host(b) FROM t, earlier", "x|lan|7|::1|::1|1|1|::1")
	expectRows(t, conn, "SELECT typtype FROM pg_type WHERE oid IN ('inet'::regtype, to_regtype('cidr')) ORDER BY 1", "d", "e")
	expectRows(t, conn, "SELECT pg_typeof(inet_client_addr())", "text")
}
