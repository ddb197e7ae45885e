package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// usage is the time on the clock, and the CPU time of each side.
type usage struct{ elapsed, postgres, skein time.Duration }

// usageOf returns what the servers use during a step.
func (r *rig) usageOf(ctx context.Context, step func() error) (usage, error) {
	before, err := r.backendTime(ctx)
	if err != nil {
		return usage{}, err
	}
	began, skein := time.Now(), r.Server.ProcessorTime()
	if err := step(); err != nil {
		return usage{}, err
	}
	after, err := r.backendTime(ctx)
	return usage{time.Since(began), after - before, r.Server.ProcessorTime() - skein}, err
}

// The fields of /proc/PID/stat after the name, and the unit of their times.
const (
	statParent, statChildrenUser, statChildrenSystem = 1, 13, 14

	clockTick = 10 * time.Millisecond
)

// backendTime returns the CPU time of all sessions in PostgreSQL but the benchmark's own, including those that have ended.
func (r *rig) backendTime(ctx context.Context) (total time.Duration, _ error) {
	rows, _ := r.Source.Query(ctx, "SELECT pid FROM pg_stat_activity WHERE backend_type IN ('client backend', 'walsender') AND pid <> pg_backend_pid()")
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int]) // It reports the error of Query.
	if err != nil {
		return 0, err
	}
	for _, pid := range pids {
		nanos, err := procNumber(pid, "schedstat", "", 0)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESRCH) {
			return 0, err
		}
		total += time.Duration(nanos)
	}
	if len(pids) > 0 && total == 0 {
		return 0, errors.New("the kernel gives no CPU times in /proc/PID/schedstat")
	}
	postmaster, err := procNumber(int(r.Source.PgConn().PID()), "stat", ") ", statParent)
	user, userErr := procNumber(postmaster, "stat", ") ", statChildrenUser)
	system, systemErr := procNumber(postmaster, "stat", ") ", statChildrenSystem)
	return total + time.Duration(user+system)*clockTick, errors.Join(err, userErr, systemErr)
}

func anonymousMiB(pid int) (float64, error) {
	kib, err := procNumber(pid, "status", "RssAnon:", 0)
	return float64(kib) / 1024, err
}

// procNumber reads a field of a process's file. The fields are counted from the end of a text.
func procNumber(pid int, file, after string, field int) (int, error) {
	path := fmt.Sprintf("/proc/%d/%s", pid, file)
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(content), after)
	if fields := strings.Fields(rest); field < len(fields) {
		return strconv.Atoi(fields[field])
	}
	return 0, fmt.Errorf("%s has no field %d after %q", path, field, after)
}
