package sso

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"skein/e2e/internal/harness"
)

// tab is a tab of a headless Chromium, which resolves no host name.
type tab struct {
	t   *testing.T
	ctx context.Context
}

func newTab(t *testing.T) tab {
	// The sandbox does not start in a container, and the browser opens only the test's pages.
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(required(t, "E2E_CHROMIUM")), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	ctx, stop := chromedp.NewExecAllocator(t.Context(), options...)
	ctx, closeTab := chromedp.NewContext(ctx)
	p := tab{t, ctx}
	harness.NoError(t, chromedp.Do(ctx, chromedp.EmulateViewport(900, 620)))
	messages, ended := chromedp.Console(ctx), make(chan struct{})
	go func() {
		defer close(ended)
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.IsException() || m.Source == "security" {
				t.Errorf("the browser reports %s", m)
			}
		}
	}()
	t.Cleanup(func() {
		closeTab()
		stop()
		<-ended
	})
	return p
}

func (p tab) open(url string) {
	p.t.Helper()
	harness.NoError(p.t, chromedp.Do(p.ctx, chromedp.Navigate(url)))
}

// on waits for a visible element with a text, and then runs JavaScript on it, as e.
func (p tab) on(selector, text, script string) {
	p.t.Helper()
	args, _ := json.Marshal([]string{selector, text}) // Strings cannot fail.
	harness.Eventually(p.t, "waiting for "+string(args), func(context.Context) error {
		shown, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](fmt.Sprintf(`((selector, text) => {
			const e = [...document.querySelectorAll(selector)].find((e) => e.checkVisibility() && !e.disabled && e.textContent.includes(text));
			if (!e) return location.href + " shows " + document.body.innerText;
			%s;
			return "";
		})(...%s)`, script, args)))
		if err == nil && shown != "" {
			err = fmt.Errorf("%.2000s", shown)
		}
		return err
	})
}

func (p tab) see(selector, text string) {
	p.t.Helper()
	p.on(selector, text, "")
}

func (p tab) click(selector string) {
	p.t.Helper()
	p.on(selector, "", "e.click()")
}

// allow answers the provider's page.
func (p tab) allow(user string) {
	p.t.Helper()
	p.on("#allow", "", fmt.Sprintf("e.form.login.value = %q; e.click()", user))
}

func (p tab) screenshot(name string) {
	if dir := os.Getenv("E2E_SCREENSHOTS"); dir != "" {
		image, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
		harness.NoError(p.t, err)
		harness.NoError(p.t, os.WriteFile(filepath.Join(dir, name+".png"), image, 0o644))
	}
}

func TestConsole(t *testing.T) {
	t.Parallel()
	p, s := newTab(t), newSite(t)
	var gateway atomic.Value
	gateway.Store(s.HTTP)
	proxy := httptest.NewServer(http.StripPrefix("/db", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", gateway.Load().(string)
	}}))
	defer proxy.Close()
	page := proxy.URL + "/db/"
	s.provider.set(state{"redirects": []string{page}})
	const button = "#signon button"

	// Another process than the one that began a sign-in finishes it.
	p.open(page + "#tables")
	p.see(button, "Sign in with 127.0.0.1")
	p.screenshot("sign-in")
	p.click(button)
	p.see("#allow", "")
	s.Stop()
	s.start(t)
	gateway.Store(s.HTTP)
	p.allow(ann)
	p.see("#user", ann)
	p.on("#table-list", "geese", `if (location.search || Object.keys(sessionStorage).sort().join() !== "signon,token") return location + Object.keys(sessionStorage)`)

	// A link with another attempt's code changes nothing.
	p.open(page + "?code=c&state=s")
	p.see("dialog .error", "did not begin in this tab")
	p.see("#user", ann)

	// After a logout the provider asks again, although it has a session.
	p.click("#logout")
	p.see("#signed-out", "logged out")
	p.screenshot("signed-out")
	p.click(button)
	p.click("#deny")
	p.see("#login .error", "access_denied: <b>not today</b>")
	p.screenshot("refused")

	for _, c := range []struct{ change, message string }{
		{"a.attempt.state += 'x'", "did not begin in this tab"},
		{"a.attempt.nonce += 'x'", "another nonce"},
		{"a.attempt.verifier += 'x'", "invalid_grant"},
		{"a.until = 0", "more than 10 minutes"},
	} {
		p.on(button, "", `addEventListener("pagehide", () => { const a = JSON.parse(sessionStorage.attempt); `+c.change+`; sessionStorage.attempt = JSON.stringify(a) }); e.click()`)
		p.allow(ann)
		p.see("#login .error", c.message)
	}

	// The gateway's refusals appear in the form, also the one that ends a login.
	p.click(button)
	p.allow(ann)
	p.see("#user", ann)
	harness.MustExec(t, s.boss, `ALTER ROLE "`+ann+`" NOLOGIN`)
	p.see("#login .error", "28000")
	p.on("#login .error", "", "e.remove()")
	p.click(button)
	p.see("#login .error", "not permitted to log in")

	s.provider.set(state{"up": false})
	p.click(button)
	p.see("#login .error", "not available")
	p.screenshot("provider-down")
	p.on("#login", "", fmt.Sprintf("e.user.value = 'boss'; e.password.value = %q; e.requestSubmit()", password))
	p.see("#user", "boss")
}
