package caller

import "context"

// Delivery says whether a client will keep the token of a response.
type Delivery int

const (
	// Reliable is for the calls whose headers every known driver reads.
	Reliable Delivery = iota
	// Unreliable is for streams. Arrow's Go client ignores their headers after an error or a cancellation.
	Unreliable
	// Ignored is for updates. Arrow's Go client reads their headers never, or during a later garbage collection.
	Ignored
)

// Call is the Client of one request that no connection ties to the next. The next may reach another gateway, with an
// older token.
type Call interface {
	Client
	Delivery(ctx context.Context) Delivery
	// Schema returns the default schema that the request names, or "".
	Schema() string
	// Abandoned reports whether the client no longer waits for the response.
	Abandoned() bool
	// AssumeToken is SetToken for a client without a token. The rest of the request runs as if it had sent this one.
	AssumeToken(ctx context.Context, token Token)
	// Observer returns the request's Observer. The first call gets it from create.
	Observer(create func() Observer) Observer
}

// Observer follows a Call.
type Observer interface {
	// BeforeReply is called before the first response, and again at the end of a stream. It takes the request's error or
	// nil, and may set the token. An error that it returns fails the request.
	BeforeReply(failure error) error
}
