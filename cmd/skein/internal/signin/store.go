package signin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"skein/internal/base/signon"
)

// lockTimeout exceeds the two requests of another process's refresh.
const lockTimeout = 30 * time.Second

// Login is what `skein login` stores for a gateway. The Python package reads its fields tls and tls_ca.
type Login struct {
	Address    string      `json:"address"` // host:port
	TLS        bool        `json:"tls"`
	CA         string      `json:"tls_ca,omitempty"` // absolute path
	Provider   signon.Info `json:"provider"`
	ProviderCA string      `json:"oidc_ca,omitempty"` // absolute path
	Tokens
}

// File holds the Login of one gateway address. Several processes may use it at a time.
type File struct{ address, path string }

// FileOf returns the file of an address, in the user's configuration directory. It need not exist.
func FileOf(address string) (File, error) {
	base, err := os.UserConfigDir()
	if err != nil {
		return File{}, fmt.Errorf("finding the place for logins: %w", err)
	}
	return File{address, filepath.Join(base, "skein", "logins", url.QueryEscape(address)+".json")}, nil
}

// ErrNoLogin is the error for an address without a stored login.
var ErrNoLogin = errors.New("there is no login")

// Read returns the login, or an error with ErrNoLogin.
func (f File) Read() (*Login, error) {
	info, err := os.Stat(f.path)
	if err != nil { // The directory may also be another user's.
		return nil, fmt.Errorf("%w for %s; run skein login", ErrNoLogin, f.address)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("other users have access to the login in %s; run chmod 600 on it, or skein logout", f.path)
	}
	return f.decode()
}

func (f File) decode() (*Login, error) {
	text, err := os.ReadFile(f.path)
	if err != nil {
		return nil, fmt.Errorf("reading the login: %w", err)
	}
	var l Login
	if json.Unmarshal(text, &l) != nil || l.Address != f.address || !isJWT(l.Bearer) {
		return nil, fmt.Errorf("%s is not a login for %s; run skein login or skein logout", f.path, f.address)
	}
	return &l, nil
}

// locked runs change while no other process or goroutine changes the file. The lock's file is never removed,
// because two processes could then lock different files.
func (f File) locked(ctx context.Context, change func() error) error {
	if err := os.MkdirAll(filepath.Dir(f.path), 0o700); err != nil {
		return fmt.Errorf("making the directory of logins: %w", err)
	}
	waiting, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	lock := flock.New(f.path + ".lock")
	if _, err := lock.TryLockContext(waiting, 20*time.Millisecond); err != nil {
		return fmt.Errorf("locking %s: %w", lock.Path(), err)
	}
	return errors.Join(change(), lock.Close())
}

// replace writes the whole file or nothing. The caller holds the lock.
func (f File) replace(l *Login) error {
	text, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	next := f.path + ".new"
	_ = os.Remove(next) // A crash may have left it. Otherwise the next step reports the problem.
	out, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		_, err = out.Write(append(text, '\n'))
		err = errors.Join(err, out.Sync(), out.Close())
	}
	if err == nil {
		err = os.Rename(next, f.path)
	}
	if err != nil {
		_ = os.Remove(next) // The first error says more.
		return fmt.Errorf("storing the login: %w", err)
	}
	return nil
}

// Write stores a login in place of an earlier one.
func (f File) Write(ctx context.Context, l *Login) error {
	return f.locked(ctx, func() error { return f.replace(l) })
}

// Remove deletes the login and returns it, or nil if it is damaged. Without a file, the error has ErrNoLogin.
func (f File) Remove(ctx context.Context) (l *Login, err error) {
	if _, err := f.Read(); errors.Is(err, ErrNoLogin) {
		return nil, err
	}
	err = f.locked(ctx, func() error {
		l, _ = f.decode()
		if err := os.Remove(f.path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
	return l, err
}

// Token returns a token of a login that Read has returned, and refreshes it if it is about to expire.
// It fails if the file has another user's login by now, or one for another provider or transport.
func (f File) Token(ctx context.Context, of *Login) (string, error) {
	read := func() (*Login, error) {
		l, err := f.Read()
		if err == nil && (l.Subject != of.Subject || l.TLS != of.TLS || !SameProvider(l.Provider, of.Provider)) {
			err = fmt.Errorf("another login for %s has replaced the one that this command began with", f.address)
		}
		return l, err
	}
	l, err := read()
	if err == nil && !time.Now().Before(l.Stale) {
		// A provider may end the whole login if it sees a refresh token twice.
		err = f.locked(ctx, func() (err error) {
			if l, err = read(); err != nil || time.Now().Before(l.Stale) {
				return err
			}
			return f.refresh(ctx, l)
		})
	}
	if err != nil {
		return "", err
	}
	return l.Bearer, nil
}

// refresh updates a login and its file. A token that has not expired outlasts an outage of the provider.
func (f File) refresh(ctx context.Context, l *Login) error {
	failure := errors.New("the provider has issued no refresh token, which needs the scope offline_access")
	ended := l.Refresh == ""
	if !ended {
		p, err := NewProvider(l.Provider, l.ProviderCA)
		if err != nil {
			return err
		}
		old := l.Tokens
		l.Tokens, failure = p.refresh(ctx, old)
		if l.Tokens != old {
			if err := f.replace(l); err != nil {
				return err
			}
		}
		ended = refused(failure, "invalid_grant")
	}
	switch {
	case failure == nil, !refused(failure, "invalid_grant") && time.Now().Before(l.Expires):
		return nil
	case ended:
		return fmt.Errorf("the login for %s has ended; run skein login (%w)", f.address, failure)
	}
	return fmt.Errorf("the login for %s cannot be refreshed: %w", f.address, failure)
}

// SameProvider reports whether a token for a is also valid for b.
func SameProvider(a, b signon.Info) bool {
	return a.Issuer == b.Issuer && a.ClientID == b.ClientID && a.Audience == b.Audience
}
