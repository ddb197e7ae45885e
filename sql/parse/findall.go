package parse

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// FindAll returns the nodes of type N in a syntax tree, parents first.
func FindAll[N proto.Message](tree proto.Message) (found []N) {
	// Range fails only if the callback does.
	_ = protorange.Options{Stable: true}.Range(tree.ProtoReflect(), func(path protopath.Values) error {
		if m, ok := path.Index(-1).Value.Interface().(protoreflect.Message); ok {
			if n, ok := m.Interface().(N); ok {
				found = append(found, n)
			}
		}
		return nil
	}, nil)
	return found
}
