// Package retention holds the limits on how many outcomes and responses nodes keep, and on idle leases.
//
// The bounds are variables only so that the simulation can shrink them. It does so while no node runs.
package retention

import "time"

// These bounds are part of the replicated state, so all replicas must use the same values.
var (
	// TabletOutcomes is how many outcomes of finished transactions a tablet remembers.
	TabletOutcomes = 65536
	// MetaOutcomes is how many outcomes of transactions the meta group remembers.
	MetaOutcomes = 65536
	// MetaAnswers is how many recent responses the meta group keeps, so that their requests can be retried.
	MetaAnswers = 1024
	// CatalogLogBytes bounds the changes of the catalog that the meta group keeps for the followers of backups.
	CatalogLogBytes = 64 << 20
)

// IdleLease is how long after its last statement a gateway keeps renewing its metadata lease in the background.
var IdleLease = 2 * time.Second

// CatalogChanges bounds the keys in a worker's log of metadata changes, which then has about 1,500 small versions. A
// gateway that is further behind reads all metadata.
var CatalogChanges = 1 << 16

// CatalogReplyBytes is the size of changes at which the reply to a follower's poll ends.
var CatalogReplyBytes = 4 << 20

// RemovedReplicas is how many removals of replicas a worker can tell a gateway one by one.
var RemovedReplicas = 4096
