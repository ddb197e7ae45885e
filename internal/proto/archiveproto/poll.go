// Package archiveproto is the contract between skein backup --follow and a gateway.
//
// A moment is a time in Unix microseconds by the cluster's clock. It includes all commits of that microsecond, as
// AS OF SYSTEM TIME does. Archives store the JSON of Version and Position, so their names must not change.
package archiveproto

import (
	"skein/catalog"
	"skein/internal/metastore"
)

// ActionPoll is the Flight action that takes a Request and returns a Reply, both as JSON.
const ActionPoll = "skein.poll_archive"

// Request asks what has happened since a moment. It may be repeated.
type Request struct {
	// Follower is the random id of a chain, of at most 64 bytes. Several processes may use the same one.
	Follower string `json:"follower"`
	// After is the UpTo of an earlier reply. 0 registers the chain, which starts now.
	After int64 `json:"after,omitempty"`
	// Until bounds Reply.UpTo, unless it or After is 0.
	Until int64 `json:"until,omitempty"`
	// Archived is the last complete moment in the location, or 0. The cluster may forget what precedes it.
	Archived int64 `json:"archived,omitempty"`
	// Hold is a moment before After from which the cluster must keep history, such as that of a running base backup.
	// With 0 it keeps history from After, and with a negative value none. A hold ends 10 minutes after the last poll.
	Hold int64 `json:"hold,omitempty"`
	// Replaces is the id of the location's previous chain, or "". The cluster forgets it once Archived is not 0.
	Replaces string `json:"replaces,omitempty"`
	// WantCatalog asks for Reply.Catalog.
	WantCatalog bool `json:"want_catalog,omitempty"`
	// Verification, unless it is nil, replaces what skein.health says about the archive's files.
	Verification *metastore.Verification `json:"verification,omitempty"`
}

// Reply describes the interval (Request.After, UpTo].
type Reply struct {
	// Cluster is the cluster's id, and Now its clock.
	Cluster string `json:"cluster"`
	Now     int64  `json:"now"`
	// Version is the cluster's active compatibility version. Only a gateway sets it, and one of release 0.5 does not.
	Version int `json:"version,omitempty"`
	// Lost says why the chain cannot continue from Request.After. The following fields are then empty.
	Lost string `json:"lost,omitempty"`
	// UpTo is in the past for every gateway, and the catalog is closed up to it.
	UpTo int64 `json:"up_to,omitempty"`
	// More says that UpTo was lowered to bound the size of the reply.
	More bool `json:"more,omitempty"`
	// Catalog is the Content of the catalog as of Request.After, or as of UpTo if that is 0. Its sequences may be ahead.
	Catalog *metastore.MetaSnapshot `json:"catalog,omitempty"`
	// Versions ascend, with at most one for a moment.
	Versions []Version `json:"versions,omitempty"`
	// Positions has the present position of each sequence that existed in the interval, by id.
	Positions []Position `json:"positions,omitempty"`
	// Resets has the resets of those sequences from the start of the interval to the present.
	Resets []Reset `json:"resets,omitempty"`
	// Written has the tables of the interval that may have a commit in it. All others have none.
	Written []catalog.TableID `json:"written,omitempty"`
}

// Version is what the catalog has at a moment, and did not have a microsecond earlier.
type Version struct {
	At int64 `json:"at"`
	Delta
}
