package cluster

import (
	"context"
	"strings"

	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Decide sends a command that is a commit point, until it knows the outcome, and returns
// its reply. If it cannot know, the error has SQLSTATE 40003 and names the question.
func (c *Client) Decide(ctx context.Context, request metastore.Request, question string) (metastore.TableReply, error) {
	request = c.stamped(request)
	var reply metastore.TableReply
	lost, unknown := false, false // an answer, and the outcome
	err := retry.Keeping.Do(ctx, c.Backoff, func(retry.Attempt) (bool, error) {
		reply = metastore.TableReply{}
		asking, cancel := context.WithTimeout(ctx, MetaTimeout)
		defer cancel()
		err := c.Meta(asking, request, &reply)
		if err != nil && (asking.Err() != nil || retry.IsAmbiguous(err)) {
			err = flightproto.WithReason(flightproto.Unavailable, err)
		}
		lost = lost || flightproto.ReasonOf(err) == flightproto.Unavailable
		unknown = err != nil && lost && !groupRefuses(err)
		return unknown, err
	})
	if unknown {
		return reply, sqlstate.New(sqlstate.UnknownTxnOutcome, "it is not known whether %s: %v", question, err).
			WithHint("see whether it is there before you repeat the statement")
	}
	return reply, err
}

// stamped returns a request with an id and a date. The meta group runs it at most once, however
// late it is repeated.
func (c *Client) stamped(request metastore.Request) metastore.Request {
	return metastore.Dated(metastore.Identified(request, NewID), c.Current().Meta.Version).(metastore.Request)
}

// groupRefuses reports whether the meta group, which knows what it has done by the request's
// id, has rejected a command. Other errors are a worker's own, which may refuse to ask for what
// another one has done.
func groupRefuses(err error) bool {
	code := string(sqlstate.CodeOf(err))
	return strings.HasPrefix(code, "42") || strings.HasPrefix(code, "3F") || strings.HasPrefix(code, "2B") || code == string(sqlstate.SerializationFailure)
}
