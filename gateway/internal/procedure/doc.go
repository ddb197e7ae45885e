// Package procedure implements the procedures of CALL: cancelling queries, cluster
// settings, key rotation, replica placement, and tablet splits and merges.
//
// A procedure that starts a job waits for it. Cancelling the statement does not
// stop the job. The caller checks permissions.
package procedure
