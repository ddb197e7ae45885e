package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"skein/e2e/internal/containers"
)

// services stands in for DNS and kube-proxy. It follows the EndpointSlices of the controller manager.
type services struct {
	api       *controlPlane
	machine   *containers.Machine
	group     *sync.WaitGroup
	listening map[string]bool // by the address of a Service's port

	mu       sync.Mutex
	backends map[string][]string // likewise
	turn     int
}

type service struct {
	Metadata metadata
	Spec     struct {
		ClusterIP string
		Ports     []servicePort
	}
}

type servicePort struct {
	Name string
	Port int
}

type endpointSlice struct {
	Metadata  metadata
	Ports     []servicePort
	Endpoints []struct {
		Addresses  []string
		Hostname   string
		Conditions struct{ Ready bool }
	}
}

func (s *services) sync(ctx context.Context) error {
	all, err := list[service](s.api, inNamespace+"/services")
	slices, err2 := list[endpointSlice](s.api, "/apis/discovery.k8s.io/v1/namespaces/"+namespace+"/endpointslices")
	if err = errors.Join(err, err2); err != nil {
		return err
	}
	names, backends := map[string]string{}, map[string][]string{apiService + ":443": {apiAddress}}
	err = s.listen(ctx, apiService, apiService+":443")
	for _, service := range all {
		domain, ip := service.Metadata.Name+"."+namespace+".svc.cluster.local", service.Spec.ClusterIP
		addresses := map[string]string{} // by the port's name
		if ip != "None" {
			names[domain] = ip
			for _, port := range service.Spec.Ports {
				addresses[port.Name] = fmt.Sprint(ip, ":", port.Port)
				err = errors.Join(err, s.listen(ctx, ip, addresses[port.Name]))
			}
		}
		for _, slice := range slices {
			for _, e := range slice.Endpoints {
				if !e.Conditions.Ready || slice.Metadata.Labels["kubernetes.io/service-name"] != service.Metadata.Name {
					continue
				}
				if e.Hostname != "" {
					names[e.Hostname+"."+domain] = e.Addresses[0]
				}
				for _, port := range slice.Ports {
					backends[addresses[port.Name]] = append(backends[addresses[port.Name]], fmt.Sprint(e.Addresses[0], ":", port.Port))
				}
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backends = backends
	return errors.Join(err, s.machine.SetNames(names))
}

// listen forwards the connections to an address until ctx ends.
func (s *services) listen(ctx context.Context, ip, address string) error {
	if s.listening[address] {
		return nil
	}
	s.listening[address] = true
	if err := s.machine.AddAddress(ip); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	s.group.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			s.group.Go(func() { s.forward(ctx, conn, address) })
		}
	})
	return nil
}

// forward joins a connection with the next ready pod. The client sees any failure as a closed connection.
func (s *services) forward(ctx context.Context, conn net.Conn, address string) {
	defer func() { _ = conn.Close() }()
	s.mu.Lock()
	s.turn++
	ready, turn := s.backends[address], s.turn
	s.mu.Unlock()
	if len(ready) == 0 {
		return
	}
	backend, err := net.DialTimeout("tcp", ready[turn%len(ready)], 5*time.Second)
	if err != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { _ = backend.Close() })()
	s.group.Go(func() {
		_, _ = io.Copy(backend, conn)
		_ = backend.Close()
	})
	_, _ = io.Copy(conn, backend)
}
