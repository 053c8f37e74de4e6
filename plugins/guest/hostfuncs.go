package guest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/registry"
)

// A hostFunc is a function that guests may import.
type hostFunc struct {
	params, results []api.ValueType
	call            HostCall // nil: the function is in ProgramOptions.Calls
}

// A HostCall runs a host function. It reads the arguments from the stack, and
// writes the result to the same place.
type HostCall func(i *Instance, stack []uint64)

func types(t ...api.ValueType) []api.ValueType { return t }

const (
	i32 = api.ValueTypeI32
	i64 = api.ValueTypeI64
)

// hostFuncs has the functions that all guests may import.
var hostFuncs = map[string]hostFunc{
	"log":           {types(i32, i32, i32), nil, (*Instance).log},
	"error_set":     {types(i32, i32), nil, (*Instance).setError},
	"config_get":    {types(i32, i32, i32, i32), types(i32), (*Instance).getConfig},
	"host_features": {nil, types(i64), func(_ *Instance, stack []uint64) { stack[0] = 0 }},
	"fuel_left":     {nil, types(i32), (*Instance).fuelLeft},
	"script_get":    {types(i32, i32, i32, i32), types(i32), (*Instance).getScript},
	"script_keep":   {types(i32, i32, i32, i32), nil, (*Instance).keepScript},
	"script_crypto": {types(i32, i32, i32, i32, i32, i32), types(i32), (*Instance).scriptCrypto},
}

// callFuncs has further functions for adapters and handlers. Their types are here,
// because modules are checked when they are loaded. Each kind provides the functions.
var callFuncs = map[string]hostFunc{
	"input_get":   {types(i32, i32, i32), types(i32), nil},
	"http_send":   {types(i32, i32, i32, i32, i32), types(i64), nil},
	"http_status": {types(i64), types(i32), nil},
	"http_header": {types(i64, i32, i32, i32, i32), types(i32), nil},
	"http_read":   {types(i64, i32, i32), types(i32), nil},
	"http_close":  {types(i64), types(i32), nil},
	"now_ms":      {nil, types(i64), nil},
	"deadline_ms": {nil, types(i32), nil},
	"http_start":  {types(i32, i32, i32, i32, i32), types(i64), nil},
	"http_load":   {types(i64), types(i32), nil},
	"call_id":     {nil, types(i32), nil},
	"call_wake":   {types(i32), types(i32), nil},
	"wake_after":  {types(i32), types(i32), nil},
	"event_next":  {nil, types(i64), nil},
	"error_get":   {types(i32, i32), types(i32), nil},
}

var filterFuncs = map[string]hostFunc{
	"weight_set":   {types(i32, i32), nil, nil},
	"priority_set": {types(i32, i32), nil, nil},
}

var handlerFuncs = map[string]hostFunc{
	"http_respond": {types(i32, i32, i32, i32, i32), types(i32), nil},
}

var adapterFuncs = map[string]hostFunc{
	"output_set": {types(i32, i32, i32), types(i32), nil},
	"emit":       {types(i32, i32, i32, i32, i32), types(i32), nil},
	"http_fd":    {types(i64), types(i32), nil},
	"sock_open":  {types(i32, i32, i32), types(i32), nil},
	"sock_tls":   {types(i32, i32), types(i32), nil},
	"sock_read":  {types(i32, i32, i32, i32), types(i32), nil},
	"sock_write": {types(i32, i32, i32), types(i32), nil},
	"sock_close": {types(i32), types(i32), nil},
	"commit":     {types(i32), types(i32), nil},
	"dns_lookup": {types(i32, i32, i32, i32, i32), types(i32), nil},
	"kv_get":     {types(i32, i32, i32, i32), types(i32), nil},
	"kv_set":     {types(i32, i32, i32, i32, i32), types(i32), nil},
	"secret_get": {types(i32, i32, i32, i32), types(i32), nil},
	"kv_del":     {types(i32, i32), types(i32), nil},
}

var (
	allFilterFuncs  = withHostFuncs(filterFuncs)
	allAdapterFuncs = withHostFuncs(callFuncs, adapterFuncs)
	allHandlerFuncs = withHostFuncs(callFuncs, handlerFuncs)
)

func withHostFuncs(own ...map[string]hostFunc) map[string]hostFunc {
	all := maps.Clone(hostFuncs)
	for _, funcs := range own {
		maps.Copy(all, funcs)
	}
	return all
}

// hostFuncsOf returns the functions that a kind of plugin may import.
func hostFuncsOf(kind string) map[string]hostFunc {
	switch kind {
	case KindAdapter:
		return allAdapterFuncs
	case KindHandler:
		return allHandlerFuncs
	}
	return allFilterFuncs
}

// instanceKey is the key under which the context of a call has the instance.
type instanceKey struct{}

// link provides a program's runtime with the functions that the guest may
// import. calls has those that only this kind of plugin may import.
func link(ctx context.Context, r wazero.Runtime, kind string, calls map[string]HostCall) error {
	for module, funcs := range map[string]map[string]hostFunc{moduleHost: hostFuncsOf(kind), moduleWASI: wasiFuncs} {
		b := r.NewHostModuleBuilder(module)
		for name, f := range funcs {
			call := f.call
			if call == nil {
				call = calls[name]
			}
			b.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(func(ctx context.Context, _ api.Module, stack []uint64) {
				i := ctx.Value(instanceKey{}).(*Instance)
				i.refill()
				call(i, stack)
			}), f.params, f.results).Export(name)
		}
		if _, err := b.Instantiate(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Bytes returns a part of the guest's memory, without copying it, and charges
// for its length. If the part is not within the memory, the guest has broken
// the ABI, and Bytes panics, which ends the call.
func (i *Instance) Bytes(at, length uint64) []byte {
	b := i.Buffer(at, length)
	i.Charge(len(b))
	return b
}

// Buffer is like Bytes, but does not charge. The host charges for what it
// writes there.
func (i *Instance) Buffer(at, length uint64) []byte {
	b, ok := i.Guest.Memory().Read(uint32(at), uint32(length))
	if !ok {
		panic(beyond(at, length))
	}
	return b
}

func beyond(at, length uint64) error {
	return fmt.Errorf("the guest passed %d bytes at %d, beyond its memory", uint32(length), uint32(at))
}

func (i *Instance) setError(stack []uint64) {
	text := i.Bytes(stack[0], stack[1])
	i.Said = Printable(i.Program.Module.script.located(i.redacted(text, maxErrorText)))
}

var logLevels = [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError}

func (i *Instance) log(stack []uint64) {
	if uint32(stack[0]) == levelNotice && i.Program.Module.IsScript() {
		i.Program.Notice("", string(i.redacted(i.Bytes(stack[1], stack[2]), maxErrorText)))
		return
	}
	level := min(uint32(stack[0]), uint32(len(logLevels)-1))
	i.say(logLevels[level], i.Bytes(stack[1], stack[2]))
}

// say logs a line, unless the plugin has logged too many in this second.
func (i *Instance) say(level slog.Level, line []byte) {
	if !i.Program.lines.Allow() {
		i.Program.Stats.logDropped.Add(1)
		return
	}
	line = i.Program.Module.script.located(i.redacted(line, maxErrorText))
	told, attrs := registry.PluginLine{Kind: strings.ToLower(level.String()), Text: string(line)}, []any(nil)
	if level >= slog.LevelWarn && i.Subject != nil {
		told.Service = i.Subject()
	}
	if told.Service != "" {
		attrs = []any{"path", i.Program.safe(told.Service)}
	}
	i.Program.Tell(told)
	i.Program.Logger.Log(context.Background(), level, "plugin: "+Printable(line[:min(len(line), maxLogLine)]), attrs...)
}

// getConfig copies the configuration, or the part that a JSON pointer names,
// into the guest's buffer, and returns its length. If the buffer is too small,
// nothing is copied, but the guest pays the same.
func (i *Instance) getConfig(stack []uint64) {
	found, code := i.Program.settings.at(string(i.Bytes(stack[0], stack[1])))
	if code != CodeOK {
		stack[0] = api.EncodeI32(int32(code))
		return
	}
	i.Charge(len(found.text))
	if size := uint32(len(found.text)); size <= uint32(stack[3]) && !i.Guest.Memory().Write(uint32(stack[2]), found.text) {
		panic(beyond(stack[2], uint64(size)))
	}
	stack[0] = uint64(len(found.text))
}
