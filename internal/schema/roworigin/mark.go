package roworigin

import "skein/catalog"

// MaxMarks is how many marks a tablet keeps. It forgets the oldest first.
const MaxMarks = 256

// Mark is an entry that a backup puts into a tablet's log after it has seen the tablet's row ids.
//
// A tablet that loses the end of its log gives the ids of the lost rows to other rows. It then also loses the marks that
// followed those rows. So the ids that a backup has seen keep their values for as long as its mark exists. The targets of a
// split or merge inherit the marks of their sources.
type Mark struct {
	// Tablet is the tablet that was marked.
	Tablet catalog.TabletID `json:"tablet"`
	// Time is a timestamp of the gateway. It tells the marks of a tablet apart, and is never compared with a commit's.
	// Its JSON is text, because many readers round a number of this size.
	Time uint64 `json:"time,string"`
}
