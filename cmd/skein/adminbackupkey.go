package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/backupstore"
)

func newBackupKey() *cobra.Command {
	return &cobra.Command{
		Use:   "backup-key FILE",
		Short: "Make a key pair for encrypted backups",
		Long: "Writes a new private key of age to FILE, which must not exist, and prints its public key. It needs no server.\n" +
			"Pass the public key to skein backup --encrypt-to, and FILE to skein restore --identity. Keep FILE away from the\n" +
			"cluster and its backups. Without it, nobody can restore them.",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			identity, recipient, err := backupstore.NewKeyPair()
			if err != nil {
				return err
			}
			f, err := os.OpenFile(args[0], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
			if err != nil {
				return fmt.Errorf("the key needs a new file: %w", err)
			}
			_, err = fmt.Fprintf(f, "# public key: %s\n%s\n", recipient, identity)
			if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
				return errors.Join(err, os.Remove(args[0]))
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), recipient)
			return err
		},
	}
}
