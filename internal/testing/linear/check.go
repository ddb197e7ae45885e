package linear

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
	"golang.org/x/sync/errgroup"
)

// Check returns an error unless the history of every group is linearizable. The error describes the first group that is
// not, and a visualization of its history is written to dir. A group that is not decided within timeout is an error
// too.
func (r *Recorder) Check(dir string, timeout time.Duration) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var wrong atomic.Pointer[groupError]
	var all errgroup.Group
	all.SetLimit(runtime.GOMAXPROCS(0))
	for _, group := range slices.Sorted(maps.Keys(r.groups)) {
		all.Go(func() error {
			if wrong.Load() != nil {
				return nil
			}
			if result := porcupine.CheckOperationsTimeout(model, r.groups[group], timeout); result != porcupine.Ok {
				wrong.CompareAndSwap(nil, &groupError{group, result})
			}
			return nil
		})
	}
	_ = all.Wait() // never fails
	found := wrong.Load()
	if found == nil {
		return nil
	}
	operations := r.groups[found.group]
	_, info := porcupine.CheckOperationsVerbose(model, operations, timeout)
	drawing, err := draw(info, dir)
	if err != nil {
		return fmt.Errorf("%w; drawing it: %w", found, err)
	}
	return fmt.Errorf("%w, see %s:\n%s", found, drawing, list(operations))
}

// groupError reports a group whose history is not linearizable, or could not be decided.
type groupError struct {
	group  int
	result porcupine.CheckResult
}

func (e *groupError) Error() string {
	if e.result == porcupine.Unknown {
		return fmt.Sprintf("the history of group %d takes too long to check", e.group)
	}
	return fmt.Sprintf("the history of group %d is not linearizable", e.group)
}

// draw writes an HTML visualization and returns its path.
func draw(info porcupine.LinearizationInfo, dir string) (path string, err error) {
	f, err := os.CreateTemp(dir, "skein-history-*.html")
	if err != nil {
		return "", err
	}
	return f.Name(), errors.Join(porcupine.Visualize(model, info, f), f.Close())
}

// list shows operations in the order of their calls.
func list(operations []porcupine.Operation) string {
	operations = slices.Clone(operations)
	slices.SortFunc(operations, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
	var text strings.Builder
	for _, op := range operations {
		end := "never"
		if out := op.Output.(Output); !out.Unknown {
			end = time.Duration(op.Return).Round(time.Microsecond).String()
		}
		fmt.Fprintf(&text, "%12s to %12s  client %d  %s\n", time.Duration(op.Call).Round(time.Microsecond), end, op.ClientId,
			describe(op.Input.(Input), op.Output.(Output)))
	}
	return text.String()
}
