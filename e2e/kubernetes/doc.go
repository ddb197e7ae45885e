// Package kubernetes tests the Helm chart in deploy/helm/skein.
//
// `make test-chart` renders the chart, and gives the result to the binary's configuration.
//
// `make test-kubernetes` installs it into a real control plane: etcd, the API server, the controller
// manager and the scheduler. No kubelet runs. The test takes the place of the kubelet, the volume
// provisioner, DNS and kube-proxy, and runs the pods with package containers.
package kubernetes
