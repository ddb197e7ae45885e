package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"skein/cmd/skein/internal/backupstore"
)

// CheckLocation fails if the location would refuse a backup of a cluster with these options.
func CheckLocation(ctx context.Context, o Options, cluster string) error {
	l, err := openLocation(ctx, o, true)
	if err != nil {
		return err
	}
	defer l.store.Close()
	_, err = l.admit(ctx, cluster)
	return err
}

// admit refuses a cluster that neither owns the location nor succeeds its owner, and an unencrypted backup to
// an encrypted location. It returns the latest readable manifest, if there is one.
func (l *location) admit(ctx context.Context, cluster string) (*manifest, error) {
	if err := l.store.RefusePlaintext(ctx); err != nil {
		return nil, err
	}
	var cold error
	for _, name := range slices.Backward(l.manifests) {
		m, err := l.readManifest(ctx, name)
		switch {
		case backupstore.IsCold(err):
			cold = cmp.Or(cold, err)
			continue
		case isDamage(err): // Pruning reports damage.
			continue
		case err != nil:
			return nil, err
		case m.encrypted != nil && !l.store.Keys().Encrypts(): // The markers are lost.
			return nil, fmt.Errorf("%s is encrypted: %w", l.root, backupstore.ErrEncrypted)
		}
		return m, l.checkOwner(ctx, cluster, m, cold)
	}
	return nil, l.checkOwner(ctx, cluster, nil, cold)
}
