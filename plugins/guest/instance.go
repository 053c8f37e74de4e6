package guest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"github.com/edgecache/edgecache/plugins/fuel"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

// An Instance is one run of a guest. Only one goroutine at a time may use it.
type Instance struct {
	Program *Program
	Guest   api.Module // with the guest's exports and memory
	First   uint32     // the size of the memory in bytes, after the start
	Calls   uint64     // how many calls have ended; the caller counts them
	Said    string     // the text that the guest passed to error_set in the last call

	Descriptors descriptor.Table // the sockets that an adapter has open
	Random      io.Reader        // only for recordings and fixtures; nil: random_get is unpredictable
	Roots       func() []byte    // returns the file rootsPath; nil: there is none
	Subject     func() string    // returns what the present call is about, for its warnings and errors; may be nil

	ctx     context.Context // an instanceContext, used for all calls
	fuel    api.MutableGlobal
	fueled  bool // the manifest sets a limit of fuel
	stack   [1]uint64
	output  []byte        // the beginning of what the guest printed in the last call
	line    []byte        // a line that the guest has begun to print
	roots   *bytes.Reader // the file rootsPath while it is open
	clean   api.Function  // ec_idle; nil: the module does not export it
	cleaned uint64        // the value of Calls when ec_idle was last called

	budget   budget // of the call under way, or of the last one
	memory   memory
	GivesWay func(worked time.Duration) bool // asked between the slices of a call; true ends it with [ErrGaveWay]; may be nil
	Outer    any                             // the value that has this Instance as a part; HostCalls of the program use it
}

// An instanceContext is the context of an instance's calls. It finds the
// instance faster than a context of context.WithValue would.
type instanceContext struct {
	context.Context
	i *Instance
}

// Value returns the instance under its key.
func (c instanceContext) Value(key any) any {
	if _, ok := key.(instanceKey); ok {
		return c.i
	}
	return nil
}

// Start starts an instance of the program in i, so that it can be called. If it
// returns an error, it has closed everything that it opened.
func (p *Program) Start(i *Instance) error {
	i.Program, i.fueled = p, p.Module.Manifest.Limits.Fuel != 0
	i.ctx = instanceContext{context.Background(), i}
	i.memory.of = i
	var err error
	i.Guest, err = p.runtime.InstantiateModule(experimental.WithMemoryAllocator(context.Background(), &i.memory), p.compiled, wazero.NewModuleConfig().WithName("").WithStartFunctions())
	if err != nil {
		i.memory.Free()
		return fmt.Errorf("instantiation: %w", err)
	}
	if err := i.memory.claim(uint64(i.Guest.Memory().Size())); err != nil {
		i.Close()
		return err
	}
	touch(i.Guest.Memory(), p.deepStack())
	i.fuel = i.Guest.ExportedGlobal(fuel.Export).(api.MutableGlobal)
	if err := i.begin(); err != nil {
		i.Close()
		return err
	}
	i.clean = i.Guest.ExportedFunction(ExportIdle)
	return nil
}

// touch writes to the pages of a memory from an address on, so that the system provides them now.
// Otherwise the page faults would come during a call. They could take
// milliseconds while little fuel is used, and would hold up garbage collection.
func touch(m api.Memory, from uint32) {
	const page = 4096
	for at := from; at < m.Size(); at += page {
		word, _ := m.ReadUint32Le(at)
		m.WriteUint32Le(at, word)
	}
}

// begin calls the exports that must run before all others. They share one
// budget.
func (i *Instance) begin() error {
	i.fund(initFuel, startWork)
	for _, export := range [...]string{fuel.Start, "_initialize", exportABI, exportInit} {
		if i.Guest.ExportedFunction(export) == nil {
			continue
		}
		results, err := i.CallAtStart(export)
		if err != nil {
			return err
		}
		switch export {
		case exportABI:
			if v := uint32(results[0]); v>>16 != abiMajor || v&0xffff > abiMinor {
				return fmt.Errorf("%s: it was built for ABI %d.%d, this host has %d.%d", export, v>>16, v&0xffff, abiMajor, abiMinor)
			}
		case exportInit:
			if code := api.DecodeI32(results[0]); code != CodeOK && i.Program.Module.IsScript() {
				return errors.New(i.Said)
			} else if code != CodeOK {
				return fmt.Errorf("%s: it returned %d: %s", export, code, WordsOf(i.Said))
			}
		}
	}
	return nil
}

// CallAtStart calls an export, which must exist, with the budget that is left
// from begin.
func (i *Instance) CallAtStart(export string, args ...uint64) ([]uint64, error) {
	i.budget.call = i.Guest.ExportedFunction(export)
	results, err := i.budget.call.Call(i.ctx, args...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", export, i.explain(err))
	}
	i.First = i.Guest.Memory().Size()
	return results, nil
}

// Call calls an export of the guest, and returns its result. The amount of fuel
// bounds the call if the manifest sets a limit of fuel. Otherwise time does. After
// an error, which is a [*Failure], the instance must not be used again.
func (i *Instance) Call(f api.Function, arg uint64, fuel int32) (result uint64, err error) {
	if i.Said != "" || len(i.output) > 0 {
		i.forget()
	}
	i.fund(fuel, callWork)
	i.budget.call, i.stack[0] = f, arg
	err = f.CallWithStack(i.ctx, i.stack[:])
	if err != nil {
		return 0, i.explain(err)
	}
	return i.stack[0], nil
}

// Close ends the instance. Nobody may be using it.
func (i *Instance) Close() {
	i.Descriptors.CloseAll()
	_ = i.Guest.Close(i.ctx)
}
