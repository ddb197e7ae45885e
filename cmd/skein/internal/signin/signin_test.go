package signin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"skein/internal/base/signon"
	"skein/internal/testing/oidctest"
)

type object = map[string]any

func reply(w http.ResponseWriter, body object) {
	w.Header().Set("Content-Type", "application/json")
	if body["error"] != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has gone
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inMemory serves requests without a network, so that a test's clock can jump.
type inMemory struct{ http.Handler }

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

func TestDeviceFlow(t *testing.T) {
	const issuer, escape = "https://provider.test", "\x1b]0;title\a\n"
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "ann", "exp": 4e9}).SignedString([]byte("key"))
	must(t, err)
	pending, granted := object{"error": "authorization_pending"}, object{"access_token": "opaque", "id_token": token}
	for name, c := range map[string]struct {
		grant   object   // changes the usual one
		answers []object // The last one is repeated.
		cancel  time.Duration
		took    time.Duration
		failure string
	}{
		"granted":     {answers: []object{pending, granted}, took: 4 * time.Second},
		"slowed down": {answers: []object{{"error": "slow_down"}, pending, granted}, took: 16 * time.Second},
		"denied":      {answers: []object{{"error": "access_denied", "error_description": escape}}, took: 2 * time.Second, failure: "was denied"},
		"expired":     {answers: []object{{"error": "expired_token"}}, took: 2 * time.Second, failure: "has expired"},
		"unanswered":  {answers: []object{pending}, took: 61 * time.Second, failure: "has expired"},
		"endless":     {grant: object{"expires_in": 0, "interval": 7}, answers: []object{pending}, took: deviceTimeout, failure: "has expired"},
		"interrupted": {answers: []object{pending}, cancel: 3 * time.Second, took: 3 * time.Second, failure: "context canceled"},
		"no ID token": {answers: []object{{"access_token": "opaque"}}, took: 2 * time.Second, failure: "no ID token"},
		"bad token":   {answers: []object{{"access_token": "a", "id_token": "a." + escape + ".c"}}, took: 2 * time.Second, failure: "no ID token"},
		"refused":     {grant: object{"error": escape}, failure: "refuses"},
		"bad code":    {grant: object{"user_code": escape}, failure: "not valid"},
		"bad page":    {grant: object{"verification_uri": issuer + "/\u202e"}, failure: "not valid"},
		"plain page":  {grant: object{"verification_uri": "http://provider.test"}, failure: "not valid"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mux := http.NewServeMux()
				mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
					reply(w, object{"issuer": issuer, "device_authorization_endpoint": issuer + "/device", "token_endpoint": issuer + "/token"})
				})
				mux.HandleFunc("/device", func(w http.ResponseWriter, _ *http.Request) {
					grant := object{"device_code": "d", "user_code": "ABCD", "verification_uri": issuer, "expires_in": 61, "interval": 2}
					for name, value := range c.grant {
						grant[name] = value
					}
					reply(w, grant)
				})
				mux.HandleFunc("/token", func(w http.ResponseWriter, _ *http.Request) {
					if reply(w, c.answers[0]); len(c.answers) > 1 {
						c.answers = c.answers[1:]
					}
				})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if c.cancel > 0 {
					time.AfterFunc(c.cancel, cancel)
				}
				p, began, shown := &Provider{signon.Info{Issuer: issuer}, &http.Client{Transport: inMemory{mux}}}, time.Now(), ""
				got, err := p.Device(ctx, func(page, code string) { shown = page + " " + code })
				if c.failure == "" && (err != nil || got.Bearer != token || shown != issuer+" ABCD") || !strings.Contains(fmt.Sprint(err), c.failure) {
					t.Errorf("got %v, %v after showing %q, want the failure %q", got, err, shown, c.failure)
				}
				if text := shown + fmt.Sprint(err); !isPlain(text, 1000) {
					t.Errorf("the terminal gets %q", text)
				}
				if took := time.Since(began); took != c.took {
					t.Errorf("it took %v, want %v", took, c.took)
				}
			})
		})
	}
}

// staleLogin stores a login whose token is about to expire. The provider's token endpoint is answer.
func staleLogin(t *testing.T, answer func(*oidctest.Provider, http.ResponseWriter, *http.Request)) (*oidctest.Provider, File, *Login) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	p := oidctest.New(t)
	p.Mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) { answer(p, w, r) })
	l := &Login{
		Address: "[::1]:8815", Provider: signon.Info{Issuer: p.URL, ClientID: oidctest.ClientID, Audience: oidctest.ClientID},
		Tokens: Tokens{Bearer: p.Sign("ann", nil), Refresh: "first", Subject: "id of ann", Expires: time.Now().Add(time.Hour)},
	}
	f, err := FileOf(l.Address)
	must(t, err)
	must(t, f.Write(t.Context(), l))
	return p, f, l
}

func TestOneOfManyRefreshes(t *testing.T) {
	var refreshes atomic.Int32
	_, f, l := staleLogin(t, func(p *oidctest.Provider, w http.ResponseWriter, _ *http.Request) {
		refreshes.Add(1)
		reply(w, object{"access_token": "a", "id_token": p.Sign("ann", nil), "refresh_token": "second"})
	})
	tokens := make([]string, 8)
	var wg sync.WaitGroup
	for i := range tokens {
		wg.Go(func() { tokens[i], _ = f.Token(t.Context(), l) }) // A failure leaves "".
	}
	wg.Wait()
	stored, err := f.Read()
	must(t, err)
	if refreshes.Load() != 1 || stored.Refresh != "second" || stored.Bearer == l.Bearer || !slices.Equal(slices.Compact(tokens), []string{stored.Bearer}) {
		t.Errorf("%d refreshes have stored %v and returned %q", refreshes.Load(), stored, tokens)
	}
}

func TestFailedRefreshes(t *testing.T) {
	var answer atomic.Pointer[object]
	p, f, l := staleLogin(t, func(_ *oidctest.Provider, w http.ResponseWriter, r *http.Request) {
		if body := answer.Load(); body != nil {
			reply(w, *body)
		} else {
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		}
	})
	p.Mux.HandleFunc("/elsewhere", func(http.ResponseWriter, *http.Request) { t.Error("the refresh token has followed a redirect") })
	fails := func(want string) {
		t.Helper()
		if _, err := f.Token(t.Context(), l); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if token, err := f.Token(t.Context(), l); err != nil || token != l.Bearer {
		t.Errorf("a token that has not expired must outlast a failure: %v", err)
	}
	answer.Store(&object{"error": "invalid_grant"})
	fails("has ended; run skein login")

	l.Expires = time.Now()
	must(t, f.Write(t.Context(), l))
	answer.Store(&object{"access_token": "a", "refresh_token": "second"})
	fails("no ID token")
	if stored, err := f.Read(); err != nil || stored.Refresh != "second" {
		t.Errorf("the next refresh token is lost: %v, %v", stored, err)
	}
	p.Set(oidctest.Failing)
	fails("not available")

	other := *l
	other.Refresh = ""
	must(t, f.Write(t.Context(), &other))
	fails("offline_access")
	other.Subject = "id of bob"
	must(t, f.Write(t.Context(), &other))
	fails("another login")
	other.Address = "[::1]:1"
	must(t, f.Write(t.Context(), &other))
	fails("is not a login")
	must(t, os.Chmod(f.path, 0o640))
	fails("chmod 600")
	if removed, err := f.Remove(t.Context()); removed != nil || err != nil {
		t.Errorf("removing a damaged login: %v, %v", removed, err)
	}
	if _, err := f.Read(); !errors.Is(err, ErrNoLogin) {
		t.Errorf("after the removal: %v", err)
	}
}
