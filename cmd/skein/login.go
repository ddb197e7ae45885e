package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/signin"
	"skein/internal/base/signon"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

func newLogin() *cobra.Command {
	var addr, providerCA, secretFile string
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Log in to a gateway by single sign-on",
		Long: "Prints a page of the gateway's provider and a code. Confirm the code there, in a browser on any machine.\n" +
			"Later commands for the same address use that login, unless they get a user or a token.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withExitCode(login(cmd, addr, providerCA, secretFile))
		},
	}
	addServer(cmd, &addr)
	cmd.Flags().Lookup("insecure").Usage = "take any certificate of the gateway"
	cmd.Flags().StringVar(&providerCA, "oidc-ca", "", "PEM file with the CA of the provider's certificate, empty for the system's")
	cmd.Flags().StringVar(&secretFile, "client-secret-file", "", "file with the secret of Skein's client at the provider; a public client has none")
	return cmd
}

// clientSecret returns the secret in a file, or none for "". It is never taken from the environment, because it goes to
// whichever provider the gateway names.
func clientSecret(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("reading the client secret: %w", err)
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

func login(cmd *cobra.Command, addr, providerCA, secretFile string) error {
	ctx := cmd.Context()
	secret, err := clientSecret(secretFile)
	if err != nil {
		return err
	}
	access, err := transportOf(cmd)
	if err != nil {
		return err
	}
	gateway, err := access.Gateway(addr)
	if err != nil {
		return err
	}
	file, err := signin.FileOf(gateway.HostPort)
	if err != nil {
		return err
	}
	if earlier, err := file.Read(); err == nil && followLogin(&access, &gateway, earlier) && providerCA == "" {
		providerCA = earlier.ProviderCA
	}
	if !gateway.Private() {
		return fmt.Errorf("the token would go to %s unencrypted; use grpc+tls://", gateway.HostPort)
	}
	l := &signin.Login{Address: gateway.HostPort, TLS: gateway.TLS}
	l.CA, err = absolute(access.CA)
	if err != nil {
		return err
	}
	l.ProviderCA, err = absolute(providerCA)
	if err != nil {
		return err
	}
	l.Provider, err = signOnOf(ctx, addr, access)
	if err != nil {
		return err
	}
	if l.Provider.Issuer == "" {
		return fmt.Errorf("the gateway at %s has no single sign-on; connect with --user, or set its oidc_issuer", gateway.HostPort)
	}
	l.Provider.ClientSecret = cmp.Or(l.Provider.ClientSecret, secret)
	provider, err := signin.NewProvider(l.Provider, l.ProviderCA)
	if err != nil {
		return err
	}
	l.Tokens, err = provider.Device(ctx, func(page, code string) {
		cmd.PrintErrf("To log in to %s, open this page:\n\n    %s\n\nand confirm the code %s\n", gateway.HostPort, page, code)
	})
	if err != nil {
		return err
	}
	access.Bearer = client.NewBearer(func(context.Context) (string, error) { return l.Bearer, nil })
	user, err := userOf(ctx, addr, access)
	if err == nil {
		err = file.Write(ctx, l)
	}
	if err != nil {
		_ = provider.Revoke(ctx, l.Tokens) // Nobody has kept the token.
		return err
	}
	cmd.PrintErrf("Logged in to %s as %s.\n", gateway.HostPort, render.EscapeName(user))
	if l.Refresh == "" {
		cmd.PrintErrf("The provider has issued no refresh token, so this login ends at %s.\n", l.Expires.Format("2006-01-02 15:04:05 MST"))
	}
	for _, variable := range []string{userVariable, tokenVariable, tokenFileVariable} {
		if os.Getenv(variable) != "" {
			cmd.PrintErrf("Commands do not use this login while %s is set.\n", variable)
		}
	}
	return nil
}

// absolute is filepath.Abs, but keeps "".
func absolute(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	return filepath.Abs(path)
}

// signOnOf asks a gateway for its provider. The access has no credentials.
func signOnOf(ctx context.Context, addr string, access client.Access) (_ signon.Info, err error) {
	c, err := client.DialAs(addr, access)
	if err != nil {
		return signon.Info{}, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return c.SignOn(ctx)
}

// userOf asks a gateway as which user it authenticates the client.
func userOf(ctx context.Context, addr string, access client.Access) (_ string, err error) {
	c, err := client.DialAs(addr, access)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return c.Ask(ctx, "SELECT session_user")
}

func newLogout() *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "logout",
		Short: "Delete the login of skein login, and revoke it at the provider",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return logout(cmd, addr) },
	}
	addAddress(cmd, &addr)
	return cmd
}

func logout(cmd *cobra.Command, addr string) error {
	gateway, err := client.Access{}.Gateway(addr)
	if err != nil {
		return err
	}
	file, err := signin.FileOf(gateway.HostPort)
	if err != nil {
		return err
	}
	l, err := file.Remove(cmd.Context())
	if errors.Is(err, signin.ErrNoLogin) {
		cmd.PrintErrf("There is no login for %s.\n", gateway.HostPort)
		return nil
	}
	if err != nil {
		return err
	}
	cmd.PrintErrf("Logged out of %s.\n", gateway.HostPort)
	if l == nil {
		return nil
	}
	provider, err := signin.NewProvider(l.Provider, l.ProviderCA)
	if err == nil {
		err = provider.Revoke(cmd.Context(), l.Tokens)
	}
	if err != nil {
		cmd.PrintErrf("The refresh token is deleted, but not revoked: %s\n", printable(err.Error()))
	}
	return nil
}

func newPrintToken() *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Print a current token of skein login, for other programs",
		Long: "Prints the provider's token, which is also the password for PostgreSQL clients:\n\n" +
			"    PGPASSWORD=$(skein token) psql -U ann@example.com ...\n\n" +
			"Exit codes: 2 when the gateway does not answer, 5 when no login applies to it, 1 after another failure.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return withExitCode(printToken(cmd, addr)) },
	}
	addServer(cmd, &addr)
	cmd.Flags().Lookup("insecure").Usage = "take any certificate of the gateway"
	return cmd
}

func printToken(cmd *cobra.Command, addr string) error {
	access, err := transportOf(cmd)
	if err != nil {
		return err
	}
	source, err := storedLogin(addr, &access)
	if err != nil {
		return err
	}
	token, err := source(cmd.Context())
	if err != nil {
		return err
	}
	if token == "" {
		return fmt.Errorf("%w, because the gateway at %s has no single sign-on", signin.ErrNoLogin, addr)
	}
	_, err = fmt.Fprintln(cmd.OutOrStdout(), token)
	return err
}

func withExitCode(err error) error {
	if _, down := errors.AsType[*client.UnreachableError](err); down {
		return exitError{exitUnreachable, err}
	}
	if errors.Is(err, signin.ErrNoLogin) {
		return exitError{exitNoLogin, err}
	}
	return err
}
