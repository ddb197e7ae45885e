package tablewrite

import (
	"errors"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
)

func TestTruncateCommitsOnAllTabletsOrNone(t *testing.T) {
	for _, name := range []string{"a tablet refuses", "a tablet is added"} {
		t.Run(name, func(t *testing.T) {
			f, added := newCluster(t, 1), name == "a tablet is added"
			table := f.Metadata.Load().Tables[0]
			table.Tablets[0].ID, table.PrimaryKey, table.Partitioning = 4, nil, catalog.Partitioning{Kind: catalog.Unpartitioned}
			var aborts atomic.Int32
			f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
				switch step := r.GetStep(); {
				case step == pb.TransactRequest_COMMIT:
					t.Errorf("tablet %d commits", r.GetTabletId())
				case step == pb.TransactRequest_ABORT:
					aborts.Add(1)
				case step != pb.TransactRequest_TRUNCATE || r.GetTabletId() != 3:
				case added:
					f.ChangeTable(func(table *catalog.Table) {
						table.Layout++
						table.Tablets = append(table.Tablets, catalog.Tablet{ID: 5, Replicas: table.Tablets[0].Replicas})
					})
				default:
					return nil, errors.New("refused")
				}
				return obey(r)
			}
			cfg := beginOn(t, f).cfg
			defer cfg.Background.Wait()
			if err := New(*cfg).Truncate(t.Context(), table); err == nil || retry.NeedsReplan(err) != added {
				t.Errorf("the statement ends with %v", err)
			}
			f.Eventually("all tablets have aborted", func() bool { return aborts.Load() >= 3 })
		})
	}
}

// A single tablet is not prepared, so the table can gain another between the check and the commit.
func TestTruncateRunsAgainForATabletThatWasAddedDuringItsCommit(t *testing.T) {
	f := newCluster(t, 1)
	table := f.Metadata.Load().Tables[0]
	table.Tablets, table.PrimaryKey, table.Partitioning = table.Tablets[2:], nil, catalog.Partitioning{Kind: catalog.Unpartitioned}
	f.Workers[0].OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
		if r.GetStep() == pb.TransactRequest_COMMIT {
			f.ChangeTable(func(table *catalog.Table) {
				table.Layout++
				table.Tablets = append(table.Tablets, catalog.Tablet{ID: 5, Replicas: table.Tablets[0].Replicas})
			})
		}
		return obey(r)
	}
	cfg := beginOn(t, f).cfg
	defer cfg.Background.Wait()
	if err := New(*cfg).Truncate(t.Context(), table); !retry.NeedsReplan(err) {
		t.Errorf("the statement ends with %v", err)
	}
}
