package main

import (
	"context"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// clocks are the CPU times of a server's processes, by their id.
type clocks map[int]time.Duration

// since returns the CPU time of the processes that worked most, up to a count.
// The others of a peer only manage, and nginx's loader scans the cache once after the start.
func (c clocks) since(before clocks, count int) (sum time.Duration) {
	var used []time.Duration
	for pid, now := range c {
		used = append(used, now-before[pid])
	}
	slices.Sort(used)
	for _, d := range used[max(0, len(used)-count):] {
		sum += d
	}
	return sum
}

// readClocks returns the clocks of each server's process group, or of all members of a cluster.
func readClocks(entrants []*entrant) []clocks {
	all := make([]clocks, len(entrants))
	byGroup := map[int]clocks{}
	for i, e := range entrants {
		all[i] = clocks{}
		byGroup[e.server.cmd.Process.Pid] = all[i]
		for _, m := range e.members {
			byGroup[m.cmd.Process.Pid] = all[i]
		}
	}
	entries, _ := os.ReadDir("/proc") // it exists wherever compare can pin itself
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if group, err := unix.Getpgid(pid); err == nil && byGroup[group] != nil {
			byGroup[group][pid] = cpuTime(pid)
		}
	}
	return all
}

// cpuTime returns the user and system time of all threads of a process, or 0 if
// it has ended. Unlike /proc, this clock does not round to ticks.
func cpuTime(pid int) time.Duration {
	const scheduled = 2 // the kernel's CPUCLOCK_SCHED
	var t unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|scheduled), &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// awaitIdle returns the clocks once no server works any more, or after ten seconds.
func awaitIdle(ctx context.Context, entrants []*entrant) []clocks {
	const (
		look = 200 * time.Millisecond
		idle = look / 50
	)
	now := readClocks(entrants)
	for range 10 * time.Second / look {
		if !pause(ctx, look) {
			break
		}
		before := now
		now = readClocks(entrants)
		var most time.Duration
		for i := range now {
			most = max(most, now[i].since(before[i], 1))
		}
		if most < idle {
			break
		}
	}
	return now
}
