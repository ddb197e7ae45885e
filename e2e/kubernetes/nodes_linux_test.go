package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"skein/e2e/internal/containers"
	"skein/e2e/internal/harness"
)

// zones have two nodes each.
var zones = []string{"east", "north", "west"}

const nodeText = `
---
apiVersion: v1
kind: Node
metadata:
  name: %[1]s-%[2]d
  labels: {kubernetes.io/hostname: %[1]s-%[2]d, kubernetes.io/os: linux, topology.kubernetes.io/zone: %[1]s}
status:
  allocatable: &size {cpu: 16, memory: 64Gi, ephemeral-storage: 500Gi, pods: 100}
  capacity: *size
  conditions: [{type: Ready, status: "True"}]
`

const storageClassText = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: folders, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: example.com/folders
`

// nodes does what the programs on a cluster's nodes do: it provisions volumes, runs the pods that
// the scheduler has placed, and serves the Services.
type nodes struct {
	t        *testing.T
	api      *controlPlane
	machine  *containers.Machine
	dir      string
	services *services
	group    sync.WaitGroup

	mu   sync.Mutex
	pods map[string]*runningPod // by UID
}

func startNodes(t *testing.T, api *controlPlane, machine *containers.Machine) *nodes {
	n := &nodes{t: t, api: api, machine: machine, dir: t.TempDir(), pods: map[string]*runningPod{}}
	n.services = &services{api: api, machine: machine, group: &n.group, listening: map[string]bool{}}
	manifests := storageClassText
	for _, zone := range zones {
		manifests += fmt.Sprintf(nodeText, zone, 1) + fmt.Sprintf(nodeText, zone, 2)
	}
	api.create(manifests)
	ctx := t.Context()
	n.group.Go(func() {
		for pause(ctx, 250*time.Millisecond) {
			if err := errors.Join(n.provision(), n.syncPods(ctx), n.services.sync(ctx)); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	})
	t.Cleanup(n.group.Wait)
	return n
}

// pause waits, and reports whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

type claim struct {
	Metadata metadata
	Spec     struct {
		VolumeName  string
		AccessModes []string
		Resources   struct{ Requests object }
	}
}

// provision makes a volume for each new claim. Like a new ext4 file system, it belongs to root and has a lost+found.
func (n *nodes) provision() error {
	claims, err := list[claim](n.api, inNamespace+"/persistentvolumeclaims")
	for _, c := range claims {
		dir := filepath.Join(n.dir, c.Metadata.UID)
		if os.Mkdir(dir, 0o755) != nil {
			continue // It exists.
		}
		err = errors.Join(err, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700), n.api.call("POST", "/api/v1/persistentvolumes", object{
			"metadata": object{"name": c.Metadata.UID},
			"spec": object{
				"storageClassName": "folders", "accessModes": c.Spec.AccessModes, "capacity": c.Spec.Resources.Requests, "hostPath": object{"path": dir},
				"claimRef": object{"namespace": namespace, "name": c.Metadata.Name, "uid": c.Metadata.UID},
			},
		}, nil))
	}
	return err
}

// syncPods starts the pods that have got a node, and stops those that are deleted.
func (n *nodes) syncPods(ctx context.Context) error {
	pods, err := list[pod](n.api, inNamespace+"/pods")
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range pods {
		r := n.pods[p.Metadata.UID]
		if r == nil && p.Spec.NodeName != "" {
			r = &runningPod{pod: p, nodes: n}
			r.alive, r.terminate = context.WithCancel(ctx)
			n.pods[p.Metadata.UID] = r
			n.group.Go(func() {
				if err := r.run(ctx); err != nil && ctx.Err() == nil {
					n.t.Errorf("pod %s: %v", p.Metadata.Name, err)
				}
			})
		}
		if r != nil && p.Metadata.DeletionTimestamp != "" {
			r.terminate()
		}
	}
	return err
}

// running returns the current pod of a name.
func (n *nodes) running(name string) *runningPod {
	n.t.Helper()
	var p pod
	harness.NoError(n.t, n.api.call("GET", inNamespace+"/pods/"+name, nil, &p))
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.pods[p.Metadata.UID]
}

// output returns the logs of all pods that have had a name.
func (n *nodes) output(name string) (text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range n.pods {
		r.mu.Lock()
		if r.Metadata.Name == name && r.container != nil {
			text += r.container.Output.String()
		}
		r.mu.Unlock()
	}
	return text
}
