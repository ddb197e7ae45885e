// Package sleep decides what a sleeping replica believes about its group, and carries the notices by which it finds out.
//
// A replica is asleep while dragonboat does not run it. Raft cannot tell that from a pause or a crash, so nothing in this
// package affects safety. A lost, late or wrong notice costs at most an election timeout.
//
// A sleeping group sends no heartbeats. Instead each pair of nodes exchanges one heartbeat for all groups ([Peers]). From
// those, a replica derives the presumed leader ([Belief]): the member that gets the group's requests, and that campaigns
// at the first one. A node's death or return thus changes the leaders of all its sleeping groups without an election.
package sleep
