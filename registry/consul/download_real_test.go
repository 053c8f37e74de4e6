package consul_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/registry/consul"
)

// The dump is not documented, so this test names what a download expects of it.
func TestADownloadOfARealConsulHasItsOwnAnswers(t *testing.T) {
	for mode, args := range map[string][]string{
		"indented": {"-dev"},
		"compact":  {"-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir()},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			a := newAgent(t, args...)
			a.Start()
			type fields = map[string]any
			check := func(id, service string) fields {
				return fields{"CheckID": id, "Name": id, "ServiceID": service, "Status": "warning", "Output": "<a> & \"Tags\":null\n é\u2028"}
			}
			for i, node := range []string{"b", "A", "a-1", "C"} {
				put := func(service fields, checks ...fields) {
					a.register(registration{"Node": node, "Address": fmt.Sprint("10.0.0.", i+1), "NodeMeta": fields{"rack": fmt.Sprint(i % 2)},
						"TaggedAddresses": fields{"wan": "10.1.0.1"}, "Service": service, "Checks": checks})
				}
				put(fields{"Service": "plain"})
				put(fields{"Service": "Web", "ID": "W-2", "Port": 80, "Tags": []string{"v2", "x"}}, check("z", "W-2"), check("B", "W-2"), check("a", "W-2"))
				put(fields{"Service": "web", "ID": "w-1", "Port": 81, "Meta": fields{"Tags": "null"}, "Weights": fields{"Passing": 3}}, check("own", "w-1"))
				put(fields{"Service": "proxy", "Kind": "connect-proxy", "Port": 82, "Tags": []string{"x"},
					"Proxy": fields{"DestinationServiceName": "web", "Config": fields{"Tags": "a"}}})
				if i > 0 {
					put(nil, check("disk", ""), check("Load", ""))
				}
			}
			for _, change := range []func(*consul.Options){
				func(*consul.Options) {},
				func(o *consul.Options) { o.Tags = []string{"X"} },
				func(o *consul.Options) { o.NodeMeta = map[string]string{"rack": "1"} },
			} {
				o, names := a.options(), []string{"web", "proxy", "plain"}
				o.Documents = true
				if change(&o); o.Tags != nil {
					names = names[:2]
				}
				src := open(t, o)
				answersAsLookups(t, src, mustDownload(t, src), names)
			}
		})
	}
}
