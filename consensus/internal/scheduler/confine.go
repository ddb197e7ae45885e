package scheduler

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/base/threshold"
	"skein/internal/metastore"
	"skein/storage"
)

const (
	// confinedPerRound bounds the tablets that one round confines, and concurrentConfines those that it wakes at once.
	confinedPerRound   = 256
	concurrentConfines = 16
	// comparedTablets bounds the other tablets with which a tablet's values are compared.
	comparedTablets = 32
	// boundedColumns bounds the columns in the bounds of one tablet.
	boundedColumns = 4
	// A tablet must have been quiet for fullQuiet pauses if it has at least 1/fullShare of split_bytes, and otherwise for
	// smallQuiet. Each earlier lifting adds smallQuiet, up to longestQuiet. threshold.BoundsPauseMillis is the pause.
	fullQuiet, smallQuiet, longestQuiet = 2, 60, 3600
	fullShare                           = 4
)

// confiner gives bounds to the tablets that this node leads, once writes have moved on to other tablets. Queries then skip
// those tablets without asking their replicas. It first puts the bounds into the tablet's log, which enforces them, and
// then publishes them in the metadata. A later round completes whatever has been interrupted.
//
// A write outside the bounds must lift them, which costs a command of the meta group. The choice of tablets and columns
// aims at making that rare. No result depends on it.
type confiner struct {
	Config
	// declined has the tablets that had no column worth bounding. They are examined again when that may have changed.
	declined map[catalog.TabletID]examination
}

// examination is the state in which a tablet was examined.
type examination struct {
	lastCommit uint64
	others     int  // the table's local tablets with rows
	newest     bool // None of the others has a commit that is as late.
	at         time.Time
}

// run works until ctx ends.
func (c *confiner) run(ctx context.Context) {
	for syncutil.Sleep(ctx, boundsPause()) {
		if snapshot := c.Meta.Local(); snapshot.Compatibility.Open(compat.TabletBounds) {
			c.round(ctx, snapshot)
		}
	}
}

func boundsPause() time.Duration {
	return time.Duration(threshold.BoundsPauseMillis.Int()) * time.Millisecond
}

// round confines the tablets that are due, and publishes their bounds with one command.
func (c *confiner) round(ctx context.Context, snapshot *metastore.MetaSnapshot) {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	var mu sync.Mutex
	var request metastore.PublishBounds
	var group errgroup.Group
	group.SetLimit(concurrentConfines)
	for _, due := range c.due(snapshot) {
		group.Go(func() error {
			bounds, err := c.confine(ctx, due)
			if bounds.InForce() {
				mu.Lock()
				defer mu.Unlock()
				request.Bounds = append(request.Bounds, bounds)
			}
			return err
		})
	}
	err := group.Wait()
	if len(request.Bounds) > 0 {
		_, failure := c.Meta.Submit(ctx, request)
		err = cmp.Or(failure, err)
	}
	if err != nil {
		c.Logger.Debug("some tablets got no bounds, will retry", "error", err)
	}
}

// dueTablet is a tablet that should have published bounds, and has none.
type dueTablet struct {
	data *storage.Tablet
	// withdrawn says that its log enforces bounds that the meta group has lifted.
	withdrawn bool
	// command has no columns if the log has bounds already.
	command storage.Confine
}

// confine returns the bounds that are ready to be published, or nil.
func (c *confiner) confine(ctx context.Context, t dueTablet) (*catalog.TabletBounds, error) {
	if t.withdrawn {
		return nil, c.Host.LiftBounds(ctx, t.data.ID())
	}
	if len(t.command.Columns) > 0 {
		if _, err := c.Host.Propose(ctx, t.data.ID(), t.command); err != nil {
			return nil, err
		}
	}
	return new(t.data.Confinement()), nil
}

// due lists the tablets to work on.
func (c *confiner) due(snapshot *metastore.MetaSnapshot) (list []dueTablet) {
	maps.DeleteFunc(c.declined, func(_ catalog.TabletID, e examination) bool { return time.Since(e.at) > longestQuiet*boundsPause() })
	for _, t := range snapshot.Tables {
		// Each tablet of a hashed table has rows of all times.
		if len(t.Tablets) < threshold.BoundedTablets.Int() || t.Partitioning.Buckets > 0 || t.Temporary != nil {
			continue
		}
		others := &localTablets{host: c.Host, table: t}
		for i := 0; i < len(t.Tablets) && len(list) < confinedPerRound; i++ {
			if due, ok := c.examine(snapshot, t.Tablets[i].ID, others); ok {
				list = append(list, due)
			}
		}
	}
	return list
}

// examine reports whether a tablet is due.
func (c *confiner) examine(snapshot *metastore.MetaSnapshot, id catalog.TabletID, others *localTablets) (_ dueTablet, ok bool) {
	var lifted uint64
	if published := metastore.BoundsOf(snapshot, id); published.InForce() {
		return dueTablet{}, false
	} else if published != nil {
		lifted = published.Number
	}
	replica := c.Host.Replica(id)
	if _, hasJob := snapshot.JobOf(id); !replica.Healthy || !replica.Leader || hasJob {
		return dueTablet{}, false
	}
	data, enforced := replica.Data, replica.Data.Confinement()
	if enforced.InForce() {
		return dueTablet{data: data, withdrawn: enforced.Number <= lifted}, true
	}
	lifted = max(lifted, enforced.Number)
	if data.Rows() == 0 || !c.isQuiet(snapshot, data, lifted) {
		return dueTablet{}, false
	}
	now := examination{lastCommit: data.LastTimestamp(), others: len(others.list()), newest: others.newest() == data, at: time.Now()}
	if last, known := c.declined[id]; known && last.lastCommit == now.lastCommit && last.others == now.others && last.newest == now.newest {
		return dueTablet{}, false
	}
	extent := data.Extent()
	if extent.Busy {
		return dueTablet{}, false
	}
	command := extent.Confine
	command.Number, command.Columns = lifted+1, chooseColumns(others.table, extent, others.sample())
	if len(command.Columns) == 0 {
		c.declined[id] = now
	}
	return dueTablet{data: data, command: command}, len(command.Columns) > 0
}

// isQuiet reports whether a tablet has had no write for long enough. lifted counts its earlier bounds.
func (c *confiner) isQuiet(snapshot *metastore.MetaSnapshot, data *storage.Tablet, lifted uint64) bool {
	if threshold.Shrunk() { // Tests want writes to meet bounds as often as possible.
		return true
	}
	quiet := hlc.TimeOf(c.Clock.Now()).Sub(hlc.TimeOf(data.LastTimestamp())) / boundsPause()
	if lifted > 0 {
		return uint64(max(quiet, 0)) >= min(lifted*smallQuiet, longestQuiet)
	}
	return quiet >= smallQuiet || quiet >= fullQuiet && data.LiveBytes() >= uint64(snapshot.SettingInt(metastore.SettingSplitBytes))/fullShare
}

// chooseColumns returns the bounds of the columns that tell a tablet from at least half of some tablets of its table, the
// best first. It returns none for a tablet that may still be filled: one whose values no later rows have left behind.
func chooseColumns(table *catalog.Table, own storage.Extent, sample []storage.Extent) (chosen []catalog.ColumnBounds) {
	apart, leftBehind := map[int]int{}, false // apart counts, by column id, the tablets that have none of its values
	for _, c := range own.Columns {
		later := false
		for _, other := range sample {
			at := slices.IndexFunc(other.Columns, func(o catalog.ColumnBounds) bool { return o.Column == c.Column })
			if at >= 0 && !c.Overlaps(&other.Columns[at]) {
				apart[c.Column]++
				later = later || other.LastInsert >= own.LastInsert
			}
		}
		dividesTable := len(table.Partitioning.Columns) > 0 && table.ColumnID(table.Partitioning.Columns[0]) == c.Column
		if 2*apart[c.Column] >= len(sample) && !dividesTable {
			chosen, leftBehind = append(chosen, c), leftBehind || later
		}
	}
	if !leftBehind {
		return nil
	}
	// A column such as the time of the last update would have its bounds lifted again.
	steady := slices.DeleteFunc(slices.Clone(chosen), func(c catalog.ColumnBounds) bool { return slices.Contains(own.Moved, c.Column) })
	if len(steady) > 0 {
		chosen = steady
	}
	slices.SortStableFunc(chosen, func(a, b catalog.ColumnBounds) int { return apart[b.Column] - apart[a.Column] })
	return chosen[:min(len(chosen), boundedColumns)]
}

// localTablets are the replicas with rows that this node has of one table. They are looked up when they are first needed.
type localTablets struct {
	host    Host
	table   *catalog.Table
	all     []*storage.Tablet
	extents []storage.Extent
	// latest has the last commit. tied says that another tablet has one at the same time.
	latest *storage.Tablet
	tied   bool
}

// newest returns the tablet whose last commit is later than those of all others, or nil.
func (l *localTablets) newest() *storage.Tablet {
	if l.list(); l.tied {
		return nil
	}
	return l.latest
}

func (l *localTablets) list() []*storage.Tablet {
	if l.all != nil {
		return l.all
	}
	var lastCommit uint64
	for i := range l.table.Tablets {
		data, here := l.host.Tablet(l.table.Tablets[i].ID)
		if !here || data.Rows() == 0 {
			continue
		}
		l.all = append(l.all, data)
		if at := data.LastTimestamp(); at >= lastCommit {
			l.latest, l.tied, lastCommit = data, at == lastCommit, at
		}
	}
	return l.all
}

// sample returns the extents of evenly spaced tablets, including the last one.
func (l *localTablets) sample() []storage.Extent {
	if l.extents != nil {
		return l.extents
	}
	all := l.list()
	for i := len(all) - 1; i >= 0; i -= len(all)/comparedTablets + 1 {
		l.extents = append(l.extents, all[i].Extent())
	}
	return l.extents
}
