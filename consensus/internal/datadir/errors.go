package datadir

import "errors"

// Reasons to refuse a data directory.
var (
	// ErrDirectoryInUse: another process holds the data directory.
	ErrDirectoryInUse = errors.New("directory is in use by another process")
	// ErrForeignDirectory: the data directory does not belong to this node.
	ErrForeignDirectory = errors.New("directory does not belong to this node")
	// ErrNotProvisioned: the data directory belongs to no node yet. Founders are provisioned when the cluster is
	// created, and other nodes when they join.
	ErrNotProvisioned = errors.New("directory is not provisioned for a node")
)
