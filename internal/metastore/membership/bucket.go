package membership

import (
	"slices"

	"skein/sqlstate"
)

// CheckBucket returns why rows cannot move to a bucket, or nil if all workers in use have the same one.
// A worker that has yet to start holds no replica, and does not count.
func CheckBucket(nodes []NodeInfo) *sqlstate.Error {
	var first NodeInfo
	for _, n := range nodes {
		switch {
		case n.State == NodeRemoved || n.State == NodeJoining:
		case n.Bucket == "":
			return sqlstate.New(sqlstate.ObjectNotInState, "option cold_after needs a bucket, and worker %d has none", n.ID).
				WithHint("Start every worker, or skein dev, with --bucket s3://bucket/prefix or --bucket FOLDER. An embedded database takes SKEIN_BUCKET.")
		case first.Bucket == "":
			first = n
		case n.Bucket != first.Bucket:
			return sqlstate.New(sqlstate.ObjectNotInState, "option cold_after needs one bucket, but worker %d has %s and worker %d has %s", first.ID, first.Bucket, n.ID, n.Bucket).
				WithHint("Start every worker with the same --bucket.")
		}
	}
	return nil
}

// CheckBucket is the function of that name for the set's nodes.
func (s *Set) CheckBucket() *sqlstate.Error { return CheckBucket(s.List()) }

// Buckets returns the distinct buckets of the nodes, including the removed ones.
func Buckets(nodes []NodeInfo) (locations []string) {
	for _, n := range nodes {
		if n.Bucket != "" && !slices.Contains(locations, n.Bucket) {
			locations = append(locations, n.Bucket)
		}
	}
	return locations
}
