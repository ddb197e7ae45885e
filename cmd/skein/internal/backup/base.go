package backup

import (
	"context"
	"encoding/json"
	"time"

	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Chain places a base backup in an archive.
type Chain struct {
	ID string `json:"id"`
	// Moment is the time of the backup, in Unix microseconds by the cluster's clock.
	Moment int64 `json:"moment"`
	// NextRecord is the number of the record that begins at Moment.
	NextRecord int64 `json:"next_record"`
}

// TakeBase takes a backup as of the chain's moment, at which the cluster had the catalog c, and returns the name of its
// manifest. The caller must keep the history of that moment from expiring. It leaves c alone, and prunes nothing.
func TakeBase(ctx context.Context, o Options, c *metastore.MetaSnapshot, chain Chain) (string, error) {
	m := &manifest{Taken: time.UnixMicro(chain.Moment).UTC(), Release: o.Release, Chain: &chain}
	for _, p := range o.Exclude {
		m.Patterns = append(m.Patterns, p.text)
	}
	text, err := json.Marshal(c) // Excluding changes the definitions in place, so it needs a deep copy.
	if err == nil {
		err = json.Unmarshal(text, &m.Catalog)
	}
	if err != nil {
		return "", err
	}
	b := newBackup(o)
	b.moment = chain.Moment
	b.to, err = openLocation(ctx, o, true)
	if err != nil {
		return "", err
	}
	defer b.to.store.Close()
	b.meter = o.startMeter("backup", 0)
	err = b.runBase(ctx, m)
	b.meter.Stop()
	if err != nil {
		return "", err
	}
	return m.name, b.report(m)
}

func (b *backup) runBase(ctx context.Context, m *manifest) error {
	inSession := func(f func(context.Context, *client.Client) error) error {
		again := func(err error) bool { return client.MayRepeat(err) || sqlstate.CodeOf(err) == sqlstate.SessionExpired }
		return b.retry(ctx, "trying again", again, func() error {
			c, err := b.connect(ctx)
			if err != nil {
				return err
			}
			defer c.Close()
			now, err := dumpCatalog(ctx, c)
			if err != nil {
				return err
			} else if now.ClusterID != m.cluster() {
				return errOtherCluster
			}
			return f(ctx, c)
		})
	}
	if err := inSession(b.fetchSecret); err != nil {
		return err
	}
	if err := b.prepare(ctx, m); err != nil {
		return err
	}
	if err := inSession(func(ctx context.Context, c *client.Client) error { return b.copyTables(ctx, c, m) }); err != nil {
		return err
	}
	if b.Confirm != nil {
		if err := inSession(b.Confirm); err != nil {
			return err
		}
	}
	if err := checkSizes(m.Catalog); err != nil {
		b.note("only --continue-on-error can restore this base backup, so it replaces no older one: %v", err)
	}
	return b.complete(ctx, m)
}
