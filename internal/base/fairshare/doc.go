// Package fairshare divides a limited resource among users by their weights.
//
// A user may take more than its share while nobody else wants it. What it has taken cannot be taken back before its
// work ends, which may be in an hour. A user within its share may therefore reclaim: it exceeds the limit by what others
// have borrowed. The borrowers get nothing more until the total is below the limit again.
//
// A single user never exceeds a limit. Several exceed it by at most half, and one request.
package fairshare
