//go:build linux

package promises_test

import (
	"path/filepath"

	"github.com/go-zookeeper/zk"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/zookeeper"
)

// openZooKeeper writes Curator's layout, below a node that only a login can read.
func openZooKeeper(r *run) *server {
	const base = "/services"
	s, dir := zookeeper.New(r.t, r.address()), r.t.TempDir()
	var c zookeeper.Client
	refuse := func(on bool) {
		acl := zk.WorldACL(zk.PermAll &^ zk.PermRead)
		for i := 0; i < mostNodes && !on; i++ {
			acl = append(acl, zk.DigestACL(zk.PermRead, "edgecache", secretOf(i))...)
		}
		_, err := c.SetACL(base, acl, -1)
		r.must(err)
	}
	start := func() {
		s.Start()
		c = s.Connect()
		r.must(c.Put(base, ""))
		refuse(false)
	}
	start()
	return &server{
		addresses: []string{s.Address}, refuse: refuse,
		entry: func(w way) object {
			file := filepath.Join(dir, w.secret[len(w.secret)-1:])
			testkit.WriteFile(r.t, file, w.secret)
			return object{"plugin": "builtin:zookeeper", "allow": []string{"tcp://" + w.addresses[0]}, "poll": poll.String(),
				"secrets": object{"password": object{"file": file, "reveal": true}}, "config": object{"servers": w.addresses, "user": "edgecache"}}
		},
		put: func(name, address string) error {
			return c.Put(base+"/"+name+"/one", text(object{"address": address, "port": 80, "serviceType": "DYNAMIC"}))
		},
		reset: func() {
			c.Close()
			s.Wipe()
			start()
		},
	}
}
