// Command zone is a filter: instances in the client's zone first, or only those.
//
// Configuration: {"strict": true} drops the others, even if that leaves none;
// otherwise they follow.
package main

import (
	"errors"

	edgecache "github.com/edgecache/edgecache/pdk/go"
)

// zone is its place in the manifest's needs.
const zone = 0

var strict bool

func init() { edgecache.Filter(start, decide) }

func start() error {
	value, given := edgecache.Config("/strict")
	strict = value == "true"
	if given && !strict && value != "false" {
		return errors.New("strict: true or false expected")
	}
	return nil
}

func decide(call *edgecache.Call) edgecache.Verdict {
	keep := call.Keep()
	if place, ok := call.Place(zone); ok {
		keep = call.KeepZone(place)
	}
	if strict {
		return keep.Verdict().Cacheable()
	}
	return keep.First().Cacheable()
}

func main() {}
