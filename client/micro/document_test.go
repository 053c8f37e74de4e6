package micro_test

import (
	"fmt"
	"testing"
)

func TestNodesThatAFilterDropsAreLeftOut(t *testing.T) {
	t.Parallel()
	etcd, canary := startEtcd(t), serviceOf("greeter", "1", 3)
	canary.Nodes[0].Metadata["canary"] = "true"
	register(t, etcd, serviceOf("greeter", "1", 1, 2), canary)
	r := open(t, nil, startNode(t, fmt.Sprintf(`registries: [{name: etcd, type: etcd, address: [%q], layout: go-micro}]
filters: [{name: canary, plugin: "builtin:canary"}]`, etcd.address)).Data)
	must(t, has(r, "greeter", serviceOf("greeter", "1", 1, 2))())
}
