package metastore

// Commands about the chains of skein backup --follow. Both need the gate compat.Archiving.
const (
	CmdPollChain = "poll_chain" // PollChain -> archiveproto.Reply, whose Written has all tables of the interval
	CmdEndChain  = "end_chain"  // EndChain -> TableReply
)

// Chain is the cluster's record of an archive that follows it. Its times are in Unix microseconds.
type Chain struct {
	ID string `json:"id"`
	// Began is the chain's first moment, and Served the last one that a poll has closed for it.
	Began  int64 `json:"began"`
	Served int64 `json:"served"`
	// Archived is the last complete moment that a follower has reported, or 0.
	Archived int64 `json:"archived,omitempty"`
	// Held is the moment from which the last poll has asked to keep history, or 0. See HeldFrom.
	Held int64 `json:"held,omitempty"`
	// Polled is the time of the last poll.
	Polled int64 `json:"polled"`
	// Replaces is the chain that ends once this one has a complete moment.
	Replaces string `json:"replaces,omitempty"`
	// Lost says why the chain cannot continue, or is "".
	Lost string `json:"lost,omitempty"`
	// Verification is the last one that a follower has reported.
	Verification Verification `json:"verification,omitzero"`
}

// Verification is what a follower has found by reading the files of its archive. It needs compat.VerifiedArchives.
type Verification struct {
	// Damaged counts the files that are missing or cannot be used.
	Damaged uint32 `json:"damaged,omitempty"`
	// Failing says that several attempts in a row have not reached the end.
	Failing bool `json:"failing,omitempty"`
}

// PollChain closes the catalog up to the moment UpTo, and records a chain's progress. The other fields are those of
// archiveproto.Request.
type PollChain struct {
	ID          string `json:"id"`
	After       int64  `json:"after,omitempty"`
	UpTo        int64  `json:"up_to"`
	Archived    int64  `json:"archived,omitempty"`
	Replaces    string `json:"replaces,omitempty"`
	Hold        int64  `json:"hold,omitempty"`
	WantCatalog bool   `json:"want_catalog,omitempty"`

	Verification *Verification `json:"verification,omitempty"`
}

func (PollChain) Command() string { return CmdPollChain }

// EndChain makes the cluster forget a chain.
type EndChain struct {
	RequestID string `json:"request_id"`
	ID        string `json:"id"`
}

func (EndChain) Command() string { return CmdEndChain }
