package explain

import (
	"time"

	"skein/catalog"
	"skein/internal/base/fastpath"
	"skein/planner/internal/physical"
)

// ActualStage holds the run-time statistics of a stage.
type ActualStage struct {
	Ran    int   `json:"fragments_run"`
	Memory int64 `json:"memory_bytes"` // sum of the fragments' peaks
	// Time is the duration of the slowest fragment.
	Time      *float64          `json:"time_ms,omitempty"`
	Fragments []*ActualFragment `json:"by_fragment,omitempty"`
}

// ActualFragment holds the run-time statistics of one fragment.
type ActualFragment struct {
	Fragment physical.FragmentID `json:"fragment"`
	Tablet   catalog.TabletID    `json:"tablet,omitempty"`
	Node     uint64              `json:"node,omitempty"` // 0: the gateway
	Rows     uint64              `json:"rows"`
	Memory   int64               `json:"memory_bytes"`
	Spilled  int64               `json:"spilled_bytes"`
	Received int64               `json:"received_bytes"`
	Time     *float64            `json:"time_ms,omitempty"`
	CPU      *float64            `json:"cpu_ms,omitempty"`
}

// ActualOperator holds an operator's run-time statistics over all fragments of its stage.
type ActualOperator struct {
	Ran     int     `json:"fragments_run"`
	Parts   int     `json:"parts"` // parallel ones, in all fragments
	RowsIn  *uint64 `json:"rows_in,omitempty"`
	Rows    uint64  `json:"rows"`
	Batches uint64  `json:"batches"`
	// Time is that of the slowest parallel part, including inputs and waits. Self and CPU are sums for the operator
	// alone. TotalCPU includes its inputs within the stage.
	Time     *float64 `json:"time_ms,omitempty"`
	Self     *float64 `json:"self_ms,omitempty"`
	CPU      *float64 `json:"cpu_ms,omitempty"`
	TotalCPU *float64 `json:"total_cpu_ms,omitempty"`

	Memory   int64 `json:"memory_bytes"` // the largest of the fragments' peaks
	Spilled  int64 `json:"spilled_bytes"`
	Received int64 `json:"received_bytes,omitempty"`
	// Dropped counts the rows that runtime filters removed here, and Filtered those that the scan's own filter removed.
	Dropped  uint64      `json:"rows_dropped_by_runtime_filters,omitempty"`
	Filtered uint64      `json:"rows_removed_by_filter,omitempty"`
	Scan     *ActualScan `json:"scan,omitempty"`
	// Buffers is set with the option BUFFERS.
	Buffers *Buffers `json:"buffers,omitempty"`
	// FastPaths lists the faster methods that the operator has chosen in some fragment. Only VERBOSE sets it.
	// It is a pointer because this struct was released as comparable.
	FastPaths *[]string `json:"fast_paths,omitempty"`

	// Over fragments, where the operator ran in several.
	RowSpread    *Spread `json:"rows_by_fragment,omitempty"`
	TimeSpread   *Spread `json:"time_ms_by_fragment,omitempty"`
	MemorySpread *Spread `json:"memory_bytes_by_fragment,omitempty"`
}

// ActualScan counts how much of its tablets a scan has read.
type ActualScan struct {
	Rows            uint64 `json:"rows_read"`
	Segments        int    `json:"segments"`
	SegmentsSkipped int    `json:"segments_skipped"`
	Blocks          int    `json:"blocks"`
	BlocksSkipped   int    `json:"blocks_skipped"`
	// JSON is "paths" if the scan has read paths of jsonb as columns, or "paths and documents" if also whole documents.
	JSON string `json:"jsonb_read,omitempty"`
	// These count the reads of cold rows: from the bucket, and in pages from the workers' disk caches.
	BucketRequests uint64 `json:"bucket_requests,omitempty"`
	BucketBytes    uint64 `json:"bucket_bytes,omitempty"`
	DiskCacheHits  uint64 `json:"disk_cache_hits,omitempty"`
	// These count the segments whose partial aggregates came from the query cache, and those that were aggregated for it.
	SegmentsReused int `json:"segments_reused,omitempty"`
	SegmentsStored int `json:"segments_stored,omitempty"`
}

// Buffers counts the I/O of an operator. As in PostgreSQL, that includes its inputs, here those within the stage.
type Buffers struct {
	// Hit and Read count the pieces of segments that came from a worker's cache, and from its store.
	Hit  uint64 `json:"shared_hit"`
	Read uint64 `json:"shared_read"`
	// TempWritten is the spilled data, in blocks of 8 KiB.
	TempWritten uint64 `json:"temp_written"`
}

// tempBlockBytes is the unit of Buffers.TempWritten.
const tempBlockBytes = 8 << 10

// Add adds the counts of another operator.
func (b *Buffers) Add(other Buffers) {
	b.Hit, b.Read, b.TempWritten = b.Hit+other.Hit, b.Read+other.Read, b.TempWritten+other.TempWritten
}

// Spread summarises one number over the fragments of a stage.
type Spread struct {
	Min float64 `json:"min"`
	Avg float64 `json:"avg"`
	Max float64 `json:"max"`
}

func spreadOf(values []float64) *Spread {
	if len(values) < 2 {
		return nil
	}
	s := &Spread{Min: values[0], Max: values[0]}
	for _, v := range values {
		s.Min, s.Max = min(s.Min, v), max(s.Max, v)
		s.Avg += v / float64(len(values))
	}
	return s
}

// measure adds what was measured to a stage.
func (e *explainer) measure(s *ExplainedStage) {
	s.Actual = &ActualStage{}
	var slowest time.Duration
	for _, id := range s.Fragments {
		f, ok := e.ran(id)
		if !ok {
			continue
		}
		s.Actual.Ran++
		s.Actual.Memory += f.Memory
		slowest = max(slowest, f.Time)
		if e.options.Verbose {
			s.Actual.Fragments = append(s.Actual.Fragments, e.measureFragment(s, f))
		}
	}
	if s.Actual.Ran > 0 {
		s.Actual.Time = e.millis(slowest)
	}
	e.measureOperator(s.Root, s)
}

// ran returns a fragment's statistics, if they match its program.
func (e *explainer) ran(id physical.FragmentID) (*physical.FragmentStats, bool) {
	f, ok := e.options.Measured[id]
	return f, ok && len(f.Operators) == len(e.plan.Fragments[id].Operators)
}

// millis is a time, if times were measured.
func (e *explainer) millis(d time.Duration) *float64 {
	if !e.options.Timing {
		return nil
	}
	ms := float64(max(d, 0).Microseconds()) / 1000
	return &ms
}

func (e *explainer) measureFragment(s *ExplainedStage, f *physical.FragmentStats) *ActualFragment {
	out := &ActualFragment{Fragment: f.Fragment, Tablet: e.plan.Fragments[f.Fragment].Assignment.Tablet, Node: f.Node, Memory: f.Memory}
	if isSlot(out.Tablet) {
		out.Tablet = 0
	}
	var cpu time.Duration
	for i := range f.Operators {
		o := &f.Operators[i]
		out.Spilled += o.Spilled
		out.Received += o.Received
		cpu += o.CPU
	}
	for _, at := range s.Root.at {
		out.Rows += f.Operators[at].Rows
	}
	out.Time, out.CPU = e.millis(f.Time), e.millis(cpu)
	return out
}

// measureOperator adds what was measured to an operator and its inputs, and
// returns the processor time of all of them.
func (e *explainer) measureOperator(op *ExplainedOperator, s *ExplainedStage) time.Duration {
	var total time.Duration
	var in uint64
	for _, input := range op.Inputs {
		total += e.measureOperator(input, s)
		in += input.Actual.Rows
	}
	sum := &operatorSum{actual: &ActualOperator{}}
	for _, id := range s.Fragments {
		if f, ok := e.ran(id); ok {
			sum.add(f, op.at)
		}
	}
	a := sum.actual
	op.Actual = a
	if names := sum.paths.Names(); e.options.Verbose && names != nil {
		a.FastPaths = &names
	}
	if e.options.Buffers {
		a.Buffers = new(sum.buffers)
		a.Buffers.TempWritten = uint64(a.Spilled+tempBlockBytes-1) / tempBlockBytes
		for _, input := range op.Inputs {
			a.Buffers.Add(*input.Actual.Buffers)
		}
	}
	if len(op.Inputs) > 0 {
		a.RowsIn = &in
	}
	if a.Scan != nil {
		a.Filtered = a.Scan.Rows - min(a.Scan.Rows, a.Rows+a.Dropped)
		if sum.paths&fastpath.NoJSONDocuments != 0 {
			a.Scan.JSON = "paths"
		} else if sum.paths&fastpath.JSONPaths != 0 {
			a.Scan.JSON = "paths and documents"
		}
	}
	total += sum.cpu
	if a.Ran > 0 {
		a.Time, a.Self, a.CPU, a.TotalCPU = e.millis(sum.time), e.millis(sum.self), e.millis(sum.cpu), e.millis(total)
	}
	a.RowSpread, a.MemorySpread = spreadOf(sum.rows), spreadOf(sum.memory)
	if e.options.Timing {
		a.TimeSpread = spreadOf(sum.times)
	}
	return total
}

// operatorSum adds up one operator over the fragments of a stage.
type operatorSum struct {
	actual              *ActualOperator
	time, self, cpu     time.Duration
	rows, times, memory []float64
	paths               fastpath.Set
	buffers             Buffers
}

// add adds one fragment, in which the operator is at some positions: several
// for a group of exchange sources.
func (s *operatorSum) add(f *physical.FragmentStats, at []int) {
	a := s.actual
	var parts int
	var rows uint64
	var memory int64
	var slowest time.Duration
	for _, i := range at {
		o := &f.Operators[i]
		parts += o.Parts
		rows += o.Rows
		a.Batches += o.Batches
		slowest = max(slowest, o.Time)
		s.self += o.Self
		s.cpu += o.CPU
		s.paths |= o.Paths
		memory += o.Memory
		a.Spilled += o.Spilled
		a.Received += o.Received
		a.Dropped += o.Dropped
		if o.Scan != nil {
			a.addScan(o.Scan)
			s.buffers.Add(Buffers{Hit: o.Scan.CacheHits, Read: o.Scan.StoreReads})
		}
	}
	if parts == 0 {
		return
	}
	a.Ran++
	a.Parts += parts
	a.Rows += rows
	a.Memory = max(a.Memory, memory)
	s.time = max(s.time, slowest)
	s.rows = append(s.rows, float64(rows))
	s.memory = append(s.memory, float64(memory))
	s.times = append(s.times, float64(slowest.Microseconds())/1000)
}

func (a *ActualOperator) addScan(s *physical.ScanStats) {
	if a.Scan == nil {
		a.Scan = &ActualScan{}
	}
	a.Scan.Rows += s.Rows
	a.Scan.Segments += s.Segments
	a.Scan.SegmentsSkipped += s.Segments - s.SegmentsRead
	a.Scan.Blocks += s.Blocks
	a.Scan.BlocksSkipped += s.Blocks - s.BlocksRead
	a.Scan.BucketRequests += s.BucketRequests
	a.Scan.BucketBytes += s.BucketBytes
	a.Scan.DiskCacheHits += s.DiskCacheHits
	a.Scan.SegmentsReused += s.SegmentsReused
	a.Scan.SegmentsStored += s.SegmentsStored
}
