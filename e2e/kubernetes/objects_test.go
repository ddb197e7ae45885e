package kubernetes

import (
	"fmt"
	"regexp"
	"strings"

	"skein/internal/cli/config"
)

// The types of this file have the fields of Kubernetes objects that the tests read.

type metadata struct {
	Name, Namespace, UID string
	Labels, Annotations  map[string]string
	DeletionTimestamp    string
}

type pod struct {
	Metadata metadata
	Spec     podSpec
	Status   struct {
		Phase      string
		Conditions []struct{ Type, Status, Message string }
	}
}

type podSpec struct {
	NodeName, ServiceAccountName, Hostname, RestartPolicy string
	EnableServiceLinks                                    *bool
	TerminationGracePeriodSeconds                         int
	SecurityContext                                       struct{ RunAsUser, RunAsGroup, FSGroup int }
	InitContainers, Containers                            []container
	Volumes                                               []volume
}

type container struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   *struct {
			FieldRef                      *struct{ FieldPath string }
			ResourceFieldRef              *struct{ Resource string }
			SecretKeyRef, ConfigMapKeyRef *keyReference
		}
	}
	Resources struct{ Limits struct{ Memory string } }
	Ports     []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	SecurityContext                             struct{ ReadOnlyRootFilesystem bool }
	StartupProbe, ReadinessProbe, LivenessProbe *probe
	Lifecycle                                   struct {
		PreStop struct{ Sleep struct{ Seconds int } }
	}
}

type keyReference struct {
	Name, Key string
	Optional  bool
}

type probe struct {
	HTTPGet                                         struct{ Path, Port, Scheme string }
	PeriodSeconds, TimeoutSeconds, FailureThreshold int
}

type volume struct {
	Name                  string
	EmptyDir, Projected   *struct{}
	PersistentVolumeClaim *struct{ ClaimName string }
	DownwardAPI           *struct {
		Items []struct {
			Path     string
			FieldRef struct{ FieldPath string }
		}
	}
	Secret *struct {
		SecretName  string
		DefaultMode int
		Optional    bool
		Items       []struct{ Key, Path string }
	}
}

// port returns the number of a named port, or 0.
func (c container) port(name string) int {
	for _, p := range c.Ports {
		if p.Name == name {
			return p.ContainerPort
		}
	}
	return 0
}

func (p pod) ready() bool {
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" {
			return c.Status == "True" && p.Metadata.DeletionTimestamp == ""
		}
	}
	return false
}

// dataSource returns the keys and values of a "secret" or a "configmap".
type dataSource func(kind, name string) (map[string]string, error)

var (
	variableReference = regexp.MustCompile(`\$\$|\$\((\w+)\)`)
	mapField          = regexp.MustCompile(`^metadata\.(labels|annotations)\['(.*)'\]$`)
)

// resolve returns the environment and the command line of a container, as a kubelet makes them.
func (p pod) resolve(c container, data dataSource) (env, command []string, err error) {
	values := map[string]string{}
	expand := func(text string) string {
		return variableReference.ReplaceAllStringFunc(text, func(reference string) string {
			if value, ok := values[strings.Trim(reference, "$()")]; ok {
				return value
			}
			return strings.Replace(reference, "$$", "$", 1)
		})
	}
	for _, e := range c.Env {
		value, found := expand(e.Value), true
		switch from := e.ValueFrom; {
		case from == nil:
		case from.FieldRef != nil:
			value, err = p.field(from.FieldRef.FieldPath)
		case from.ResourceFieldRef != nil && from.ResourceFieldRef.Resource == "limits.memory":
			var size config.Size // It reads Gi and Mi as Kubernetes does.
			err = size.UnmarshalText([]byte(c.Resources.Limits.Memory))
			value = fmt.Sprint(int64(size))
		case from.SecretKeyRef != nil:
			value, found, err = from.SecretKeyRef.read("secret", data)
		case from.ConfigMapKeyRef != nil:
			value, found, err = from.ConfigMapKeyRef.read("configmap", data)
		default:
			err = fmt.Errorf("the tests do not know the source of %s", e.Name)
		}
		if err != nil {
			return nil, nil, err
		}
		if found {
			values[e.Name], env = value, append(env, e.Name+"="+value)
		}
	}
	if command = c.Command; command == nil {
		command = []string{"/skein"} // The Dockerfile's entry point.
	}
	for _, arg := range c.Args {
		command = append(command, expand(arg))
	}
	return env, command, nil
}

func (p pod) field(path string) (string, error) {
	if m := mapField.FindStringSubmatch(path); m != nil && m[1] == "labels" {
		return p.Metadata.Labels[m[2]], nil
	} else if m != nil {
		return p.Metadata.Annotations[m[2]], nil
	}
	switch path {
	case "metadata.name":
		return p.Metadata.Name, nil
	case "spec.nodeName":
		return p.Spec.NodeName, nil
	}
	return "", fmt.Errorf("the tests do not know the field %s", path)
}

func (r keyReference) read(kind string, data dataSource) (value string, found bool, err error) {
	values, err := data(kind, r.Name)
	if value, found = values[r.Key]; err == nil && !found && !r.Optional {
		err = fmt.Errorf("%s %s has no key %s", kind, r.Name, r.Key)
	}
	return value, found, err
}

// files returns the files of a volume that shows a Secret or the pod's fields, and their mode. Other volumes have none.
func (p pod) files(v volume, data dataSource) (files map[string]string, mode int, err error) {
	files = map[string]string{}
	if v.DownwardAPI != nil {
		for _, item := range v.DownwardAPI.Items {
			if files[item.Path], err = p.field(item.FieldRef.FieldPath); err != nil {
				return nil, 0, err
			}
		}
		mode = 0o644
	}
	if v.Secret != nil {
		for _, item := range v.Secret.Items {
			if files[item.Path], _, err = (keyReference{Name: v.Secret.SecretName, Key: item.Key}).read("secret", data); err != nil {
				return nil, 0, err
			}
		}
		mode = v.Secret.DefaultMode
	}
	return files, mode, nil
}
