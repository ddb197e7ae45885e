package sso

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/oauth2"

	"skein/e2e/internal/harness"
)

// provider is a running provider/provider.js.
type provider struct {
	t       *testing.T
	issuer  string
	changes io.Writer
	lines   *bufio.Scanner
}

// state is a change of a provider.
type state map[string]any

func startProvider(t *testing.T) *provider {
	t.Helper()
	_, port, _ := strings.Cut(harness.FreePorts(t, 1)[0], ":") // It stays free while the provider is down.
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(required(t, "E2E_PROVIDER"), "provider.js"), port)
	var errs harness.LockedBuffer
	cmd.Stderr = &errs
	in, err := cmd.StdinPipe()
	harness.NoError(t, err)
	out, err := cmd.StdoutPipe()
	harness.NoError(t, err)
	harness.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // The test's end has killed it.
		if t.Failed() {
			t.Logf("log of the provider:\n%s", errs.String())
		}
	})
	p := &provider{t: t, changes: in, lines: bufio.NewScanner(out)}
	p.await()
	return p
}

func (p *provider) await() {
	p.t.Helper()
	for p.lines.Scan() {
		if issuer, ok := strings.CutPrefix(p.lines.Text(), "ready "); ok {
			p.issuer = issuer
			return
		}
	}
	p.t.Fatal("the provider has ended")
}

func (p *provider) set(change state) {
	p.t.Helper()
	harness.NoError(p.t, json.NewEncoder(p.changes).Encode(change))
	p.await()
}

const callback = "http://127.0.0.1/callback"

var (
	formAction  = regexp.MustCompile(`<form[^>]* action="([^"]+)"`)
	hiddenField = regexp.MustCompile(`type="hidden" name="([^"]+)" value="([^"]*)"`)
)

// visit acts as a new browser. It submits the provider's forms, and one field in the form that asks for
// the user. It returns the code that the provider sends to callback, or "".
func (p *provider) visit(page, field, value string) (code string) {
	p.t.Helper()
	jar, err := cookiejar.New(nil)
	harness.NoError(p.t, err)
	browser := &http.Client{Jar: jar, Timeout: harness.Timeout, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if !strings.HasPrefix(r.URL.String(), p.issuer+"/") {
			code = r.URL.Query().Get("code")
			return http.ErrUseLastResponse
		}
		return nil
	}}
	response, err := browser.Get(page)
	for answered := false; ; {
		harness.NoError(p.t, err)
		var body []byte
		body, err = io.ReadAll(response.Body)
		harness.NoError(p.t, err)
		harness.NoError(p.t, response.Body.Close())
		if answered {
			return code
		}
		target, form := response.Request.URL.String(), url.Values{}
		if action := formAction.FindSubmatch(body); action != nil && response.StatusCode == http.StatusOK {
			target = string(action[1])
			for _, hidden := range hiddenField.FindAllSubmatch(body, -1) {
				form.Set(string(hidden[1]), string(hidden[2]))
			}
		} else if answered = strings.Contains(string(body), `name="login"`); answered {
			form.Set(field, value)
		} else {
			p.t.Fatalf("the provider answers %s: %s", response.Status, body)
		}
		response, err = browser.PostForm(target, form)
	}
}

// tokens runs the code flow. With a resource, the access token is a JWT.
func (p *provider) tokens(clientID, user, resource string) (id, access string) {
	p.t.Helper()
	config := oauth2.Config{
		ClientID: clientID, RedirectURL: callback, Scopes: []string{"openid", "email", "profile"},
		Endpoint: oauth2.Endpoint{AuthURL: p.issuer + "/auth", TokenURL: p.issuer + "/token", AuthStyle: oauth2.AuthStyleInParams},
	}
	verifier, target := oauth2.GenerateVerifier(), oauth2.SetAuthURLParam("resource", resource)
	code := p.visit(config.AuthCodeURL("state", oauth2.S256ChallengeOption(verifier), target), "login", user)
	token, err := config.Exchange(context.Background(), code, oauth2.VerifierOption(verifier), target)
	harness.NoError(p.t, err)
	return token.Extra("id_token").(string), token.AccessToken
}

// idToken returns a user's ID token for Skein.
func (p *provider) idToken(user string) string {
	p.t.Helper()
	id, _ := p.tokens("skein", user, "")
	return id
}
