package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"skein/cmd/skein/internal/signin"
	"skein/internal/cli/client"
	"skein/internal/cli/config"
)

// Environment variables that substitute for client flags. A password or token has no flag, because other users of the
// machine could see it.
const (
	addrVariable        = "SKEIN_ADDR"
	userVariable        = "SKEIN_USER"
	passwordVariable    = "SKEIN_PASSWORD"
	tokenVariable       = "SKEIN_TOKEN"
	tokenFileVariable   = "SKEIN_TOKEN_FILE"
	newPasswordVariable = "SKEIN_NEW_PASSWORD"
)

// addAddress adds the flag for the server's address.
func addAddress(cmd *cobra.Command, addr *string) {
	initial := config.DefaultFlight
	if v := os.Getenv(addrVariable); v != "" {
		initial = v
	}
	cmd.Flags().StringVar(addr, "addr", initial, "server to connect to: host:port, or grpc+tls://host:port with TLS; "+addrVariable+" sets the default")
}

// addServer adds the flags for the server's address and transport.
func addServer(cmd *cobra.Command, addr *string) {
	addAddress(cmd, addr)
	cmd.Flags().String("tls-ca", "", "PEM file with the CA of the server's certificate, empty for the system's; turns on TLS")
	cmd.Flags().Bool("insecure", false, "take any certificate, and send a password or a given token without TLS")
}

// addAddr adds the flags of addServer, and the flags for the client's credentials.
func addAddr(cmd *cobra.Command, addr *string) {
	addServer(cmd, addr)
	f := cmd.Flags()
	f.String("user", os.Getenv(userVariable), "user to log in as; "+userVariable+" sets the default")
	f.String("password-file", "", "file with the password, which may also be in "+passwordVariable+", or is asked for")
	f.String("token-file", os.Getenv(tokenFileVariable), "file with a token of single sign-on, which may also be in "+tokenVariable+"; "+tokenFileVariable+" sets the default")
}

// dialServer connects to the server of the flags that addAddr has added.
func dialServer(cmd *cobra.Command, addr string) (*client.Client, error) {
	access, err := accessOf(cmd)
	if err != nil {
		return nil, err
	}
	return client.DialAs(addr, access)
}

// transportOf returns the connection settings from the flags of addServer, without credentials.
func transportOf(cmd *cobra.Command) (a client.Access, _ error) {
	var errs [2]error
	a.CA, errs[0] = cmd.Flags().GetString("tls-ca")
	a.Insecure, errs[1] = cmd.Flags().GetBool("insecure")
	return a, errors.Join(errs[:]...)
}

// accessOf returns the connection settings from the flags of addAddr. Credentials come from flags, else variables, else
// `skein login`.
func accessOf(cmd *cobra.Command) (client.Access, error) {
	return accessAt(cmd, cmd.Flags().Lookup("addr").Value.String())
}

// accessAt is accessOf for one of several addresses.
func accessAt(cmd *cobra.Command, addr string) (client.Access, error) {
	f := cmd.Flags()
	text := func(flag string) string { return f.Lookup(flag).Value.String() }
	a, err := transportOf(cmd)
	if err != nil || f.Changed("data") {
		return a, err
	}
	user, file, token := text("user"), text("token-file"), os.Getenv(tokenVariable)
	switch {
	case f.Changed("user") && f.Changed("token-file"):
		return a, errors.New("give --user or --token-file, not both; a token names its user")
	case f.Changed("user"):
		file, token = "", ""
	case f.Changed("token-file") && file == "":
		return a, errors.New("--token-file is empty; give the path of a file")
	case f.Changed("token-file"):
		user = ""
	case user != "" && file+token != "", file != "" && token != "":
		return a, fmt.Errorf("set only one of %s, %s and %s, or choose with --user or --token-file", userVariable, tokenVariable, tokenFileVariable)
	}
	var source tokenSource
	switch {
	case user != "":
		a.User = user
		a.Password, err = readPassword(text("password-file"), passwordVariable, fmt.Sprintf("Password of %s: ", user), "--password-file")
		return a, err
	case file != "":
		source = tokenFile(file)
	case token != "":
		source = func(context.Context) (string, error) { return checkedToken(token, tokenVariable) }
	default:
		if source, err = storedLogin(addr, &a); errors.Is(err, signin.ErrNoLogin) {
			return a, nil
		}
	}
	a.Bearer = client.NewBearer(source)
	return a, err
}

// readPassword takes a password from a file, a variable or the terminal.
func readPassword(file, variable, prompt, flag string) (string, error) {
	if file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("reading the password: %w", err)
		}
		return strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r"), nil
	}
	if v := os.Getenv(variable); v != "" {
		return v, nil
	}
	if !isTerminal(os.Stdin) {
		return "", fmt.Errorf("give the password with %s or in %s, or on a terminal", flag, variable)
	}
	return askPassword(prompt)
}

func askPassword(prompt string) (string, error) {
	if _, err := fmt.Fprint(os.Stderr, prompt); err != nil {
		return "", err
	}
	text, err := term.ReadPassword(int(os.Stdin.Fd()))
	if _, perr := fmt.Fprintln(os.Stderr); err == nil {
		err = perr
	}
	if err != nil {
		return "", fmt.Errorf("reading the password: %w", err)
	}
	return string(text), nil
}

// readNewPassword is readPassword for a new password, which a terminal prompts for twice.
func readNewPassword(file, user string) (string, error) {
	prompt := fmt.Sprintf("New password of %s: ", user)
	password, err := readPassword(file, newPasswordVariable, prompt, "--new-password-file")
	if err != nil {
		return "", err
	}
	if file == "" && os.Getenv(newPasswordVariable) == "" {
		again, err := askPassword("Repeat the password: ")
		if err != nil {
			return "", err
		}
		if again != password {
			return "", errors.New("the passwords do not match")
		}
	}
	return password, nil
}
