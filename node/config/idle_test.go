package config

import (
	"slices"
	"strings"
	"testing"
)

func TestAKeyWithoutEffectIsAWarning(t *testing.T) {
	const (
		files  = "registries: [{name: a, type: file, path: a.yaml}]\n"
		mirror = "registries: [{name: a, type: http, address: 'http://127.0.0.1:1', listen: '127.0.0.1:2'}]\n"
		leaf   = "parent: {address: ['127.0.0.1:1']}\n"
	)
	for text, want := range map[string]string{
		files + "node: {region: eu}":                                                                               "node.region",
		files + "node: {region: '', zone: a}\ndns: {ttl: 5s, forward: []}":                                         "",
		files + "dns: {ttl: 9s, only_passing: true}":                                                               "dns.ttl dns.only_passing",
		files + "dns: {ttl: 9s, listen: '127.0.0.1:53'}":                                                           "",
		files + "http: {zones: {a: [10.0.0.0/8]}}":                                                                 "http.zones",
		files + "audit: {keep: 3}\ntracing: {sample: 5%}\nlog: {access: true}":                                     "audit.keep log.access tracing.sample",
		files + "node: {data_dir: ''}\nstore: {max_bytes: 1GiB}":                                                   "store.max_bytes",
		files + "leaves: {max: 3}\nplugins: {require: digest}":                                                     "leaves.max plugins.require",
		files + "cache: {ttl: 1m, verify: 1s}":                                                                     "",
		mirror + "cache: {ttl: 1m, verify: 1s, stale_if_error: 1h}":                                                "cache.ttl cache.verify",
		mirror + "log: {access: true}":                                                                             "",
		leaf + "cache: {memory: 1GiB, recheck: {max: 1m}}":                                                         "cache.recheck.max",
		"registries: [{name: a, type: file, path: a.yaml, rate: 5}, {name: b, type: merge, of: [a], timeout: 1s}]": "registries[0].rate registries[1].timeout",
	} {
		_, warnings := parse(t, text, nil, nil)
		var keys []string
		for _, w := range warnings {
			if key, _, idle := strings.Cut(w, " has no effect: "); idle {
				keys = append(keys, key)
			}
		}
		if !slices.Equal(keys, strings.Fields(want)) {
			t.Errorf("%s\nwarns of %q, want %q", text, keys, want)
		}
	}
}
