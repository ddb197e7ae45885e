package cluster

import "context"

// coalescer combines concurrent calls. A caller that arrives during one run gets
// the result of the next.
type coalescer struct {
	life context.Context // context of the runs, so that a caller's cancellation does not end one
	do   func(context.Context) error
	asks chan chan<- error // each has room for one answer
}

func newCoalescer(life context.Context, do func(context.Context) error) *coalescer {
	return &coalescer{life: life, do: do, asks: make(chan chan<- error)}
}

// run serves callers until life ends.
func (r *coalescer) run() {
	for {
		var callers []chan<- error
		select {
		case <-r.life.Done():
			return
		case caller := <-r.asks:
			callers = append(callers, caller)
		}
		for more := true; more; {
			select {
			case caller := <-r.asks:
				callers = append(callers, caller)
			default:
				more = false
			}
		}
		err := r.do(r.life)
		for _, caller := range callers {
			caller <- err
		}
	}
}

// ask returns the result of a run that began after the call, or the error of ctx.
func (r *coalescer) ask(ctx context.Context) error {
	answer := make(chan error, 1)
	select {
	case r.asks <- answer:
	case <-ctx.Done():
		return ctx.Err()
	case <-r.life.Done():
		return r.life.Err()
	}
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
