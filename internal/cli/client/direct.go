package client

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// fetch opens the stream of an endpoint, at the server or at the first available worker that has the rows. Connections to
// workers stay open until Close.
func (c *Client) fetch(ctx context.Context, e *flight.FlightEndpoint) (reader *flight.Reader, err error) {
	if len(e.GetLocation()) == 0 {
		return c.sql.DoGet(ctx, e.GetTicket())
	}
	for _, location := range e.GetLocation() {
		var other *Client
		if other, err = c.at(location.GetUri()); err != nil {
			return nil, err
		}
		if reader, err = other.sql.DoGet(ctx, e.GetTicket()); status.Code(err) != codes.Unavailable {
			break
		}
	}
	return reader, err
}

// at is the connection to another address.
func (c *Client) at(uri string) (*Client, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if other := c.others[uri]; other != nil {
		return other, nil
	}
	other, err := Dial(uri)
	if err != nil {
		return nil, err
	}
	if c.others == nil {
		c.others = make(map[string]*Client)
	}
	c.others[uri] = other
	return other, nil
}

// Close ends the connections.
func (c *Client) Close() error {
	if c.watchdog != nil {
		c.watchdog.stop()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := []error{c.sql.Close()}
	for _, other := range c.others {
		errs = append(errs, other.Close())
	}
	c.others = nil
	return errors.Join(errs...)
}
