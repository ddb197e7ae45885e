package datadir

import "errors"

// Reasons to refuse a data directory.
var (
	// ErrDirectoryInUse: another process holds the data directory.
	ErrDirectoryInUse = errors.New("directory is in use by another process")
	// ErrForeignDirectory: the data directory does not belong to this node.
	ErrForeignDirectory = errors.New("directory does not belong to this node")
	// ErrNotProvisioned: the data directory is that of no node yet. A cluster's
	// first nodes are provisioned when it is founded, others when they join.
	ErrNotProvisioned = errors.New("directory is not provisioned for a node")
)
