package main

import "slices"

// The workloads of the comparisons with nginx. Each tries the settings of nginx
// that came out ahead or close to it.
var (
	forShort = []nginxSetting{nginxPlain, nginxNopush}
	forLong  = []nginxSetting{nginxSendfile, nginxNopush}
	forMany  = []nginxSetting{nginxPlain, nginxReopening}

	hits        = workload{nginx: forShort}
	connects    = workload{closes: true, nginx: forShort}
	misses      = workload{draw: unseen, asks: asksAlways, nginx: forMany}
	zipf        = workload{names: zipfNames, draw: byZipf, memory: "32MiB", nginx: forMany}
	zipfTight   = workload{names: zipfNames, draw: byZipf, memory: "6MiB", nginx: forMany}
	withoutGzip = workload{mirror: true, folder: packablePath, nginx: slices.Concat(forLong, []nginxSetting{nginxPlain})}
	largeHits   = workload{mirror: true, folder: largePath, nginx: forLong}
	largeOnDisk = workload{mirror: true, folder: largePath, names: 2560, draw: evenly, conns: largeConnections, memory: "32MiB", nginx: forLong}
	hugeOnDisk  = workload{mirror: true, folder: hugePath, names: 2, draw: evenly, conns: hugeConnections, nginx: forLong}
	passes      = workload{mirror: true, folder: passedPath, asks: asksAlways, nginx: []nginxSetting{nginxPlain, nginxUnbuffered}}
)

const (
	// With more, the last reader of 100 KB waits so long for the core that the node
	// gives its disk up, and asks the origin.
	largeConnections = 8
	// With more, too many bytes lie in the kernel's buffers at the end of a round.
	// A server has paid for them, and wrk has not counted them.
	hugeConnections = 4
)

// zipfNames is fixed, so that all builds do the same work, however many entries
// their memory holds. The documents of all names have ten times 6 MiB.
const zipfNames = 64_000

// withSpare returns the same workload for an origin with two servers.
func (w workload) withSpare() workload {
	w.spare = true
	return w
}

// ofMirror returns the same workload for a mirror.
func (w workload) ofMirror() workload {
	w.mirror = true
	return w
}
