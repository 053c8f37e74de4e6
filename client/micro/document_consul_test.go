package micro_test

import (
	"bytes"
	"compress/zlib"
	"encoding/hex"
	"fmt"
	"net/http"
	"testing"

	"github.com/micro/go-micro/registry"

	"github.com/edgecache/edgecache/internal/testkit"
)

func packed(t *testing.T, kind, content string) string {
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	_, err := w.Write([]byte(content))
	must(t, err)
	must(t, w.Close())
	return kind + "-" + hex.EncodeToString(b.Bytes())
}

func TestServicesAreReadFromTheTagsInConsul(t *testing.T) {
	t.Parallel()
	consul := testkit.StartConsul(t)
	want := func(name string, number int) *registry.Service {
		s := serviceOf(name, "1.0.0", number)
		s.Metadata = nil // go-micro does not write that to Consul
		return s
	}
	put := func(name string, number int, health string) {
		s := want(name, number)
		tags := []string{"t-shirt", "eu", packed(t, "v", s.Version), packed(t, "e", text(s.Endpoints[0])), "e=" + text(s.Endpoints[1])}
		for k, v := range s.Nodes[0].Metadata {
			tags = append(tags, packed(t, "t", text(map[string]string{k: v})))
		}
		_, err := call(http.MethodPut, consul.URL()+"/v1/agent/service/register", map[string]any{
			"ID": s.Nodes[0].Id, "Name": name, "Address": "127.0.0.1", "Port": 9000 + number, "Tags": tags,
			"Check": map[string]string{"TTL": "1h", "Status": health},
		})
		must(t, err)
	}
	put("greeter", 1, "passing")
	put("greeter", 2, "critical")
	r := open(t, nil, startNode(t, fmt.Sprintf("registries: [{name: consul, type: consul, address: %q}]", consul.URL())).Data)
	testkit.Eventually(t, "the healthy node is found", has(r, "greeter", want("greeter", 1)))
	w := watch(t, r)
	put("other", 3, "warning")
	expect(t, w, "create", want("other", 3))
	_, err := call(http.MethodPut, consul.URL()+"/v1/agent/check/fail/service:node-01", nil)
	must(t, err)
	expect(t, w, "delete", want("greeter", 1))
}
