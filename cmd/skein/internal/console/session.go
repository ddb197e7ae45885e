package console

import (
	"context"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/protobuf/proto"

	"skein/sqlstate"
)

// login exchanges a user name and a password for a token, with Flight's handshake.
func (c *Console) login(ctx context.Context, req *request) (any, error) {
	who := callerOf(ctx)
	who.token = ""
	payload, err := proto.Marshal(&flight.BasicAuth{Username: req.User, Password: req.Password})
	if err != nil {
		return nil, err
	}
	stream, err := c.client.Client.Handshake(ctx)
	if err != nil {
		return nil, err
	}
	// After io.EOF, Recv returns the gateway's answer.
	if err := stream.Send(&flight.HandshakeRequest{Payload: payload}); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	answer, err := stream.Recv()
	if errors.Is(err, io.EOF) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "this gateway has no login").WithHint("Reload the page.")
	}
	if err != nil {
		return nil, err
	}
	who.token = string(answer.GetPayload())
	_, _ = stream.Recv() // The end of the stream makes the call count as a success.
	return nil, nil
}

// openSession obtains a session token, or brings one up to date. It runs no statement.
// The page needs it because a cancelled request returns no token.
func (c *Console) openSession(ctx context.Context, _ *request) (any, error) {
	prepared, err := c.client.Prepare(ctx, "SELECT 1")
	if err != nil {
		return nil, err
	}
	return nil, prepared.Close(ctx)
}

// closeSession rolls back the session's transaction and drops its temporary tables.
func (c *Console) closeSession(ctx context.Context, _ *request) (any, error) {
	// The browser tab is closing, and its connection may end first.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_, err := c.client.CloseSession(ctx, &flight.CloseSessionRequest{})
	return nil, err
}
