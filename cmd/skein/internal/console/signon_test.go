package console

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"skein/cmd/skein/internal/signin"
	"skein/internal/base/signon"
	"skein/internal/testing/oidctest"
)

func authorizeRequest(redirect string) *http.Request {
	r := loginRequest(fmt.Sprintf(`{"attempt": {"redirect": %q}}`, redirect))
	r.URL.Path = "/console/api/authorize"
	return r
}

func TestAuthorize(t *testing.T) {
	const own = "http://localhost:8816/db/"
	c, provider := newConsole(t), oidctest.New(t)
	expect := func(r *http.Request, texts ...string) {
		t.Helper()
		body := serve(c, r).Body.String()
		for _, text := range texts {
			if !strings.Contains(body, text) {
				t.Errorf("got %s, want %s", body, text)
			}
		}
	}
	expect(authorizeRequest(own), "0A000")
	var err error
	if c.provider, err = signin.NewProvider(signon.Info{Issuer: provider.URL, ClientID: "id", Audience: "id", Scopes: []string{"email", "offline_access"}}, ""); err != nil {
		t.Fatal(err)
	}
	expect(authorizeRequest(own), provider.URL+"/authorize?", "code_challenge_method=S256", "nonce=", "state=", `scope=email+openid\u0026`)
	for _, foreign := range []string{"", "/", "http://localhost:8817/", "https://localhost:8816/", "http://a@localhost:8816/", own + "?a", own + "#a"} {
		expect(authorizeRequest(foreign), "22023")
	}

	// Sign-ins that wait for a silent provider leave room for passwords.
	provider.Set(oidctest.Hanging)
	ctx, leave := context.WithCancel(t.Context())
	var waiting sync.WaitGroup
	for range maxSignOns {
		waiting.Go(func() { serve(c, authorizeRequest(own).WithContext(ctx)) })
	}
	for len(c.signOns) < maxSignOns {
		time.Sleep(time.Millisecond)
	}
	expect(authorizeRequest(own), "53400")
	expect(loginRequest(goodLogin), `"token":"ann@`)
	leave()
	waiting.Wait()
}
