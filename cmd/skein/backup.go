package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"skein/cmd/skein/internal/backup"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/cli/client"
)

func newBackup() *cobra.Command {
	var o backup.Options
	cmd := &cobra.Command{
		Use:   "backup DEST",
		Short: "Copy a snapshot of a running cluster to a folder or to S3",
		Long: "Copies the tables, views, sequences, users, grants and settings as of one moment, while the cluster keeps working.\n" +
			"DEST is a folder on this machine or s3://bucket/prefix. Rows that DEST has intact are not copied again, so the same\n" +
			"command takes an incremental backup or resumes an interrupted one. It needs a superuser or a member of pg_backup.\n" +
			"With --follow it then archives all changes until it is stopped, so that any later moment can be restored.",
	}
	cmd.Flags().IntVar(&o.Keep, "keep", 0, "afterwards delete all but the latest N backups in DEST; 0 keeps all")
	cmd.Flags().Var(backup.Retention{Period: (*backup.Period)(&o.KeepFor)}, "keep-for",
		"delete the backups and archived changes that no moment of this period needs, such as '7 days'")
	cmd.Flags().Var(backup.Retention{Period: (*backup.Period)(&o.ReuseFor)}, "reuse-for",
		"copy unchanged rows again once their file is this old; by default --keep-for, or without that 30 days in a bucket")
	o.EraseAfter = 30 * 24 * time.Hour
	cmd.Flags().Var(backup.Delay{Period: (*backup.Period)(&o.EraseAfter)}, "erase-after",
		"copy a file again without its deleted rows once it has had any for this long; 0 leaves no deleted row in the new backup, "+
			"and is the default in a location of release 0.6 or earlier until a longer period is passed once")
	cmd.Flags().BoolVar(&o.CheckAll, "check-all", false, "in a bucket, download and verify every file that is reused, and not only a sample")
	return withBackupFlags(cmd, &o, func(ctx context.Context, o backup.Options) error {
		switch {
		case o.Keep < 0:
			return errors.New("--keep may not be negative")
		case o.Manifest != "":
			return errors.New("--manifest needs --verify")
		}
		return backup.Run(ctx, o)
	})
}

// withBackupFlags adds what backup and restore share, and makes the command call run.
func withBackupFlags(cmd *cobra.Command, o *backup.Options, run func(context.Context, backup.Options) error) *cobra.Command {
	var addr string
	var verify, list bool
	var exclude, recipients, identities []string
	f := cmd.Flags()
	f.SortFlags = false
	f.StringArrayVar(&exclude, "exclude", nil, "leave out this table or view, name or schema.name, where * matches any text; may be repeated")
	following := &followFlags{}
	if cmd.Name() == "backup" {
		following = addFollow(cmd)
		f.StringArrayVar(&recipients, "encrypt-to", nil, "encrypt to this public key of age, or to those in this file; may be repeated")
	}
	f.StringArrayVar(&identities, "identity", nil, "file with private keys of age, to restore or verify an encrypted backup; may be repeated; or put the keys into "+backupstore.IdentityVariable)
	f.BoolVar(&verify, "verify", false, "only check a backup and the archive against their checksums; needs no server")
	f.BoolVar(&list, "list", false, "only list the backups and the spans of the archive; needs no server")
	f.StringVar(&o.Manifest, "manifest", "", "backup to read, as --list names it; empty for the latest")
	f.IntVar(&o.Jobs, "jobs", min(runtime.GOMAXPROCS(0), 8), "files to copy at a time")
	f.DurationVar(&o.Retry, "retry", 2*time.Minute, "how long to retry when the connection or the cluster fails")
	f.BoolVarP(&o.Quiet, "quiet", "q", false, "show no progress")
	f.StringVar(&o.S3.Endpoint, "s3-endpoint", os.Getenv("SKEIN_S3_ENDPOINT"), "URL of an S3-compatible store, empty for AWS")
	f.StringVar(&o.S3.Region, "s3-region", os.Getenv("SKEIN_S3_REGION"), "region of the bucket; with --s3-endpoint, empty for us-east-1")
	f.StringVar(&o.S3.URLStyle, "s3-url-style", os.Getenv("SKEIN_S3_URL_STYLE"), "path or virtual; empty for path with --s3-endpoint and virtual without")
	f.StringVar(&o.S3.Credentials, "s3-credentials", os.Getenv("SKEIN_S3_CREDENTIALS"), "static for the access key, or chain for AWS's variables, profiles, web identity and instance roles; empty for static")
	f.StringVar(&o.S3.AccessKeyID, "s3-access-key-id", os.Getenv("SKEIN_S3_ACCESS_KEY_ID"), "id of the access key; set its secret as SKEIN_S3_SECRET_ACCESS_KEY")
	addAddr(cmd, &addr)
	cmd.MarkFlagsMutuallyExclusive("verify", "list", "exclude")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) != 1 || args[0] == "":
			return fmt.Errorf("name one folder or s3://bucket/prefix, as in: skein %s /backups/skein", cmd.Name())
		case o.Jobs < 1:
			return errors.New("--jobs must be at least 1")
		case cmd.Name() == "backup" && !verify && !list && len(identities) > 0 && len(recipients) == 0:
			return errors.New("--identity does not encrypt a backup; pass the public key with --encrypt-to")
		}
		var err error
		o.Keys, err = backupstore.ParseKeys(recipients, identities, os.Getenv(backupstore.IdentityVariable))
		if err != nil {
			return err
		}
		for _, text := range exclude {
			pattern, err := backup.ParsePattern(text)
			if err != nil {
				return err
			}
			o.Exclude = append(o.Exclude, pattern)
		}
		o.Location, o.Release, o.Out, o.Status = args[0], version(), cmd.OutOrStdout(), cmd.ErrOrStderr()
		o.EraseAfterGiven = f.Changed("erase-after")
		o.S3.SecretAccessKey, o.S3.SessionToken = os.Getenv("SKEIN_S3_SECRET_ACCESS_KEY"), os.Getenv("SKEIN_S3_SESSION_TOKEN")
		if verify && o.To != 0 {
			return backup.VerifyMoment(cmd.Context(), *o)
		}
		if verify {
			return backup.Verify(cmd.Context(), *o)
		}
		if list {
			return backup.List(cmd.Context(), *o)
		}
		if following.on {
			return following.run(cmd, addr, *o)
		}
		access, err := accessOf(cmd)
		if err != nil {
			return err
		}
		o.Dial = func() (*client.Client, error) { return client.DialAs(addr, access) }
		return run(cmd.Context(), *o)
	}
	addData(cmd, &addr, cmd.Name() == "restore")
	cmd.MarkFlagsMutuallyExclusive("verify", "list", "data")
	return cmd
}
