package fairshare

import (
	"cmp"
	"iter"
)

// The range of a user's weight.
const (
	MinWeight     = 1
	DefaultWeight = 100
	MaxWeight     = 10000
)

// User is the owner of some work. The zero value stands for the node itself.
type User struct {
	Name string
	// Weight sets the user's share in relation to other users. 0 is DefaultWeight.
	Weight int
}

// EffectiveWeight returns the weight, clamped to its range.
func (u User) EffectiveWeight() int {
	return min(max(cmp.Or(u.Weight, DefaultWeight), MinWeight), MaxWeight)
}

// Ceiling returns the total at which reclaiming stops.
func Ceiling(limit int64) int64 { return max(limit, limit+limit/2) } // The sum overflows if there is no limit.

// Holding is what one user has of a resource.
type Holding struct {
	User
	// Held is the sum of the user's granted requests, and Grants is their number.
	Held   int64
	Grants int
}

// Usage returns what the user holds for each unit of its weight. The user with the lowest is served first.
func (h Holding) Usage() float64 { return float64(h.Held) / float64(h.EffectiveWeight()) }

// Division is the state of a resource at one moment.
type Division struct {
	limit, total, borrowed int64
	weights                int
}

// Divide divides a limit among the users who hold some of the resource or ask for it.
func Divide(limit int64, holdings iter.Seq[Holding]) Division {
	d := Division{limit: limit}
	for h := range holdings {
		d.total += h.Held
		d.weights += h.EffectiveWeight()
	}
	for h := range holdings {
		// Among many users, a share is smaller than a request. One request is not borrowed, or the limit would never hold.
		oneRequest := h.Held / int64(max(h.Grants, 1))
		d.borrowed += max(0, h.Held-max(d.share(h), oneRequest))
	}
	return d
}

func (d Division) share(h Holding) int64 {
	return int64(float64(d.limit) / float64(d.weights) * float64(h.EffectiveWeight()))
}

// MayReclaim reports whether one of the division's users may take n more, even if that exceeds the limit.
func (d Division) MayReclaim(h Holding, n int64) bool {
	share := d.share(h)
	withinShare := h.Grants == 0 || h.Held+n <= share
	fitsWithoutBorrowed := d.total-d.borrowed+min(n, share) <= d.limit
	return withinShare && d.borrowed > 0 && fitsWithoutBorrowed && d.total < Ceiling(d.limit)
}
