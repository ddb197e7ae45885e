package coordinator

import "context"

type weightKey struct{}

// WithCPUWeight gives a CPU weight, from 1 to 10000, to all queries that run under the returned
// context. It reaches their fragments on the workers. 0 is the default of 100.
func WithCPUWeight(ctx context.Context, weight int) context.Context {
	return context.WithValue(ctx, weightKey{}, weight)
}

func cpuWeight(ctx context.Context) int {
	weight, _ := ctx.Value(weightKey{}).(int)
	return weight
}
