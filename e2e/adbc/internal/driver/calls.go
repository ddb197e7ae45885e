package driver

/*
#include <stdint.h>
#include <stdlib.h>

// The layouts and signatures are those of ADBC's C interface, version 1.1.
typedef struct failure {
	char *text;
	int32_t vendor;
	char state[5];
	void (*release)(struct failure *);
	void *private[2];
} failure;

typedef struct partitions {
	size_t count;
	uint8_t **ids;
	size_t *sizes;
	void *private;
	void (*release)(struct partitions *);
} partitions;

// The functions are weak because the C code of drivermgr joins them only in the final link.
#define MANAGER __attribute__((weak)) uint8_t
MANAGER AdbcConnectionGetOption(void *, const char *, char *, size_t *, failure *);
MANAGER AdbcConnectionReadPartition(void *, void *, size_t, void *, failure *);
MANAGER AdbcStatementCancel(void *, failure *);
MANAGER AdbcStatementExecuteSchema(void *, void *, failure *);
MANAGER AdbcStatementExecutePartitions(void *, void *, partitions *, int64_t *, failure *);

static void releaseFailure(failure *f) { if (f->release) f->release(f); }
static void releasePartitions(partitions *p) { if (p->release) p->release(p); }
*/
import "C"

import (
	"context"
	"reflect"
	"unsafe"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/cdata"
)

// handle returns the C object of a connection or statement of drivermgr, which is its only field.
func handle(wrapper any) unsafe.Pointer {
	return reflect.ValueOf(wrapper).Elem().Field(0).UnsafePointer()
}

func call(f func(*C.failure) C.uint8_t) error {
	var failure C.failure
	status := adbc.Status(f(&failure))
	if status == adbc.StatusOK {
		return nil
	}
	defer C.releaseFailure(&failure)
	return adbc.Error{Code: status, Msg: C.GoString(failure.text)}
}

// GetOption implements a part of adbc.GetSetOptions.
func (c *connection) GetOption(key string) (string, error) {
	name := C.CString(key)
	defer C.free(unsafe.Pointer(name))
	var value [256]C.char
	size := C.size_t(len(value))
	err := call(func(f *C.failure) C.uint8_t {
		return C.AdbcConnectionGetOption(handle(c.Connection), name, &value[0], &size, f)
	})
	if err == nil && int(size) > len(value) {
		err = adbc.Error{Code: adbc.StatusInternal, Msg: "the value of " + key + " is too long"}
	}
	return C.GoString(&value[0]), err
}

// ReadPartition implements a part of adbc.Connection.
func (c *connection) ReadPartition(_ context.Context, id []byte) (array.RecordReader, error) {
	var stream cdata.CArrowArrayStream
	if err := call(func(f *C.failure) C.uint8_t {
		return C.AdbcConnectionReadPartition(handle(c.Connection), unsafe.Pointer(&id[0]), C.size_t(len(id)), unsafe.Pointer(&stream), f)
	}); err != nil {
		return nil, err
	}
	rows, err := cdata.ImportCRecordReader(&stream, nil)
	if err != nil {
		return nil, err
	}
	return rows.(array.RecordReader), nil
}

// Cancel ends the statement's execution. It may be called from another goroutine.
func (s *Statement) Cancel() error {
	return call(func(f *C.failure) C.uint8_t { return C.AdbcStatementCancel(handle(s.Statement), f) })
}

// ExecuteSchema implements adbc.StatementExecuteSchema.
func (s *Statement) ExecuteSchema(context.Context) (*arrow.Schema, error) {
	var schema cdata.CArrowSchema
	if err := call(func(f *C.failure) C.uint8_t {
		return C.AdbcStatementExecuteSchema(handle(s.Statement), unsafe.Pointer(&schema), f)
	}); err != nil {
		return nil, err
	}
	return cdata.ImportCArrowSchema(&schema)
}

// ExecutePartitions implements a part of adbc.Statement.
func (s *Statement) ExecutePartitions(context.Context) (*arrow.Schema, adbc.Partitions, int64, error) {
	var schema cdata.CArrowSchema
	var found C.partitions
	var rows C.int64_t
	if err := call(func(f *C.failure) C.uint8_t {
		return C.AdbcStatementExecutePartitions(handle(s.Statement), unsafe.Pointer(&schema), &found, &rows, f)
	}); err != nil {
		return nil, adbc.Partitions{}, 0, err
	}
	defer C.releasePartitions(&found)
	partitions := adbc.Partitions{NumPartitions: uint64(found.count)}
	sizes := unsafe.Slice(found.sizes, found.count)
	for i, id := range unsafe.Slice(found.ids, found.count) {
		partitions.PartitionIDs = append(partitions.PartitionIDs, C.GoBytes(unsafe.Pointer(id), C.int(sizes[i])))
	}
	imported, err := cdata.ImportCArrowSchema(&schema)
	return imported, partitions, int64(rows), err
}
