package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"skein/cmd/skein/internal/signin"
	"skein/internal/cli/client"
)

const maxTokenFile = 64 << 10

// tokenSource returns a provider's current token.
type tokenSource = func(context.Context) (string, error)

// checkedToken refuses a text that no header can hold. The error names only its origin.
func checkedToken(text, origin string) (string, error) {
	text = strings.TrimSpace(text)
	if text == "" || len(text) >= maxTokenFile || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r >= '~' }) {
		return "", fmt.Errorf("%s does not hold a token; give only the token, without the word Bearer", origin)
	}
	return text, nil
}

// tokenFile reads a file for each login, because another program may renew it. A pipe is read once.
// A client.Bearer makes one call at a time.
func tokenFile(path string) tokenSource {
	var piped string
	return func(context.Context) (string, error) {
		if piped != "" {
			return piped, nil
		}
		f, err := os.Open(path)
		if err != nil {
			return "", fmt.Errorf("reading the token's file: %w", errors.Unwrap(err)) // The path may be a token, by mistake.
		}
		defer func() { _ = f.Close() }() // It was only read.
		text, err := io.ReadAll(io.LimitReader(f, maxTokenFile))
		if err != nil {
			return "", fmt.Errorf("reading the token's file: %w", err)
		}
		token, err := checkedToken(string(text), path)
		if info, statErr := f.Stat(); statErr == nil && !info.Mode().IsRegular() {
			piped = token
		}
		return token, err
	}
}

// followLogin applies a stored login's TLS setting to an address without a scheme, and its CA to an access without one.
// It reports whether the login is for the resulting transport.
func followLogin(access *client.Access, gateway *client.Gateway, l *signin.Login) bool {
	if l.TLS && !gateway.Scheme {
		gateway.TLS, access.Encrypt = true, true
	}
	if l.TLS && gateway.TLS && access.CA == "" {
		access.CA = l.CA
	}
	return l.TLS == gateway.TLS
}

// storedLogin returns the tokens of `skein login` for an address, or an error with signin.ErrNoLogin.
// It completes an access that has no credentials.
//
// Another server may have taken the address, as with a forwarded port. So the source returns a token only to a
// gateway that names the login's provider, and "" if the gateway has none.
func storedLogin(addr string, access *client.Access) (tokenSource, error) {
	gateway, err := access.Gateway(addr)
	if err != nil {
		return nil, err
	}
	file, err := signin.FileOf(gateway.HostPort)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", signin.ErrNoLogin, err)
	}
	l, err := file.Read()
	if err != nil {
		return nil, err
	}
	if !followLogin(access, &gateway, l) || !gateway.Private() {
		return nil, fmt.Errorf("%w for %s, because skein login has used another scheme", signin.ErrNoLogin, addr)
	}
	anonymous := *access
	return func(ctx context.Context) (string, error) {
		info, err := signOnOf(ctx, addr, anonymous)
		if err != nil || info.Issuer == "" {
			return "", err
		}
		if !signin.SameProvider(info, l.Provider) {
			return "", fmt.Errorf("the gateway at %s names another provider, client or audience than at the login; run skein login", gateway.HostPort)
		}
		return file.Token(ctx, l)
	}, nil
}
