package main

import (
	"log/slog"
	"os"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/app"
	"skein/gateway/auth"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/cli/config"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func newUser() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "Look after the users of a cluster",
		Long: "Makes, changes and lists users, as CREATE USER, ALTER USER, DROP USER and the table skein.users do, by way of a\n" +
			"gateway. With --worker the worker at that address is asked, as one of the cluster's own tools: that is how the\n" +
			"first user is made, and a password replaced that everybody has forgotten. Passwords are hashed before they are sent.",
	}
	cmd.AddCommand(newUserAdd(), newUserPassword(), newUserDrop(),
		printing("list", "List the users", "SELECT user_name, superuser, has_password FROM skein.users ORDER BY user_name"))
	return cmd
}

// userTarget is where commands about users are sent: a gateway, or a worker.
type userTarget struct{ addr, worker string }

func (u *userTarget) flags(cmd *cobra.Command) {
	addAddr(cmd, &u.addr)
	cmd.Flags().StringVar(&u.worker, "worker", "", "Flight address of a worker to ask instead of a gateway")
	config.SecretFlag(cmd.Flags())
	config.NodeTLSFlags(cmd.Flags())
}

// run sends the statement to the gateway, or the request to the worker.
func (u *userTarget) run(cmd *cobra.Command, statement, command string, request any) error {
	if u.worker == "" {
		return withServer(cmd, u.addr, func(c *client.Client) error {
			_, err := c.Exec(cmd.Context(), statement)
			return err
		})
	}
	tools, logger, err := nodeTools(cmd)
	if err != nil {
		return err
	}
	return app.ChangeUsers(cmd.Context(), tools, u.worker, command, request, logger)
}

func nodeTools(cmd *cobra.Command) (config.NodeTools, *slog.Logger, error) {
	tools, err := config.LoadNodeTools(cmd.Flags(), os.Environ())
	settings := config.Process{LogLevel: config.ToolLogLevel, LogFormat: config.DefaultLogFormat}
	return tools, settings.NewLogger(os.Stderr), err
}

// put reads a new password, and sets it through the request or the statement. The statement is passed without its
// PASSWORD clause.
func (u *userTarget) put(cmd *cobra.Command, file, statement string, request metastore.PutUser) error {
	password, err := readNewPassword(file, request.Name)
	if err != nil {
		return err
	}
	secret, err := auth.NewSecret(password)
	if err != nil {
		return err
	}
	if u.worker == "" {
		return withServer(cmd, u.addr, func(c *client.Client) error {
			_, err := c.Exec(cmd.Context(), statement+" PASSWORD "+sqllex.QuoteString(string(secret)))
			if sqlstate.CodeOf(err) == sqlstate.InvalidParameter { // A gateway before 0.4 takes no verifier.
				_, err = c.Exec(cmd.Context(), statement+" PASSWORD "+sqllex.QuoteString(secret.Hash()))
			}
			return err
		})
	}
	tools, logger, err := nodeTools(cmd)
	if err != nil {
		return err
	}
	request.RequestID, request.PasswordHash = uuid.NewString(), new(string(secret))
	return app.ChangeUsers(cmd.Context(), tools, u.worker, metastore.CmdPutUser, request, logger)
}

func newUserAdd() *cobra.Command {
	var target userTarget
	var file string
	var superuser bool
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Make a user", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			statement := "CREATE USER " + sqllex.QuoteName(args[0])
			if superuser {
				statement += " SUPERUSER"
			}
			return target.put(cmd, file, statement, metastore.PutUser{Name: args[0], Create: true, Superuser: &superuser})
		},
	}
	target.flags(cmd)
	cmd.Flags().BoolVar(&superuser, "superuser", false, "one who administers the cluster, as the first user must")
	cmd.Flags().StringVar(&file, "new-password-file", "", "file with the password, which may also be in "+newPasswordVariable+", or is asked for")
	return cmd
}

func newUserPassword() *cobra.Command {
	var target userTarget
	var file string
	cmd := &cobra.Command{
		Use: "password NAME", Short: "Give a user another password", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return target.put(cmd, file, "ALTER USER "+sqllex.QuoteName(args[0]), metastore.PutUser{Name: args[0]})
		},
	}
	target.flags(cmd)
	cmd.Flags().StringVar(&file, "new-password-file", "", "file with the password, which may also be in "+newPasswordVariable+", or is asked for")
	return cmd
}

func newUserDrop() *cobra.Command {
	var target userTarget
	cmd := &cobra.Command{
		Use: "drop NAME", Short: "Remove a user", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return target.run(cmd, "DROP USER "+sqllex.QuoteName(args[0]), metastore.CmdDropUser,
				metastore.DropUser{RequestID: uuid.NewString(), Name: args[0]})
		},
	}
	target.flags(cmd)
	return cmd
}
