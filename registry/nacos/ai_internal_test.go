package nacos

import (
	"encoding/json"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func FuzzCatalogRecord(f *testing.F) {
	f.Add([]byte(`{"protocol":"mcp-sse","backendEndpoints":[{"address":"a","port":1,"headers":[{}]}],"packages":[{}],"repository":{"url":null}}`))
	f.Add([]byte(`{"protocol":"stdio","localServerConfig":{"mcpServers":{"a":{"command":"npx","args":["a@1"],"env":{"B":1}}}}}`))
	f.Add([]byte(`{"name":"a","url":"b","registrationType":"SERVICE","preferredTransport":"GRPC","additionalInterfaces":[{"url":"c:1","transport":"grpc"},null,7]}`))
	f.Add([]byte(`{"toolSpec":{"tools":[{"name":null},7],"toolsMeta":{"a":null}},"remoteServerConfig":{"serviceRef":[null]},"backendEndpoints":[1,null]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if !json.Valid(body) {
			return // no answer of a server gets here then
		}
		for _, kind := range catalogKinds() {
			rec, err := kind.record(&Catalog{options: Options{ShareSecrets: true}}, "x", []edition{{version: "1", body: []byte(`{"name":"x"}`)}, {version: "2", latest: true, body: body}})
			if err != nil {
				continue
			}
			if rec.Key != (registry.Key{Name: "x"}) || len(rec.Versions) != 2 {
				t.Errorf("%s: the record is %+v", kind.noun, rec)
			}
			for _, v := range rec.Versions {
				if !json.Valid(v.Document) {
					t.Errorf("%s: the document is %q", kind.noun, v.Document)
				}
			}
		}
	})
}
