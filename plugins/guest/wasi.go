package guest

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/tetratelabs/wazero/api"
)

// wasiFuncs has all functions of WASI preview 1, because ordinary libraries link
// them even if they never call them. There are no arguments or environment variables, the
// only file is rootsPath, and sockets come from sock_open. Printed text goes to
// the log. wazero has such functions, too, but these also charge the
// guest for the bytes that they copy.
var wasiFuncs = map[string]hostFunc{
	"args_get":          {types(i32, i32), types(i32), wasiSays(0)},
	"args_sizes_get":    {types(i32, i32), types(i32), wasiNone},
	"environ_get":       {types(i32, i32), types(i32), wasiSays(0)},
	"environ_sizes_get": {types(i32, i32), types(i32), wasiNone},
	"clock_res_get":     {types(i32, i32), types(i32), wasiResolution},
	"clock_time_get":    {types(i32, i64, i32), types(i32), wasiTime},
	"fd_write":          {types(i32, i32, i32, i32), types(i32), ofSocket(socketWrite, wasiWrite)},
	"poll_oneoff":       {types(i32, i32, i32, i32), types(i32), wasiPoll},
	"proc_exit":         {types(i32), nil, wasiExit},
	"proc_raise":        {types(i32), types(i32), wasiSays(wasiNoSuchCall)},
	"random_get":        {types(i32, i32), types(i32), wasiRandom},
	"sched_yield":       {nil, types(i32), wasiSays(0)},

	"fd_close":            {types(i32), types(i32), ofSocket(socketClose, ofRoots(rootsClose))},
	"fd_fdstat_get":       {types(i32, i32), types(i32), ofSocket(socketStat, wasiSays(wasiBadFile))},
	"fd_fdstat_set_flags": {types(i32, i32), types(i32), ofSocket(socketFlags, wasiSays(wasiBadFile))},
	"fd_read":             {types(i32, i32, i32, i32), types(i32), ofSocket(socketRead, ofRoots(rootsRead))},
	"path_open":           {types(i32, i32, i32, i32, i32, i64, i64, i32, i32), types(i32), wasiOpen},
	"sock_shutdown":       {types(i32, i32), types(i32), ofSocket(socketShutdown, wasiSays(wasiBadFile))},

	"fd_advise":               wasiOfFile(i32, i64, i64, i32),
	"fd_allocate":             wasiOfFile(i32, i64, i64),
	"fd_datasync":             wasiOfFile(i32),
	"fd_fdstat_set_rights":    wasiOfFile(i32, i64, i64),
	"fd_filestat_get":         wasiOfFile(i32, i32),
	"fd_filestat_set_size":    wasiOfFile(i32, i64),
	"fd_filestat_set_times":   wasiOfFile(i32, i64, i64, i32),
	"fd_pread":                wasiOfFile(i32, i32, i32, i64, i32),
	"fd_prestat_dir_name":     wasiOfFile(i32, i32, i32),
	"fd_prestat_get":          wasiOfFile(i32, i32),
	"fd_pwrite":               wasiOfFile(i32, i32, i32, i64, i32),
	"fd_readdir":              wasiOfFile(i32, i32, i32, i64, i32),
	"fd_renumber":             wasiOfFile(i32, i32),
	"fd_seek":                 wasiOfFile(i32, i64, i32, i32),
	"fd_sync":                 wasiOfFile(i32),
	"fd_tell":                 wasiOfFile(i32, i32),
	"path_create_directory":   wasiOfFile(i32, i32, i32),
	"path_filestat_get":       wasiOfFile(i32, i32, i32, i32, i32),
	"path_filestat_set_times": wasiOfFile(i32, i32, i32, i32, i64, i64, i32),
	"path_link":               wasiOfFile(i32, i32, i32, i32, i32, i32, i32),
	"path_readlink":           wasiOfFile(i32, i32, i32, i32, i32, i32),
	"path_remove_directory":   wasiOfFile(i32, i32, i32),
	"path_rename":             wasiOfFile(i32, i32, i32, i32, i32, i32),
	"path_symlink":            wasiOfFile(i32, i32, i32, i32, i32),
	"path_unlink_file":        wasiOfFile(i32, i32, i32),
	"sock_accept":             wasiOfFile(i32, i32, i32),
	"sock_recv":               wasiOfFile(i32, i32, i32, i32, i32, i32),
	"sock_send":               wasiOfFile(i32, i32, i32, i32, i32),
}

// These are error numbers of WASI.
const (
	wasiAgain      = 6
	wasiBadFile    = 8
	wasiReset      = 15
	wasiInvalid    = 28
	wasiNoSuchCall = 52
	wasiBrokenPipe = 64
)

// wasiOfFile returns a function that needs the descriptor of a file, a directory
// or a listener. A guest has none.
func wasiOfFile(params ...api.ValueType) hostFunc {
	return hostFunc{params, types(i32), wasiSays(wasiBadFile)}
}

func wasiSays(errno uint64) func(*Instance, []uint64) {
	return func(_ *Instance, stack []uint64) { stack[0] = errno }
}

// wasiNone returns that there are no arguments or environment variables.
func wasiNone(i *Instance, stack []uint64) {
	binary.LittleEndian.PutUint32(i.Bytes(stack[0], 4), 0)
	binary.LittleEndian.PutUint32(i.Bytes(stack[1], 4), 0)
	stack[0] = 0
}

func wasiResolution(i *Instance, stack []uint64) {
	binary.LittleEndian.PutUint64(i.Bytes(stack[1], 8), uint64(time.Millisecond))
	stack[0] = 0
}

// wasiTime returns the time in whole milliseconds. A finer clock could be used
// for side channels.
func wasiTime(i *Instance, stack []uint64) {
	binary.LittleEndian.PutUint64(i.Bytes(stack[2], 8), uint64(i.Program.Now())*uint64(time.Millisecond))
	stack[0] = 0
}

// wasiWrite logs the text that a guest prints, such as the message of a panic.
func wasiWrite(i *Instance, stack []uint64) {
	const most = 16
	count := uint64(uint32(stack[2]))
	if count > most {
		stack[0] = wasiInvalid
		return
	}
	written, line := uint32(0), []byte(nil)
	for n := range count {
		vector := i.Bytes(stack[1]+8*n, 8)
		b := i.Bytes(uint64(binary.LittleEndian.Uint32(vector)), uint64(binary.LittleEndian.Uint32(vector[4:])))
		written += uint32(len(b))
		line = append(line, b[:min(len(b), maxLogLine-len(line))]...)
	}
	binary.LittleEndian.PutUint32(i.Bytes(stack[3], 4), written)
	i.printed(line)
	stack[0] = 0
}

func wasiRandom(i *Instance, stack []uint64) {
	b := i.Bytes(stack[0], stack[1])
	i.Charge(4 * len(b))
	source := i.Random
	if source == nil {
		source = rand.Reader
	}
	_, _ = io.ReadFull(source, b) // never fails
	stack[0] = 0
}

// An exit is the panic with which a guest ends itself.
type exit uint32

func (e exit) Error() string { return fmt.Sprintf("the guest exited with code %d", uint32(e)) }

func wasiExit(_ *Instance, stack []uint64) { panic(exit(uint32(stack[0]))) }
