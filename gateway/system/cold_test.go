package system

import (
	"slices"
	"strings"
	"testing"
	"time"

	"skein/flightproto"
)

// coldNodes is threeNodes with a table that has cold rows.
func coldNodes() *State {
	s := threeNodes()
	s.Meta.Tables[0].ColdAfter = new(time.Hour)
	for _, w := range s.Status {
		w.Bucket = flightproto.BucketStatus{Configured: true, Requests: 4}
		w.Tablets[0].Bytes, w.Tablets[0].LocalBytes, w.Tablets[0].ColdBytes = 900, 100, 1000
	}
	return s
}

func TestLocalAndColdBytes(t *testing.T) {
	older := coldNodes()
	older.Status[2].Bucket = flightproto.BucketStatus{}
	older.Status[2].Tablets[0].LocalBytes, older.Status[2].Tablets[0].ColdBytes = 0, 0 // as release 0.6 reports them
	for _, tc := range []struct {
		state         *State
		table, column string
		want          []any
	}{
		{coldNodes(), "tables", "local_bytes", []any{int64(100)}},
		{coldNodes(), "tables", "cold_bytes", []any{int64(1000)}},
		{coldNodes(), "tablets", "bytes", []any{int64(900)}},
		{coldNodes(), "tablets", "local_bytes", []any{int64(100)}},
		{coldNodes(), "tablets", "cold_bytes", []any{int64(1000)}},
		{older, "nodes", "local_bytes", []any{int64(100), int64(100), int64(900)}},
		{older, "nodes", "bucket_requests", []any{int64(4), int64(4), nil}},
	} {
		if got := column(t, tc.state, tc.table, tc.column); !slices.Equal(got, tc.want) {
			t.Errorf("%s.%s is %v, want %v", tc.table, tc.column, got, tc.want)
		}
	}
}

func TestBucketCheck(t *testing.T) {
	withoutBucket := func(s *State) { s.Status[1].Bucket.Configured = false }
	for name, tc := range map[string]struct {
		change                func(*State)
		status, summary, hint string
		value                 int
	}{
		"healthy": {func(*State) {}, statusOK, "3 workers use the bucket", "", 0},
		"unused":  {func(s *State) { *s = *threeNodes() }, statusOK, "No bucket is in use", "", 0},
		"an outage": {func(s *State) { s.Status[0].Bucket.Failure, s.Status[2].Bucket.Failure = "refused", "refused" },
			statusCritical, "fails for nodes 1, 3: refused.", "credentials", 2},
		"cold rows without a bucket": {func(s *State) { withoutBucket(s); s.Meta.Tables[0].ColdAfter = nil },
			statusCritical, "No bucket is configured on node 2", "restart it", 1},
		"the option without a bucket": {func(s *State) { withoutBucket(s); s.Status[1].Tablets[0].ColdBytes = 0 },
			statusWarning, "No bucket is configured on node 2", "restart it", 1},
		"cooling fails": {func(s *State) {
			s.Status[1].Tablets[0].CoolingFailure, s.Status[2].Tablets[0].CoolingFailure = "denied.", "denied."
		},
			statusWarning, "Cooling fails for 1 tablet. Tablet 9 of public.t on node 2: denied.", "resumes by itself", 1},
	} {
		s := coldNodes()
		tc.change(s)
		f := healthChecker{s}.checkBucket()
		if f.status != tc.status || f.value != tc.value || !strings.Contains(f.summary, tc.summary) || !strings.Contains(f.hint, tc.hint) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestColdRowsAreNoReasonToSplit(t *testing.T) {
	s := coldNodes()
	s.Meta.Tables[0].Tablets[0].BucketHigh = 1
	for _, w := range s.Status {
		w.Tablets[0].Bytes, w.Tablets[0].ColdBytes = 5<<30, 5<<30
	}
	if f := (healthChecker{s}).checkSplits(); f.status != statusOK {
		t.Errorf("%+v", f)
	}
}
