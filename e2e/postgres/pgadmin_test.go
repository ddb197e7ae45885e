package postgres

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"skein/e2e/internal/harness"
)

// TestToolPgAdmin compares pgAdmin's tree and SQL tabs with those for PostgreSQL, and then uses its page in a browser.
// E2E_PGADMIN is the Python that has pgadmin/requirements.txt. E2E_SCREENSHOTS may name a folder for pictures.
func TestToolPgAdmin(t *testing.T) {
	python, chromium := required(t, "E2E_PGADMIN"), required(t, "E2E_CHROMIUM")
	url := startPgAdmin(t, filepath.Join(filepath.Dir(python), "pgadmin4"))
	walk := func(s *server, name string) string { return s.run(t, "", python, "pgadmin/walk.py", url, name) }
	s := compareWithPostgreSQL(t, walk, `pg_catalog."default"`, `pg_catalog."C"`, "((amount * 2))", "(amount * 2)",
		"customers.id, customers.name", "id, name")

	conn := s.connect(t)
	mustExec(t, conn, "INSERT INTO customers (email, tags) VALUES ('ada@example.com', '{new,north}')")
	usePgAdmin(t, chromium, url)
	expectRows(t, conn, "SELECT name FROM customers", "Ada")
}

// startPgAdmin returns the URL of a pgAdmin without servers.
func startPgAdmin(t *testing.T, program string) string {
	address := harness.FreePorts(t, 1)[0]
	_, port, _ := net.SplitHostPort(address)
	p := harness.StartProgram(t, "env", "HOME="+t.TempDir(), "PYTHONDONTWRITEBYTECODE=1", "CONFIG_DISTRO_FILE_PATH=pgadmin/settings.py", "PGADMIN_INT_PORT="+port, program)
	stuck := time.AfterFunc(5*harness.Timeout, p.Kill) // Python first compiles all of pgAdmin.
	defer stuck.Stop()
	for line := range p.Lines {
		if strings.Contains(line, address) {
			harness.AwaitListener(t, address)
			return "http://" + address
		}
	}
	t.Fatal("pgAdmin has not started")
	return ""
}

// usePgAdmin takes the steps of page.js.
func usePgAdmin(t *testing.T, chromium, url string) {
	script, err := os.ReadFile("pgadmin/page.js")
	harness.NoError(t, err)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium), chromedp.DisableGPU, chromedp.Flag("no-sandbox", os.Geteuid() == 0),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	ctx, cancel := context.WithTimeout(t.Context(), 10*harness.Timeout)
	defer cancel()
	ctx, stop := chromedp.NewExecAllocator(ctx, options...)
	defer stop()
	ctx, closeTab := chromedp.NewContext(ctx)
	defer closeTab()
	harness.NoError(t, chromedp.Do(ctx, chromedp.EmulateViewport(1400, 1150), chromedp.Navigate(url+"/browser/"))) // The tree draws only the rows that fit.
	for step := range strings.FieldsSeq("connect configuration sessions properties definition rows edit query plan") {
		call := fmt.Sprintf(`(() => { %s; return steps.%s().then(() => "", String); })()`, script, step)
		failure, err := chromedp.Run(ctx, chromedp.Evaluate[string](call, chromedp.EvalAwaitPromise))
		harness.NoError(t, err)
		if folder := os.Getenv("E2E_SCREENSHOTS"); folder != "" {
			image, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
			harness.NoError(t, err)
			harness.NoError(t, os.WriteFile(filepath.Join(folder, "pgadmin-"+step+".png"), image, 0o644))
		}
		if failure != "" {
			t.Fatalf("%s: %s", step, failure)
		}
	}
}
