package queryhistory

// quota divides a bounded amount among users, such as the bytes of a buffer. The zero value is empty.
//
// A user may hold only a multiple of what is left free. A flood of one user thus always leaves room for the others, and
// still gets most of the amount while it is alone.
type quota struct {
	held  map[userKey]float64
	total float64
}

// The multiples of the free amount that a user may hold after each kind of row. Alone, a user thus gets a half, three
// quarters and seven eighths. A flood of one statement leaves room for notable statements, and those leave room for totals.
const ordinaryShare, notableShare, totalShare = 1, 3, 7

// fits reports whether a user may take n more of a capacity.
func (q *quota) fits(user userKey, n, capacity, share float64) bool {
	return q.held[user]+n <= share*(capacity-q.total-n)
}

// take adds n to what a user holds.
func (q *quota) take(user userKey, n float64) {
	if q.held == nil {
		q.held = map[userKey]float64{}
	}
	q.held[user] += n
	q.total += n
}

// release takes up to n from a user, and returns how much that was.
func (q *quota) release(user userKey, n float64) float64 {
	n = min(n, q.held[user])
	q.held[user] -= n
	q.total -= n
	if q.held[user] <= 0 {
		delete(q.held, user)
	}
	return n
}

// drain releases n in all, in equal parts from the users who hold that much.
func (q *quota) drain(n float64) {
	for n >= 1 && len(q.held) > 0 {
		part := n / float64(len(q.held))
		for user := range q.held {
			n -= q.release(user, part)
		}
	}
}
