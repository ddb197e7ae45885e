package config

import (
	"strings"
	"testing"
)

func TestWorkerOfASet(t *testing.T) {
	base := []string{"--data", "d", "--ordinal", "my-skein-12", "--set-size", "3", "--raft", "w-{ordinal}.s:1", "--advertise", "w-{ordinal}.s:2", "--init-if-empty"}
	c, unknown, err := LoadWorker(workerFlags(t, base...), []string{"SKEIN_MEMORY_TOTAL=536870912", "SKEIN_ZONE="})
	if err != nil || unknown != nil {
		t.Fatal(err, unknown)
	}
	if c.Number != 12 || c.Raft != "w-12.s:1" || c.Flight != "w-12.s:2" || c.FlightOf(0) != "w-0.s:2" || c.Limit() > 256<<20 {
		t.Errorf("read as %+v, with a memory limit of %d", c, c.Limit())
	}
	for flag, want := range map[string]string{
		"--ordinal=skein":      "ordinal is",
		"--ordinal=-1":         "ordinal is",
		"--ordinal=skein-1000": "ordinal is",
		"--ordinal=":           "ordinal is missing",
		"--set-size=0":         "set_size is 0",
		"--node-id=1":          "contradicts node_id",
		"--raft=w:1":           "must contain {ordinal}",
		"--first-user=ann":     "first_password_file",
		"--backup-user=ann":    "backup_password_file",
		"--memory-total=1MiB":  "memory_total",
	} {
		if _, _, err := LoadWorker(workerFlags(t, append(base, flag)...), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flag, err, want)
		}
	}
}
