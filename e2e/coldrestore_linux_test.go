package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// oversizedBackup is the backup of a table with cold_after whose rows take 288 MiB, in files of 32 MiB.
type oversizedBackup struct{ folder, summary string }

const oversizedSummary = "SELECT concat_ws(' ', count(*), sum(id), bit_xor(h1 # h4), bit_xor(h8)) FROM events"

func takeOversizedBackup(t *testing.T) oversizedBackup {
	source := harness.StartDev(t, t.TempDir(), "--bucket", t.TempDir())
	defer source.Stop()
	var hashes []string
	for i := 1; i <= 8; i++ {
		hashes = append(hashes, fmt.Sprintf("hashtextextended(id::text, %d) AS h%[1]d", i))
	}
	c := harness.Dial(t, source.Flight)
	rows := func(first, last int) string {
		return fmt.Sprintf("SELECT id, %s FROM generate_series(%d, %d) g(id)", strings.Join(hashes, ", "), first, last)
	}
	const statements, rowsEach = 9, 1 << 19 // One statement for all would time out on a busy machine.
	harness.MustExec(t, c, "CREATE TABLE events WITH (cold_after = '7 days') AS "+rows(1, rowsEach))
	for i := 1; i < statements; i++ {
		harness.MustExec(t, c, "INSERT INTO events "+rows(i*rowsEach+1, (i+1)*rowsEach))
	}
	b := oversizedBackup{t.TempDir(), firstText(t, c, oversizedSummary)}
	succeeds(t, "", "backup", b.folder, "--addr", source.Flight)
	return b
}

func (b oversizedBackup) expectRestored(t *testing.T, address string) {
	restore := harness.Start(t, "restore", b.folder, "--addr", address) // It may outlast the timeout of a command.
	select {
	case <-restore.Exited:
		harness.NoError(t, restore.Err)
	case <-time.After(4 * time.Minute):
		t.Fatal("the restore has not ended")
	}
	c := harness.Dial(t, address)
	harness.ExpectRows(t, c, oversizedSummary, b.summary)
	harness.ExpectRows(t, c, "SELECT cold_after = '7 days', cold_bytes > 0 FROM skein.tables WHERE table_name = 'events'", "true,true")
}

func TestRestoreOfMoreThanTheDiskHolds(t *testing.T) {
	testtier.Long(t)
	onSmallDisk(t, 256, func(d *smallDisk) {
		b := takeOversizedBackup(t)
		b.expectRestored(t, harness.StartDev(t, filepath.Join(d.dir, "data"), "--bucket", t.TempDir()).Flight)
	})
}

func TestRestoreOfMoreThanTheWorkersHold(t *testing.T) {
	testtier.Long(t)
	onSmallDisk(t, 1, func(*smallDisk) {
		b := takeOversizedBackup(t)
		harness.UseBucket(t)
		cluster := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
		for i := range cluster.Workers {
			cluster.SetWorkerFlag(i, "--data", filepath.Join(mountSmallDisk(t, 512).dir, "data")) // A worker keeps half of it free.
		}
		cluster.StartAll()
		cluster.AwaitAll()
		b.expectRestored(t, cluster.Flight)
	})
}
