package archive

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/e2e/internal/harness"
)

// follower is a running `skein backup --follow`.
type follower struct {
	*harness.Process
	source *database
}

// startFollower starts a follower with a short interval. It does not wait for it.
func (l *location) startFollower(source *database, flags ...string) *follower {
	l.t.Helper()
	return l.startFollowerOf(harness.Binary, source, flags...)
}

// startFollowerOf is startFollower with another build.
func (l *location) startFollowerOf(program string, source *database, flags ...string) *follower {
	l.t.Helper()
	args := []string{"backup", l.path, "--follow", "--addr", source.address, "--interval", "100ms", "--metrics", "127.0.0.1:0"}
	return &follower{harness.StartProgram(l.t, program, slices.Concat(args, l.flags, l.writeFlags, flags)...), source}
}

// baseBackupTimeout allows for a thousand tables on a busy machine.
const baseBackupTimeout = 5 * harness.Timeout

// follow starts a follower, and waits until it has a base backup or has resumed.
func (l *location) follow(source *database, flags ...string) *follower {
	l.t.Helper()
	f := l.startFollower(source, flags...)
	ctx, cancel := context.WithTimeout(l.t.Context(), baseBackupTimeout)
	defer cancel()
	harness.EventuallyIn(ctx, l.t, "the follower's start", func(context.Context) error {
		f.expectRunning()
		return harness.ContainsAll(f.Stderr.String(), "following from")
	})
	return f
}

// await is harness.Eventually, but fails at once if the follower has ended.
func (f *follower) await(what string, check func(context.Context) error) {
	f.source.t.Helper()
	harness.Eventually(f.source.t, what, func(ctx context.Context) error {
		f.expectRunning()
		return check(ctx)
	})
}

func (f *follower) expectRunning() {
	select {
	case <-f.Exited:
		f.source.t.Fatalf("the follower has ended with %v", f.Cmd.ProcessState)
	default:
	}
}

var metricsAddress = regexp.MustCompile(`serving metrics on (?:http://)?(127\.0\.0\.1:\d+)`)

// metric returns the value of the metric skein_archive_NAME.
func (f *follower) metric(name string) (value float64) {
	f.source.t.Helper()
	f.await("the metric "+name, func(ctx context.Context) error {
		address := metricsAddress.FindStringSubmatch(f.Stderr.String())
		if address == nil {
			return fmt.Errorf("the log has no %s", metricsAddress)
		}
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address[1]+"/metrics", nil)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		if err != nil {
			return err
		}
		_, rest, _ := strings.Cut(string(page), "\nskein_archive_"+name+" ")
		text, _, _ := strings.Cut(rest, "\n")
		value, err = strconv.ParseFloat(text, 64)
		return err
	})
	return value
}

// awaitCovered waits until the archive has passed a moment. It writes to the table ticks, because the follower of
// an idle cluster adds only one record a minute.
func (f *follower) awaitCovered(at moment) {
	f.source.t.Helper()
	f.await("archiving "+at.String(), func(ctx context.Context) error {
		last := moment(f.metric("moment_timestamp_seconds") * 1e6)
		if last > at {
			return nil
		}
		if _, err := f.source.sql.Exec(ctx, "INSERT INTO public.ticks VALUES (1)"); err != nil {
			return err
		}
		return fmt.Errorf("the archive ends at %s", last)
	})
}
