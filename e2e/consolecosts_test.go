package e2e

import (
	"testing"

	"github.com/chromedp/chromedp"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestBrowserShowsWhoCostsWhat(t *testing.T) {
	p := newBrowserTab(t)
	_, files := harness.PublicFiles(t)
	server := harness.StartSecuredDev(t, files)
	ann := harness.DialAs(t, server.Flight, client.Access{CA: files.CA, User: "ann", Password: "ann's: secret"})
	harness.MustExec(t, ann, `CREATE USER "<b>bob" PASSWORD 'the password of bob'; CREATE TABLE t AS SELECT n FROM generate_series(1, 200000) AS g(n)`)
	bob := harness.DialAs(t, server.Flight, client.Access{CA: files.CA, User: "<b>bob", Password: "the password of bob"})
	harness.MustExec(t, bob, "SELECT max(md5((n * k)::text)) FROM t, generate_series(1, 20) AS g(k)")
	p.do(chromedp.Navigate("http://" + server.HTTP + "/#queries"))
	p.login("ann", "ann's: secret")
	p.see("#users tbody tr:first-child td", "<b>bob")
	p.see("#users tbody tr:first-child td.number", "iB")
	p.choose("#costliest select", "total_cpu_time")
	p.see("#costliest tbody tr:first-child", "max(md5(")
	p.screenshot("costs")
	p.narrowScreenshot("costs-narrow")

	p.click("nav a", "Cluster")
	p.see("#cpu rect", "%, busiest ")
	p.see("#memory rect", "MiB, queries ")
	p.screenshot("resources")
}

func TestBrowserNamesAFailingView(t *testing.T) {
	p := newBrowserTab(t)
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE TABLE t AS SELECT '1' AS code;
		CREATE MATERIALIZED VIEW "<i>total</i>"`+oftenInFull+`SELECT sum(code::int) FROM t;
		INSERT INTO t VALUES ('NaN')`)
	p.do(chromedp.Navigate("http://" + server.HTTP))
	p.see("#check-refreshes.warn", "<i>total</i>")
	p.click("nav a", "Tables")
	p.see("#view-list .bad", "refresh fails")
	p.screenshot("failing-view")

	harness.MustExec(t, c, "DELETE FROM t WHERE code = 'NaN'")
	p.see("#view-list .good", "healthy")
	p.click("nav a", "Cluster")
	p.see("#check-refreshes.good", "No scheduled refresh fails")
}
