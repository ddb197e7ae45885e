package cluster

import (
	"context"
	"strings"

	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Decide sends a command that is a commit point, and retries it until the outcome is known. If the outcome stays
// unknown, the error has SQLSTATE 40003 and reads "it is not known whether" followed by question.
func (c *Client) Decide(ctx context.Context, request metastore.Request, question string) (metastore.TableReply, error) {
	request = c.stamped(request)
	var reply metastore.TableReply
	lost, unknown := false, false // lost: some attempt got no reply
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
			WithHint("Check whether the change has taken effect before you repeat the statement.")
	}
	return reply, err
}

// stamped adds an id and the current metadata version to a request. The meta group then runs it at most once, however
// late it is retried.
func (c *Client) stamped(request metastore.Request) metastore.Request {
	return metastore.Dated(metastore.Identified(request, NewID), c.Current().Meta.Version).(metastore.Request)
}

// groupRefuses reports whether the meta group itself has rejected a command. That is definitive, because the group
// deduplicates requests by id. Any other error may come from a worker that did not forward the command, and says
// nothing about an earlier attempt.
func groupRefuses(err error) bool {
	code := string(sqlstate.CodeOf(err))
	return strings.HasPrefix(code, "42") || strings.HasPrefix(code, "3F") || strings.HasPrefix(code, "2B") || code == string(sqlstate.SerializationFailure)
}
