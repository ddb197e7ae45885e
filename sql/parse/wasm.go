//go:build !cgo

package parse

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	_ "unsafe" // for go:linkname

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	"github.com/wasilibs/go-pgquery/parser"
	"github.com/wasilibs/wazero-helpers/allocator"
)

// The package parser compiles its module in each process, which takes seconds, and accepts
// no cache. This file runs the same module, with that package's setjmp and longjmp.

//go:linkname wasmBinary github.com/wasilibs/go-pgquery/internal/wasm.LibPGQuery
var wasmBinary []byte

//go:linkname instantiateWasix github.com/wasilibs/go-pgquery/internal/wasix32v1.MustInstantiate
func instantiateWasix(context.Context, wazero.Runtime)

//go:linkname wasixContext github.com/wasilibs/go-pgquery/internal/wasix32v1.BackgroundContext
func wasixContext() context.Context

// wasmParser is libpg_query as WebAssembly. It runs one call at a time.
type wasmParser struct {
	mu        sync.Mutex
	runtime   wazero.Runtime
	code      wazero.CompiledModule
	instance  api.Module // nil before the first call, and after a trap
	functions map[string]api.Function
}

// parse returns the tree as protobuf. A syntax error is a *parser.Error.
func (p *wasmParser) parse(text string) ([]byte, error) {
	return p.run([]byte(text), func(frame, input uint32) ([]byte, error) {
		// The result is {size_t len; char *data; char *stderr; PgQueryError *error}.
		p.call("pg_query_parse_protobuf", frame, input)
		tree, err := bytes.Clone(p.memory(p.word(frame+4), p.word(frame))), p.failure(p.word(frame+12))
		p.call("pg_query_free_protobuf_parse_result", frame)
		return tree, err
	})
}

// deparse returns the SQL of a tree in protobuf.
func (p *wasmParser) deparse(tree []byte) ([]byte, error) {
	return p.run(tree, func(frame, input uint32) ([]byte, error) {
		// The result is {char *query; PgQueryError *error}, the argument {size_t len; char *data}.
		argument := frame + 8
		binary.LittleEndian.PutUint32(p.memory(argument, 4), uint32(len(tree)))
		binary.LittleEndian.PutUint32(p.memory(argument+4, 4), input)
		p.call("pg_query_deparse_protobuf", frame, argument)
		text, err := bytes.Clone(p.cString(p.word(frame))), p.failure(p.word(frame+4))
		p.call("pg_query_free_deparse_result", frame)
		return text, err
	})
}

// run calls use with two addresses: that of a 16-byte frame for C's structs, and that of the NUL-terminated input. A
// trap becomes an error, and the next call gets a new instance.
func (p *wasmParser) run(input []byte, use func(frame, input uint32) ([]byte, error)) (output []byte, err error) {
	const frameSize = 16
	p.mu.Lock()
	defer p.mu.Unlock()
	defer func() {
		if trap := recover(); trap != nil {
			if p.instance != nil {
				_ = p.instance.Close(context.Background()) // It only frees memory.
			}
			p.instance, output, err = nil, nil, fmt.Errorf("the parser failed: %v", trap)
		}
	}()
	if p.instance == nil {
		if err := p.instantiate(); err != nil {
			return nil, err
		}
	}
	size := uint32(frameSize + len(input) + 1)
	frame := p.call("malloc", size)
	if frame == 0 {
		return nil, errors.New("the parser is out of memory")
	}
	block := p.memory(frame, size)
	clear(block)
	copy(block[frameSize:], input)
	output, err = use(frame, frame+frameSize)
	p.call("free", frame)
	return output, err
}

func (p *wasmParser) instantiate() (err error) {
	if p.code == nil {
		dir := wasmCacheDir()
		if err = p.compile(dir); err != nil && dir != "" {
			// The cache is damaged or cannot be written. The next process fills it again.
			_ = os.RemoveAll(dir)
			err = p.compile("")
		}
		if err != nil {
			return err
		}
	}
	ctx := experimental.WithMemoryAllocator(context.Background(), allocator.NewNonMoving())
	config := wazero.NewModuleConfig().WithName("").WithSysNanotime().WithStderr(os.Stderr).WithStartFunctions("_initialize")
	instance, err := p.runtime.InstantiateModule(ctx, p.code, config)
	if err != nil {
		return err
	}
	p.instance, p.functions = instance, map[string]api.Function{}
	p.call("pg_query_init")
	return nil
}

// compile takes the machine code from cacheDir, or stores it there. An empty name means no cache.
func (p *wasmParser) compile(cacheDir string) error {
	// Reading the source map from the cache would take ten times as long as all else.
	config := wazero.NewRuntimeConfig().WithDebugInfoEnabled(false).WithCoreFeatures(api.CoreFeaturesV2 | experimental.CoreFeaturesThreads)
	if cacheDir != "" {
		cache, err := wazero.NewCompilationCacheWithDir(cacheDir)
		if err != nil {
			return err
		}
		config = config.WithCompilationCache(cache)
	}
	ctx := context.Background()
	rt := wazero.NewRuntimeWithConfig(ctx, config)
	wasi_snapshot_preview1.MustInstantiate(ctx, rt)
	instantiateWasix(ctx, rt)
	code, err := rt.CompileModule(experimental.WithCompilationWorkers(ctx, min(runtime.GOMAXPROCS(0), 4)), wasmBinary)
	if err != nil {
		return errors.Join(err, rt.Close(ctx))
	}
	p.runtime, p.code = rt, code
	return nil
}

// wasmCacheDir returns the directory for the parser's machine code, or "" if there is none
// that belongs to this user alone.
func wasmCacheDir() string {
	base, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	dir := filepath.Join(base, "skein", "parser")
	for _, path := range []string{base, filepath.Dir(dir), dir} {
		if os.MkdirAll(path, 0o700) != nil {
			return ""
		}
		info, err := os.Stat(path)
		if err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || path != base && info.Mode()&0o022 != 0 {
			return ""
		}
	}
	return dir
}

// call returns the result of a function of the module, if it has one. A trap panics.
func (p *wasmParser) call(name string, arguments ...uint32) uint32 {
	if p.functions[name] == nil {
		p.functions[name] = p.instance.ExportedFunction(name)
	}
	var stack [2]uint64
	for i, argument := range arguments {
		stack[i] = uint64(argument)
	}
	if err := p.functions[name].CallWithStack(wasixContext(), stack[:]); err != nil {
		panic(err)
	}
	return uint32(stack[0])
}

// memory returns a view of the module's memory, which is valid until the next call.
func (p *wasmParser) memory(address, size uint32) []byte {
	view, ok := p.instance.Memory().Read(address, size)
	if !ok {
		panic("an address is outside the memory")
	}
	return view
}

func (p *wasmParser) word(address uint32) uint32 {
	return binary.LittleEndian.Uint32(p.memory(address, 4))
}

func (p *wasmParser) cString(address uint32) []byte {
	if address == 0 {
		return nil
	}
	text, _, _ := bytes.Cut(p.memory(address, p.instance.Memory().Size()-address), []byte{0})
	return text
}

// failure reads a PgQueryError: {char *message, *funcname, *filename; int lineno, cursorpos}.
func (p *wasmParser) failure(address uint32) error {
	if address == 0 {
		return nil
	}
	return &parser.Error{Message: string(p.cString(p.word(address))), Cursorpos: int(p.word(address + 16))}
}
