package harness

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/internal/testing/faultproxy"
)

// Workers is the number of workers in a cluster of the usual size.
const Workers = 3

// Cluster is some workers and gateways. Each process starts again at the same addresses.
type Cluster struct {
	T                       *testing.T
	Program                 string // the binary of the processes that start next
	WorkerArgs, GatewayArgs [][]string
	Workers, Gateways       []*Process
	Members                 []string // the parts of --members
	Data                    []string // the workers' directories
	WorkerFlights           []string // the Flight addresses at which the workers are reached
	Flights                 []string // the Flight addresses of the gateways
	Flight                  string   // that of the first gateway
	Healths                 []string // the HTTP addresses of the workers, then those of the gateways
}

// NodePorts are the addresses at which a worker is reached.
type NodePorts struct {
	Raft, Flight             string
	RaftListen, FlightListen string // where it listens behind a proxy, "" for none
}

// FreeNodePorts returns the addresses for a number of workers.
func FreeNodePorts(t *testing.T, workers int) (nodes []NodePorts) {
	t.Helper()
	for ports := range slices.Chunk(FreePorts(t, 2*workers), 2) {
		nodes = append(nodes, NodePorts{Raft: ports[0], Flight: ports[1]})
	}
	return nodes
}

// PlanCluster describes a cluster without starting it. All processes get the settings as their last arguments.
func PlanCluster(t *testing.T, nodes []NodePorts, gateways int, settings ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t, Program: Binary, Workers: make([]*Process, len(nodes)), Gateways: make([]*Process, gateways)}
	for i, n := range nodes {
		c.Members = append(c.Members, fmt.Sprintf("%d=%s/%s", i+1, n.Raft, n.Flight))
		c.WorkerFlights = append(c.WorkerFlights, n.Flight)
		c.Data = append(c.Data, t.TempDir())
	}
	ports := FreePorts(t, len(nodes)+2*gateways)
	c.Healths, c.Flights = ports[:len(nodes)+gateways], ports[len(nodes)+gateways:]
	c.Flight = c.Flights[0]
	for i, n := range nodes {
		args := []string{"worker", "--cluster", "test", "--node-id", fmt.Sprint(i + 1), "--data", c.Data[i],
			"--members", strings.Join(c.Members, ","), "--http", c.Healths[i], "--init-if-empty", "--log-level", "warn"}
		if n.FlightListen != "" {
			args = append(args, "--flight", n.FlightListen)
		}
		if n.RaftListen != "" {
			args = append(args, "--raft-listen", n.RaftListen)
		}
		c.WorkerArgs = append(c.WorkerArgs, append(args, settings...))
	}
	for i := range gateways {
		c.GatewayArgs = append(c.GatewayArgs, append([]string{"gateway", "--workers", strings.Join(c.WorkerFlights, ","),
			"--flight", c.Flights[i], "--http", c.Healths[len(nodes)+i], "--log-level", "warn"}, settings...))
	}
	return c
}

// StartCluster starts three workers and a gateway. It does not wait for them.
func StartCluster(t *testing.T, settings ...string) *Cluster {
	t.Helper()
	return StartClusterOf(t, Workers, 1, settings...)
}

// StartClusterOf is StartCluster with other numbers of processes.
func StartClusterOf(t *testing.T, workers, gateways int, settings ...string) *Cluster {
	t.Helper()
	c := PlanCluster(t, FreeNodePorts(t, workers), gateways, settings...)
	c.StartAll()
	return c
}

// StartFaultyCluster is StartCluster with a proxy before the Flight service of each worker.
// Only the gateway gets the settings.
func StartFaultyCluster(t *testing.T, settings ...string) (*Cluster, []*faultproxy.Proxy) {
	t.Helper()
	nodes := FreeNodePorts(t, Workers)
	var proxies []*faultproxy.Proxy
	for i, behind := range FreePorts(t, Workers) {
		proxy, err := faultproxy.New(ListenAt(t, nodes[i].Flight), behind)
		NoError(t, err)
		nodes[i].FlightListen, proxies = behind, append(proxies, proxy)
	}
	c := PlanCluster(t, nodes, 1)
	c.GatewayArgs[0] = append(c.GatewayArgs[0], settings...)
	c.StartAll()
	t.Cleanup(func() {
		for _, p := range proxies {
			if err := p.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return c, proxies
}

// SetWorkerFlag replaces the value of a flag that a worker has.
func (c *Cluster) SetWorkerFlag(i int, flag, value string) {
	c.WorkerArgs[i][slices.Index(c.WorkerArgs[i], flag)+1] = value
	if flag == "--data" {
		c.Data[i] = value
	}
}

// StartAll starts every process.
func (c *Cluster) StartAll() {
	for i := range c.Workers {
		c.StartWorker(i)
	}
	for i := range c.Gateways {
		c.StartGateway(i)
	}
}

// StartWorker starts a worker, counted from 0.
func (c *Cluster) StartWorker(i int) { c.Workers[i] = StartProgram(c.T, c.Program, c.WorkerArgs[i]...) }

// StartGateway starts a gateway, counted from 0.
func (c *Cluster) StartGateway(i int) {
	c.Gateways[i] = StartProgram(c.T, c.Program, c.GatewayArgs[i]...)
}

// AwaitWorker waits until a worker is ready.
func (c *Cluster) AwaitWorker(i int) {
	c.T.Helper()
	AwaitReady(c.T, c.Healths[i])
}

// AwaitGateway waits until a gateway is ready.
func (c *Cluster) AwaitGateway(i int) {
	c.T.Helper()
	AwaitReady(c.T, c.Healths[len(c.Workers)+i])
}

// AwaitAll waits until every process is ready.
func (c *Cluster) AwaitAll() {
	c.T.Helper()
	for _, address := range c.Healths {
		AwaitReady(c.T, address)
	}
}

// AwaitWorkers waits until all workers listen. Before that, a signal does not end them gracefully.
func (c *Cluster) AwaitWorkers() {
	c.T.Helper()
	for _, address := range c.WorkerFlights {
		AwaitListener(c.T, address)
	}
}

// StopAll ends all processes gracefully, the gateways first.
func (c *Cluster) StopAll() {
	c.T.Helper()
	for _, p := range slices.Concat(c.Gateways, c.Workers) {
		p.Stop()
	}
}
