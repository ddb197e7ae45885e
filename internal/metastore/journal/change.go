package journal

// Change says who must be notified of the effects of commands.
type Change int

// The kinds of change, in ascending order of their audience.
const (
	// Unchanged means that the last snapshot is still current.
	Unchanged Change = iota
	// StatusChanged means new heartbeats, reports or leases. No one waits for these.
	StatusChanged
	// ProgressChanged means that a move, repair or hand-over advanced. Only workers wait for this.
	ProgressChanged
	// VersionChanged means a new metadata version, which gateways follow too.
	VersionChanged
)
