package sysmem_test

import (
	"testing"
	"testing/fstest"

	"github.com/edgecache/edgecache/internal/base/sysmem"
)

func TestTheTightestOfTheMachineAndTheCgroupsCounts(t *testing.T) {
	machine := func(n uint64) sysmem.Amount { return sysmem.Amount{Bytes: n, Where: "this machine"} }
	cgroup := func(n uint64) sysmem.Amount { return sysmem.Amount{Bytes: n, Where: "its cgroup"} }
	for name, c := range map[string]struct {
		own          string
		files        map[string]string // below /sys/fs/cgroup
		limit, spare sysmem.Amount
	}{
		"no limit": {"4:memory:/\n0::/\n", map[string]string{"memory.max": "max\n", "memory/memory.limit_in_bytes": "9223372036854771712\n"}, machine(8192), machine(4096)},
		"v2, full of page cache": {"0::/\n", map[string]string{
			"memory.max": "1000\n", "memory.current": "990\n", "memory.stat": "anon 300\nfile 680\nshmem 80\nactive_file 400\ninactive_file 200\nslab_reclaimable 10\n",
		}, cgroup(1000), cgroup(620)},
		"v2, whose parent has less to spare": {"0::/slice/unit\n", map[string]string{
			"slice/unit/memory.max": "1000\n", "slice/unit/memory.current": "100\n", "slice/memory.max": "2000\n", "slice/memory.current": "1950\n",
		}, cgroup(1000), cgroup(50)},
		"v2, throttled first":                 {"0::/\n", map[string]string{"memory.max": "1000\n", "memory.high": "800\n", "memory.current": "100\n"}, cgroup(800), cgroup(700)},
		"v2, only throttled":                  {"0::/\n", map[string]string{"memory.max": "max\n", "memory.high": "800\n", "memory.current": "100\n"}, cgroup(800), cgroup(700)},
		"v2, above a limit that was lowered":  {"0::/\n", map[string]string{"memory.max": "1000\n", "memory.current": "1200\n"}, cgroup(1000), cgroup(0)},
		"v2, on a machine that has less left": {"0::/\n", map[string]string{"memory.max": "6000\n", "memory.current": "100\n"}, cgroup(6000), machine(4096)},
		"v1 of a service": {"5:cpu:/other\n4:blkio,memory:/unit\n0::/\n", map[string]string{
			"memory/unit/memory.limit_in_bytes": "1000\n", "memory/unit/memory.usage_in_bytes": "900\n",
			"memory/unit/memory.stat": "inactive_file 1\ntotal_active_file 100\ntotal_inactive_file 200\n",
		}, cgroup(1000), cgroup(400)},
		"v1 of a container": {"4:memory:/docker/abc\n", map[string]string{"memory/memory.limit_in_bytes": "1000\n", "memory/memory.usage_in_bytes": "900\n"}, cgroup(1000), cgroup(100)},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.own)}, "proc/meminfo": {Data: []byte("MemTotal:  8 kB\nMemFree:  1 kB\nMemAvailable:  4 kB\n")}}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		limit, _ := sysmem.Limit(root)
		if spare, known := sysmem.Spare(root); !known || limit != c.limit || spare != c.spare {
			t.Errorf("%s: a limit of %v with %v to spare, want %v and %v", name, limit, spare, c.limit, c.spare)
		}
	}
	if spare, known := sysmem.Spare(fstest.MapFS{}); known {
		t.Errorf("a system that does not tell can spare %v", spare)
	}
}
