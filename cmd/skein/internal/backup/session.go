package backup

import (
	"context"
	"strconv"
	"time"

	"skein/internal/cli/client"
)

// connect opens a session that depends on no default. Every session of a backup or restore comes from it.
func (o Options) connect(ctx context.Context) (*client.Client, error) {
	c, err := o.Dial()
	if err != nil {
		return nil, err
	}
	if err := c.OverrideDefaults(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// inSession calls f with a session of its own.
func (o Options) inSession(ctx context.Context, f func(*client.Client) error) error {
	c, err := o.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return f(c)
}

// clusterTime reads the clock that dates backups. They are compared with the moments of an archive, so this machine's does not do.
func clusterTime(ctx context.Context, c *client.Client) (time.Time, error) {
	text, err := c.Ask(ctx, "SELECT (extract(epoch FROM now()) * 1000000)::bigint")
	if err != nil {
		return time.Time{}, err
	}
	micros, err := strconv.ParseInt(text, 10, 64)
	return time.UnixMicro(micros).UTC(), err
}
