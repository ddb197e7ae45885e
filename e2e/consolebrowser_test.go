package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"skein/e2e/internal/harness"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
)

const endlessQuery = "SELECT sum(n % 7) FROM generate_series(1, 1000000000000) AS g(n)"

// startEndless runs a query until someone cancels it, and delivers its error.
func startEndless(t *testing.T, c *client.Client) <-chan error {
	ctx, ended := harness.Context(t), make(chan error, 1)
	go func() {
		_, err := c.Exec(ctx, endlessQuery)
		ended <- err
	}()
	return ended
}

func TestBrowserEditor(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	p.do(chromedp.Navigate("http://" + server.HTTP + "/#sql"))

	p.run("SELECT 9007199254740993 AS big, NULL AS missing, 'NULL' AS word, 'a' || chr(8238) || chr(13) AS reordered")
	p.see("#output td.number", "9007199254740993")
	p.see("#output th", "bigint")
	p.see("#output td", `a\u202E\r`)
	p.count("#output .null", 1)
	p.run("SELECT n, n * 1.5 AS scaled, md5(n::text) AS hash, nullif(n % 3, 0) AS rest FROM generate_series(1, 5000) AS g(n)")
	p.see("#output", "cut at 1000 rows")
	p.screenshot("result")
	p.run("SELECT '🪿',\n  lenght('a')")
	p.see("#output .error", "42883")
	p.see("#output .error", "Hint:")
	p.see("#output pre", "Line 2:   lenght('a')")
	p.see("#output mark", "l")
	p.screenshot("error")

	p.run("CREATE TABLE t (a INT)")
	p.see("#output", "Done")
	p.run("BEGIN")
	p.see("#transaction", "Transaction open")
	p.run("INSERT INTO t VALUES (1), (2)")
	p.see("#output", "2 rows affected")
	p.run(endlessQuery)
	awaitValue(t, c, "SELECT count(*) FROM skein.queries WHERE statement LIKE 'SELECT sum%'", "1")
	p.click("#cancel", "Cancel")
	p.see("#output .error", "57014")
	awaitValue(t, c, "SELECT count(*) FROM skein.queries WHERE statement LIKE 'SELECT sum%'", "0")
	p.run("COMMIT")
	p.count("#transaction[hidden]", 1)
	awaitValue(t, c, "SELECT count(*) FROM t", "2")

	p.write("DELETE FROM t")
	p.click("#profile", "")
	p.see("#output", "does not run it")
	p.see("#output .stage", "Stage 1")
	awaitValue(t, c, "SELECT count(*) FROM t", "2")

	// The queries view cancels the statement of another client, and hides its own.
	ended := startEndless(t, c)
	p.click("nav a", "Queries")
	p.see("#running", endlessQuery)
	p.see("#costliest tr", "SELECT sum(n % $1)")
	p.screenshot("queries")
	p.narrowScreenshot("queries-narrow")
	p.choose("#costliest select", "rows")
	p.see("#costliest tbody tr:first-child", "md5")
	p.click("#running button.danger", "Cancel")
	if err := <-ended; harness.SQLState(err) != "57014" {
		t.Errorf("the cancelled query ended with %v", err)
	}
	p.see("#running", "No statement is running")
	p.see("#recent", "cancel_query")
	p.fill("#recent input", "/* console */")
	p.see("#recent", "No recent statements match")

	// Leaving the page ends its session. Another site cannot run SQL.
	p.click("nav a", "SQL")
	p.run("CREATE TEMP TABLE scratch (a INT)")
	awaitValue(t, c, "SELECT count(*) FROM skein.tables", "2")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<p>other</p>") }))
	defer other.Close()
	p.do(chromedp.Navigate(other.URL))
	p.until(`async (url) => { await fetch(url, {method: "POST", mode: "no-cors", body: '{"sql": "DELETE FROM t"}'}).catch(() => {}); return ""; }`,
		"http://"+server.HTTP+"/console/api/query")
	awaitValue(t, c, "SELECT count(*) FROM t", "2")
	awaitValue(t, c, "SELECT count(*) FROM skein.tables", "1")
}

// awaitValue waits until a query returns one value.
func awaitValue(t *testing.T, c *client.Client, sql, want string) {
	t.Helper()
	harness.Eventually(t, sql, func(ctx context.Context) error {
		if got, err := harness.Query(ctx, c, sql); err != nil || len(got) != 1 || got[0] != want {
			return fmt.Errorf("got %v, %v; want %s", got, err, want)
		}
		return nil
	})
}

func TestBrowserSidebarAndDownload(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	p.do(chromedp.Navigate("http://" + server.HTTP + "/#sql"))
	p.see("#sidebar", "No tables or views")
	p.run(`CREATE TABLE "Odd name" (id BIGINT PRIMARY KEY, "order" TEXT); CREATE VIEW latest AS SELECT max(id) AS id FROM "Odd name"`)
	p.see("#sidebar summary", "latestview")
	p.write("TABLE ")
	p.click("#sidebar summary .link", "Odd name")
	p.click("#sidebar summary", "Odd name")
	p.click("#sidebar .columns .link", "order")
	p.holds(`TABLE public."Odd name""order"`)
	p.run(`ALTER TABLE "Odd name" ADD COLUMN price DECIMAL(20, 2)`)
	p.see("#sidebar .columns", "price")

	expect := func(file string, lines int, part string) {
		t.Helper()
		if got := strings.Count(file, "\n"); got != lines || !strings.Contains(file, part) {
			t.Errorf("the file has %d lines, want %d with %q: %.200s", got, lines, part, file)
		}
	}
	p.run(`INSERT INTO "Odd name" SELECT 9007199254740992 + n, '=1+' || n, 1.5 FROM generate_series(1, 5000) AS g(n) RETURNING *`)
	p.see("#output", "cut at 1000 rows")
	p.count("#format option", 1)
	expect(p.download("result.csv"), 5001, "\n9007199254745991,=1+4999,1.50\n")
	p.run(`SELECT * FROM "Odd name" ORDER BY id`)
	p.see("#rerun-remark", "Runs the query again")
	p.screenshot("sidebar")
	p.narrowScreenshot("sidebar-narrow")
	p.write("SELECT 'the download is of the result, not of this text'")
	expect(p.download("result.csv"), 5001, "\n9007199254740993,=1+1,1.50\n")
	p.choose("#format", "spreadsheet")
	expect(p.download("result.csv"), 5001, `"'=1+1"`)

	p.run("SELECT 1 / (n - 900000) FROM generate_series(1, 1000000) AS g(n)")
	p.see("#output th", "?column?")
	p.click("#download", "")
	p.see("#output .error", "22012")
	if files, err := os.ReadDir(p.downloads); err != nil || len(files) > 0 {
		t.Errorf("a failed download has left %v, %v", files, err)
	}
}

func TestBrowserShowsMarkupAsText(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	const markup = `<img src=x onerror=alert(1)>'`
	name, literal := `"`+markup+`"`, sqllex.QuoteString(markup)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE %s (%[1]s TEXT PRIMARY KEY DEFAULT %s); INSERT INTO %[1]s VALUES (%[2]s)", name, literal))
	asText := func(selectors ...string) {
		t.Helper()
		for _, selector := range selectors {
			p.see(selector, markup)
		}
		p.count("img[src]", 1) // the logo
	}
	p.do(chromedp.Navigate("http://" + server.HTTP))
	asText("#tablets td")
	p.click("nav a", "Tables")
	p.fill("#table-list input", markup)
	p.click("#table-list .link", markup)
	asText("dialog h2", "#columns td", "#definition pre")
	p.click("dialog button", "Close")
	harness.MustExec(t, c, fmt.Sprintf(`CREATE VIEW "v%s" AS SELECT %s AS a`, markup, literal))
	p.fill("#view-list input", markup)
	asText("#view-list .link", "#view-list code")
	p.click("nav a", "SQL")
	p.click("#sidebar summary", markup)
	asText("#sidebar summary", "#sidebar .columns")
	p.offers("SELECT a.‸ FROM "+name+" AS a", markup)
	asText(completions, "#editor .sql-quoted")
	p.run("SELECT 1 FROM " + name + " AS a, " + name + ".missing")
	asText("#output .error p")
	p.run("SELECT * FROM " + name)
	asText("#output th", "#output td")
	p.click("nav a", "Queries")
	p.choose("#costliest select", "rows")
	asText("#costliest .link")
	p.click("#recent .link", "SELECT * FROM "+name)
	p.see("dialog", "did not run")
	p.click("#rerun", "run it again")
	p.see("dialog", "ran for this profile")
	asText("dialog .statement", "dialog .operator")
}

func TestBrowserLogin(t *testing.T) {
	p := newBrowserTab(t)
	_, files := harness.PublicFiles(t)
	server := harness.StartSecuredDev(t, files)
	ann := harness.DialAs(t, server.Flight, client.Access{CA: files.CA, User: "ann", Password: "ann's: secret"})
	harness.MustExec(t, ann, "CREATE USER bob PASSWORD 'the password of bob'")
	p.do(chromedp.Navigate("http://" + server.HTTP + "/#queries"))
	p.login("bob", "wrong")
	p.see("#login .error", "28P01")
	p.screenshot("login")
	ended := startEndless(t, ann)
	p.login("bob", "the password of bob")
	p.see("#user", "bob")
	p.see("#running", "Hidden: another user's statement")
	p.see("#costliest td", "bob")
	p.until(`() => [...document.querySelectorAll("#costliest td, #users td")].some((cell) => cell.textContent.includes("ann")) ? "bob sees a statement of ann" : ""`)
	p.click("#running button.danger", "Cancel")
	p.see("dialog .error", "42501")
	p.until(`() => document.cookie + (localStorage.length || "")`)

	harness.MustExec(t, ann, "REVOKE pg_all_access FROM PUBLIC; CREATE TABLE granted (a INT); CREATE TABLE private (a INT); GRANT SELECT ON granted TO bob")
	p.click("dialog button", "Close")
	p.click("nav a", "SQL")
	p.see("#sidebar summary", "granted")
	p.count("#sidebar summary", 1)
	p.offers("TABLE public.‸", "granted")
	p.count(completions, 1)
	p.click("nav a", "Cluster")
	p.see("#check-meta_quorum.good", "1 of 1")
	p.click("nav a", "Queries")

	p.do(chromedp.Reload())
	p.see("#user", "bob")
	p.until(`() => sessionStorage.draft.includes("TABLE public.") ? "" : "there is no draft"`)
	p.click("#logout", "Log out")
	p.see("#login", "")
	p.until(`() => Object.keys(sessionStorage).join()`)
	p.login("ann", "ann's: secret")
	p.see("#running", endlessQuery)
	p.click("#running button.danger", "Cancel")
	if err := <-ended; harness.SQLState(err) != "57014" {
		t.Errorf("the cancelled query ended with %v", err)
	}
	p.click("nav a", "SQL")
	p.write("SELECT 'of ann'")
	p.click("nav a", "Queries")
	harness.MustExec(t, ann, "ALTER USER ann PASSWORD 'another password'")
	p.see("#login .error", "28000")

	// The next user of the tab does not get the text of the last one.
	p.login("bob", "the password of bob")
	p.see("#user", "bob")
	p.click("nav a", "SQL")
	p.holds("")
	p.until(`() => sessionStorage.draft ?? ""`)
}

func TestBrowserCluster(t *testing.T) {
	p := newBrowserTab(t)
	f := harness.StartCluster(t)
	f.Gateways[0].Kill()
	f.GatewayArgs[0] = append(f.GatewayArgs[0], "--console")
	f.StartGateway(0)
	f.AwaitAll()
	c := harness.Dial(t, f.Flights[0])
	harness.MustExec(t, c, "CREATE TABLE geese (tag VARCHAR(8) PRIMARY KEY, name TEXT, species TEXT NOT NULL, ringed DATE, mass_g INTEGER)")
	for _, table := range []string{"geese", "fixes"} {
		file := filepath.Join(harness.Root, "cmd/skein/internal/demo", table+".csv")
		if _, stderr, code := harness.Command(t, "", "load", file, "--addr", f.Flights[0], "--table", table, "--create"); code != 0 {
			t.Fatal(stderr)
		}
	}
	harness.MustExec(t, c, "CREATE TABLE sightings (id BIGINT PRIMARY KEY, tag TEXT, km INT) WITH (tablets = 3)")
	harness.MustExec(t, c, "INSERT INTO sightings SELECT n, tag, n % 90 FROM (SELECT tag, row_number() OVER () AS n FROM geese, generate_series(1, 6000)) AS s")
	p.do(chromedp.Navigate("http://" + f.Healths[harness.Workers] + "/#sql"))

	const join = "SELECT g.species, count(*) AS sightings, max(s.km) AS farthest\nFROM sightings AS s JOIN geese AS g USING (tag)\nGROUP BY g.species ORDER BY sightings DESC"
	const spread = "SET disabled_rules = few_workers" // One worker would run so short a query, without the exchanges to show.
	harness.MustExec(t, c, spread)
	p.run(spread + "; SELECT 'spread'")
	p.see("td", "spread")
	awaitPlan(t, c, join, "(rows=144000)", "merge [tag, species]") // The statistics arrive after the commit.
	p.write(join)
	p.click("#profile", "")
	p.see(".stage", "on the gateway")
	p.see(".stage", "on 3 tablets")
	p.see(".operator", "144,000")
	p.see(".operator", " ms")
	p.see(".exchange", "24 rows")
	p.screenshot("stages")

	harness.MustExec(t, c, "CREATE VIEW far AS SELECT * FROM sightings WHERE km > 80; CREATE MATERIALIZED VIEW tags AS SELECT DISTINCT tag FROM sightings")
	p.click("nav a", "Tables")
	p.see("#table-list tr", "public.sightingshealthy144,000")
	p.see("#view-list tr", "public.tagsmaterialized view")
	p.screenshot("tables")
	p.click("#view-list .link", "far")
	p.see("#columns", "km")
	p.see("#definition", "km > 80")
	p.click("dialog button", "Close")
	p.click("#table-list .link", "fixes")
	p.see("#columns", "speed_kmh")
	p.see("#definition", "CREATE TABLE")
	p.screenshot("schema")
	p.click("dialog button", "Close")

	tablets, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.tablets WHERE table_name = 'sightings'")
	if err != nil {
		t.Fatal(err)
	}
	harness.MustExec(t, c, "CALL skein.split_tablet("+tablets[0]+")")
	p.click("nav a", "Cluster")
	p.count("#nodes .good", 3)
	p.see("#jobs td", "split")
	p.see("#tablets td", "node ")
	p.see("#check-backup.warn", "No backup")
	harness.MustExec(t, c, "CALL skein.record_backup(18000)")
	p.see("#check-backup.good", "5 hours ago")
	p.count("#health .tile.good:not(#check-disk):not(#check-privileges)", 18)
	p.see("#latency rect", "p95 ")
	p.screenshot("cluster")
	p.narrowScreenshot("cluster-narrow")
	p.click("#tablets .link", "")
	p.count("#replicas tbody tr", 3)
	p.see("#replicas", "leader")
	p.click("dialog button", "Close")

	harness.MustExec(t, c, "CREATE TABLE wide (a INT PRIMARY KEY) WITH (tablets = 52, replicas = 1)")
	p.fill("#tablets input[type=search]", "WIDE")
	p.see("#tablets", "1–50 of 52")
	p.click("#tablets button", "Next")
	p.count("#tablets tbody tr", 2)

	harness.MustExec(t, c, "DROP TABLE wide")
	p.fill("#tablets input[type=search]", "")
	p.click("#tablets input[type=checkbox]", "")
	p.see("#tablets", "No tablets match")

	f.Workers[2].Kill()
	p.see("#nodes .bad", "unreachable")
	p.see("#check-meta_quorum.warn", "2 of 3")
	p.see("#check-disk:not(.good)", "Unknown on node 3")
	p.see("#tablets .warn", "degraded")
	p.see("#tablets .bad", "node 3 missing")
	p.see("#check-tablet_quorums.warn", "degraded")
	p.screenshot("failure")

	f.Workers[1].Kill()
	p.see("#check-meta_quorum.bad", "No quorum")
	p.see("#tablets .bad", "no quorum")
	p.count(".outdated", 0)
	p.screenshot("no-quorum")

	// What a silent gateway has said before is not presented as the truth.
	harness.NoError(t, f.Gateways[0].Cmd.Process.Signal(syscall.SIGSTOP))
	p.see("#health .status", "unknownWaiting")
	p.screenshot("silent-gateway")
	f.Gateways[0].Kill()
	p.see("#health .error", "does not answer")
	p.see("#health .status", "unknown")
}

func TestBrowserMirrors(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	p.do(chromedp.Navigate("http://" + server.HTTP))
	p.click("nav a", "Mirrors")
	p.see("#mirror-list", "No mirrored tables")
	harness.MustExec(t, harness.Dial(t, server.Flight), `CREATE TABLE skein_mirrors (name text PRIMARY KEY, id text, position text, current_as_of timestamptz, definition text);
		CREATE TABLE skein_mirror_tables (mirror text, table_schema text, table_name text, source text, state text, current_as_of timestamptz, detail text);
		INSERT INTO skein_mirrors VALUES ('shop', 'a', '0/10', now() + interval '1 hour', '{}');
		INSERT INTO skein_mirror_tables VALUES ('shop', 'public', 'customers', 'app.customers', 'following', NULL, NULL),
			('shop', 'public', 'items', 'app.items', 'copying', NULL, 'its primary key has changed'),
			('shop', 'public', 'orders', 'app.orders', 'failed', now() - interval '1 hour', repeat('The value <b>NaN</b> does not fit. ', 5))`)
	p.see("#mirror-list tbody tr:first-child .bad", "failed")
	p.see("#mirror-list td.number", " min")
	p.see("#mirror-list td", "<b>NaN</b>")
	p.see("#mirror-list .good", "following")
	p.screenshot("mirrors")
	p.narrowScreenshot("mirrors-narrow")
}

func TestBrowserConsumers(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	p.do(chromedp.Navigate("http://" + server.HTTP))
	p.click("nav a", "Consumers")
	p.see("#consumer-list", "No consumers")

	harness.MustExec(t, c, `CREATE TABLE "<b>'a""" (n int); CREATE TABLE skein_offsets_unrelated (n int)`)
	consumer := harness.Start(t, "consume", "--brokers", fakeTopic(t, `{"n": 1}`, "no JSON"), "--topic", "clicks", "--table", `"<b>'a"""`, "--addr", server.Flight)
	p.see("#consumer-list .good", "following")
	p.see("#consumer-list td", `public.<b>'a"`)
	p.see("#consumer-list td.number .warn", "1")
	p.see("#consumer-list tbody tr:last-child", "does not exist")
	consumer.Stop()

	const update = `UPDATE "skein_offsets_<b>'a""" SET `
	harness.MustExec(t, c, update+"end_offset = next_offset + 777, current_as_of = now() - interval '10 minutes', updated_at = now() + interval '1 hour'")
	p.see("#consumer-list .warn", "behind")
	p.see("#consumer-list td.number", "777")
	p.see("#consumer-list td.number", " min")
	harness.MustExec(t, c, update+"updated_at = current_as_of")
	p.see("#consumer-list .bad", "stopped")
	p.screenshot("consumers")
	p.narrowScreenshot("consumers-narrow")
}

func TestBrowserRefreshes(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	p.do(chromedp.Navigate("http://" + server.HTTP))
	p.click("nav a", "Refreshes")
	p.see("#refresh-list", "No views match")
	harness.MustExec(t, harness.Dial(t, server.Flight), `CREATE TABLE t AS SELECT '1' AS code;
		CREATE MATERIALIZED VIEW "<i>codes</i>"`+oftenIncrementally+`SELECT count(*) FROM t;
		CREATE TABLE visits AS SELECT current_date AS day;
		CREATE MATERIALIZED VIEW daily WITH (freeze_after = '1 day') AS SELECT day, count(*) FROM visits GROUP BY 1;
		INSERT INTO visits SELECT '2020-01-01' FROM range(37);
		REFRESH MATERIALIZED VIEW daily;
		CREATE MATERIALIZED VIEW on_demand WITH (refresh = 'incremental') AS SELECT code FROM t;
		CREATE MATERIALIZED VIEW total`+oftenInFull+`SELECT sum(code::int) FROM t;
		INSERT INTO t VALUES ('<b>NaN</b>')`)
	p.see("#refresh-list tbody tr:first-child .bad", "failure")
	p.see("#refresh-list td", "<b>NaN</b>")
	p.see("#refresh-list td", "<i>codes</i>")
	p.see("#refresh-list .good", "scheduled")
	p.see("#refresh-list td.number", "100 ms")
	p.see("#refresh-list td.number .warn", "37")
	p.screenshot("refreshes")
	p.narrowScreenshot("refreshes-narrow")
}
