//go:build linux

package promises_test

import (
	"sync"

	"github.com/edgecache/edgecache/internal/testkit/moto"
)

func openCloudMap(r *run) *server {
	aws := moto.Start(r.t, r.address())
	namespace, err := aws.Namespace("eu-west-1")
	r.must(err)
	var mu sync.Mutex // protects namespace
	keys := namespace.SigV4
	return &server{
		addresses: []string{aws.Address},
		entry: func(w way) object {
			return object{"plugin": "builtin:cloudmap", "allow": []string{w.url()}, "poll": poll.String(),
				"config": object{"url": w.url(), "namespace": moto.Name},
				"auth": object{"sigv4": object{"region": keys.Region, "service": keys.Service,
					"access_key_id_file": keys.AccessKeyIDFile, "secret_access_key_file": keys.SecretAccessKeyFile}}}
		},
		put: func(name, address string) error {
			mu.Lock()
			defer mu.Unlock()
			return namespace.Put(name, moto.Instance{ID: "one", Address: address, Port: 80})
		},
		reset: func() {
			mu.Lock()
			defer mu.Unlock()
			r.must(namespace.Clear())
		},
	}
}
