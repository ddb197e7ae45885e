package metastore

import "time"

// Commands about the sessions that own temporary tables. Each has a JSON
// request below and answers a TableReply without a table.
const (
	CmdLeaseGateway = "lease_gateway" // LeaseGateway
	CmdEndSessions  = "end_sessions"  // EndSessions
)

// GatewayLeaseLife is for how long the temporary tables of a gateway's sessions
// outlive its last renewal.
const GatewayLeaseLife = 2 * time.Minute

// LeaseGateway keeps the temporary tables of a gateway's sessions until a time.
// A gateway that has none need not renew.
type LeaseGateway struct {
	RequestID string `json:"request_id"`
	Gateway   string `json:"gateway"`
	// UntilUnixMS is by the caller's clock; an earlier one than before changes nothing.
	UntilUnixMS int64 `json:"until_unix_ms"`
}

func (LeaseGateway) Command() string { return CmdLeaseGateway }

// EndSessions drops a session's temporary tables, including hidden ones. If Session is empty, it drops those of all the
// gateway's sessions, and its lease.
type EndSessions struct {
	RequestID string `json:"request_id"`
	Gateway   string `json:"gateway"`
	Session   string `json:"session,omitempty"`
	// ExpiredUnixMS, when not 0, does nothing unless the gateway's lease has ended
	// by then.
	ExpiredUnixMS int64 `json:"expired_unix_ms,omitempty"`
}

func (EndSessions) Command() string { return CmdEndSessions }

// GatewayLease keeps the temporary tables of a gateway's sessions until it expires.
type GatewayLease struct {
	ID          uint64 `json:"id"`
	Gateway     string `json:"gateway"`
	UntilUnixMS int64  `json:"until_unix_ms"`
}

// GatewayLeases returns the leases of all gateways, ordered by gateway.
func GatewayLeases(s *MetaSnapshot) []GatewayLease { return s.leases }

// SetGatewayLeases gives a snapshot that is not shared yet its leases.
func SetGatewayLeases(s *MetaSnapshot, leases []GatewayLease) { s.leases = leases }
