package registrytest

import "github.com/edgecache/edgecache/internal/testkit"

// FreePorts returns ports of the loopback that are free at the moment, and that
// it has not returned before in this process.
func FreePorts(n int) (ports []string, err error) { return testkit.FreePorts(n) }
