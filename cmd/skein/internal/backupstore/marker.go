package backupstore

import (
	"context"
	"fmt"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// Two markers say that a location takes only encrypted backups. Releases up to 0.4 take them for the latest manifests.
// The format of the last one makes them refuse to restore or prune. Their backup skips it, and would add
// plaintext, so the other marker poses as the backup of another cluster.
const (
	formatMarker  = "manifest-99999999T999999.999Z.json"
	clusterMarker = "manifest-99999999T999999.998Z.json"
	markerContent = `{"note": "This is no backup. It keeps unencrypted backups out of this location.", "catalog": {"cluster_id": "encrypted"}}`
)

// ErrEncrypted says that a store without recipients may not write to a location.
var ErrEncrypted = sqlstate.New(sqlstate.ObjectInUse, "it takes no backup without --encrypt-to").
	WithHint("Pass --encrypt-to with each recipient. Unencrypted backups need another location.")

// IsMarker reports whether a name that looks like a manifest's is that of a marker.
func IsMarker(name string) bool { return name == formatMarker || name == clusterMarker }

// Mark writes a file whose content never changes. In a bucket it renews an existing one, which might otherwise expire.
func (s *Store) Mark(ctx context.Context, name string, content []byte) error {
	exists, err := s.Exists(ctx, name)
	if err != nil || exists && !store.IsObject(s.root) {
		return err
	}
	if err = s.Write(ctx, name, content); exists { // A bucket may forbid overwriting.
		return nil
	}
	return err
}

// MarkEncrypted writes the markers.
func (s *Store) MarkEncrypted(ctx context.Context) error {
	mark := func(name string, format int) error {
		return s.Mark(ctx, name, Envelope(format, "backup", []byte(markerContent)))
	}
	if err := mark(formatMarker, documentFormat); err != nil {
		return err
	}
	return mark(clusterMarker, 1)
}

// RefusePlaintext fails with ErrEncrypted if the location is marked, and the store has no recipients.
func (s *Store) RefusePlaintext(ctx context.Context) error {
	if s.keys.Encrypts() {
		return nil
	}
	marked, err := s.Exists(ctx, formatMarker)
	if marked {
		return fmt.Errorf("%s is encrypted: %w", s.root, ErrEncrypted)
	}
	return err
}
