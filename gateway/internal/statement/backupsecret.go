package statement

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/sqlstate"
)

// BackupSecret returns to a member of pg_backup the secret with which an encrypted backup names its files.
// It is derived from the newest signing key, and signs nothing that a node accepts.
func BackupSecret(ctx context.Context, e *Executor) (secret []byte, err error) {
	id, text := cluster.NewID(), "BACKUP SECRET"
	err = e.track(ctx, nil, tracking{}, id, "call", text, new(int64), func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
		if err := e.requireBackup(ctx, tx, "back up or restore the cluster"); err != nil {
			return err
		}
		keys := e.cluster.Current().Meta.Keys
		if len(keys) == 0 {
			return sqlstate.New(sqlstate.CannotConnectNow, "the cluster's signing key is not known yet").WithHint("Retry when the cluster has started.")
		}
		secret, err = hkdf.Key(sha256.New, keys[len(keys)-1].Secret, nil, "skein backup file names", sha256.Size)
		return err
	})
	e.record(ctx, nil, audit.Call, id, text, err)
	return secret, err
}
