package cpusched

import "skein/internal/base/fairshare"

// Priority is a task's claim to the processors. The zero value is that of the node's own work.
type Priority struct {
	// User is charged for the task's CPU time.
	User fairshare.User
	// Background puts the task behind the queries of all users. Its weight still counts among such tasks.
	Background bool
}
