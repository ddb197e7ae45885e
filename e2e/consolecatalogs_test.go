package e2e

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

func TestBrowserIcebergCatalogs(t *testing.T) {
	p := newBrowserTab(t)
	const markup = `z<img src=x>'"%`
	tables := []string{markup}
	for i := range 1100 {
		tables = append(tables, fmt.Sprint("t", i))
	}
	harness.MockCatalogs(t, map[string][]string{"sales": tables})
	_, files := harness.PublicFiles(t)
	server := harness.StartSecuredDev(t, files)
	ann := harness.DialAs(t, server.Flight, client.Access{CA: files.CA, User: "ann", Password: "ann's: secret"})
	harness.MustExec(t, ann, "CREATE USER bob PASSWORD 'the password of bob'")
	p.do(chromedp.Navigate("http://" + server.HTTP + "/#sql"))
	p.login("bob", "the password of bob")
	for _, name := range []string{"silent", "broken", "cat", "sales"} {
		p.click("#catalogs summary", name)
	}
	p.see("#catalogs .error", "58030")
	p.see("#catalogs .tables", "The list is cut")
	p.run("CREATE TABLE own (a int)")
	p.see("#sidebar summary", "own")
	p.fill("#catalogs .namespaces input", `'"%`)
	p.count("#catalogs .tables summary", 1)
	p.write("TABLE ")
	p.click("#catalogs summary .link", markup)
	p.holds(`TABLE cat.sales."z<img src=x>'""%"`)
	p.click("#catalogs summary", markup)
	p.see("#catalogs .columns", markup+"bigint")
	p.count("#catalogs img", 0)
	p.screenshot("catalogs")

	harness.MustExec(t, ann, "REVOKE pg_all_access FROM PUBLIC")
	p.run("SELECT 1")
	p.count("#catalogs summary", 0)
}
