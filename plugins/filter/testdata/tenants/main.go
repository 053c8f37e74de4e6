// Command tenants is a filter that keeps strings beyond their call. It keeps the
// instances whose zone is the first letter of the header x-key, and remembers that letter
// in a map. The key "first" gets the first id that the filter has ever seen.
package main

import edgecache "github.com/edgecache/edgecache/pdk/go"

var (
	tenants = map[string]string{}
	firstID string
)

func init() { edgecache.Filter(nil, decide) }

func decide(call *edgecache.Call) edgecache.Verdict {
	if firstID == "" {
		firstID = call.At(0).ID()
	}
	key, _ := call.Attribute(0)
	if key == "first" {
		return call.Deny(400, firstID)
	}
	tenant, known := tenants[key]
	if !known {
		tenant = string(rune(key[0]))
		tenants[key] = tenant
	}
	keep := call.Keep()
	for i, in := range call.Instances() {
		if in.ID() != "" && in.Zone() == tenant {
			keep.Add(i)
		}
	}
	return keep.Verdict()
}

func main() {}
