// Package sysmem reads how much memory the machine and the cgroups (v1 and v2) allow this process,
// and how much of it they can spare. Only Linux tells.
package sysmem

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// An Amount is memory of the machine or of a cgroup.
type Amount struct {
	Bytes uint64
	Where string // "this machine" or "its cgroup"
}

// Limit returns how much memory this process may use before the kernel throttles or kills it. root is os.DirFS("/").
func Limit(root fs.FS) (least Amount, known bool) {
	return leastOf(root, "MemTotal:", func(g group) uint64 { return g.limit })
}

// Spare returns how much more memory this process and its children can take before the kernel
// throttles or kills one. It includes the page cache, which the kernel would give up. root is os.DirFS("/").
func Spare(root fs.FS) (least Amount, known bool) {
	return leastOf(root, "MemAvailable:", func(g group) uint64 {
		used, _ := number(root, path.Join(g.dir, g.usageFile))
		stat := fields(root, path.Join(g.dir, "memory.stat"))
		for _, key := range g.reclaimable {
			used -= min(used, stat[key])
		}
		return g.limit - min(g.limit, used)
	})
}

// leastOf returns the least of a figure of the machine and those of the cgroups.
func leastOf(root fs.FS, ofMachine string, ofGroup func(group) uint64) (least Amount, known bool) {
	var all []Amount
	if kiB, ok := fields(root, "proc/meminfo")[ofMachine]; ok {
		all = append(all, Amount{kiB << 10, "this machine"})
	}
	for _, g := range limitedGroups(root) {
		all = append(all, Amount{ofGroup(g), "its cgroup"})
	}
	if all == nil {
		return Amount{}, false
	}
	return slices.MinFunc(all, func(a, b Amount) int { return cmp.Compare(a.Bytes, b.Bytes) }), true
}

// A hierarchy has the names that one version of cgroups uses.
type hierarchy struct {
	controller  string // in /proc/self/cgroup
	mount       string
	limitFiles  []string // the least counts
	usageFile   string
	reclaimable []string // keys of memory.stat
}

var hierarchies = [...]hierarchy{
	{"memory", "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}, "memory.usage_in_bytes", []string{"total_active_file", "total_inactive_file"}},
	{"", "sys/fs/cgroup", []string{"memory.max", "memory.high"}, "memory.current", []string{"active_file", "inactive_file", "slab_reclaimable"}},
}

// A group is a cgroup with a limit.
type group struct {
	hierarchy
	dir   string
	limit uint64
}

// unlimited is less than what v1 shows if there is no limit. v2 shows "max".
const unlimited = 1 << 62

// limitedGroups looks at this process's cgroup and all above it. A container may see only
// its own, at the top, while its path is that of the host.
func limitedGroups(root fs.FS) (groups []group) {
	for _, h := range hierarchies {
		for at, more := ownGroup(root, h), true; more; at, more = path.Dir(at), at != "/" {
			dir := path.Join(h.mount, at)
			for _, file := range h.limitFiles {
				if limit, ok := number(root, path.Join(dir, file)); ok && limit < unlimited {
					groups = append(groups, group{h, dir, limit})
				}
			}
		}
	}
	return groups
}

func ownGroup(root fs.FS, h hierarchy) string {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // without it, the top still counts
	for line := range strings.Lines(string(text)) {
		if parts := strings.SplitN(strings.TrimSpace(line), ":", 3); len(parts) == 3 && slices.Contains(strings.Split(parts[1], ","), h.controller) {
			return path.Clean("/" + parts[2])
		}
	}
	return "/"
}

func number(root fs.FS, file string) (n uint64, ok bool) {
	text, _ := fs.ReadFile(root, file) // a missing file has no number
	n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	return n, err == nil
}

// fields reads the lines of a file that begin with a key and a number.
func fields(root fs.FS, file string) map[string]uint64 {
	text, _ := fs.ReadFile(root, file) // a missing file has no fields
	values := map[string]uint64{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) >= 2 {
			if n, err := strconv.ParseUint(words[1], 10, 64); err == nil {
				values[words[0]] = n
			}
		}
	}
	return values
}
