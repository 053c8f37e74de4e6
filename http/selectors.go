package http

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/suggest"
	"github.com/edgecache/edgecache/registry"
)

// maxSelectors is how many selectors an invalidation or a refresh may have.
const maxSelectors = 1000

// A selectorBody is the body of POST /v1/invalidate and POST /v1/refresh.
type selectorBody struct {
	Services []registry.Key
	Tags     []string
	Prefixes []string
	URLs     []string
	Registry string
	All      bool
	Mode     registry.Mode
	Wait     registry.Level
	Timeout  time.Duration

	anyKey  bool                                                   // some registry takes any key
	serving func(mirrors []string, url string) []registry.Selector // see [Deps.Serving]
	covered []registry.CoveredURLs                                 // what its URLs have come to
}

// fields returns the decoders of the fields that both routes accept.
func (b *selectorBody) fields() map[string]fieldDecoder {
	return map[string]fieldDecoder{
		"services": decodeArray(maxSelectors, appendKey(&b.Services, b.anyKey)),
		"tags":     decodeArray(maxSelectors, appendString(&b.Tags)),
		"prefixes": decodeArray(maxSelectors, appendString(&b.Prefixes)),
		"urls":     decodeArray(maxSelectors, appendString(&b.URLs)),
		"registry": decodeString(&b.Registry),
		"all":      decodeBool(&b.All),
		"timeout":  decodeDuration(&b.Timeout, maxTimeout),
	}
}

func appendKey(into *[]registry.Key, anyKey bool) fieldDecoder {
	return func(raw []byte, path string) error {
		var k registry.Key
		err := decodeObject(raw, path, map[string]fieldDecoder{"name": decodeString(&k.Name), "registry": decodeString(&k.Registry)})
		if err != nil {
			return err
		}
		if k.Name, err = nameOf(k.Name, anyKey); err != nil && isURL(k.Name) {
			return &bodyError{joinPath(path, "name"), fmt.Sprintf("%v; for the response of a mirror, %s", err, urlsExpected(k.Name))}
		} else if err != nil {
			return &bodyError{joinPath(path, "name"), err.Error()}
		}
		*into = append(*into, k)
		return nil
	}
}

func appendString(into *[]string) fieldDecoder {
	return func(raw []byte, path string) error {
		var s string
		if err := decodeString(&s)(raw, path); err != nil {
			return err
		}
		if s == "" {
			return errors.New(`empty; "all": true covers everything`)
		}
		*into = append(*into, s)
		return nil
	}
}

// selectors returns the selectors that the body names. If Registry is set, it
// limits all of them to this registry. If the body has nothing else, it means
// the whole registry. An error names only known registries, and the body may
// name those for which passes is true.
func (b *selectorBody) selectors(known, mirrors []string, passes func(name string) bool) ([]registry.Selector, error) {
	check := func(field, name string) error {
		if name != "" && !slices.Contains(known, name) && !passes(name) {
			return &bodyError{field, unknownRegistry(name, known)}
		}
		return nil
	}
	if err := check("registry", b.Registry); err != nil {
		return nil, err
	}
	within := registry.Key{Registry: b.Registry}
	list, err := b.takeURLs(mirrors)
	if err != nil {
		return nil, err
	}
	for i, k := range b.Services {
		field := fmt.Sprintf("services[%d].registry", i)
		if err := check(field, k.Registry); err != nil {
			return nil, err
		}
		if k.Registry == "" {
			k.Registry = b.Registry
		}
		if b.Registry != "" && k.Registry != b.Registry {
			return nil, &bodyError{field, fmt.Sprintf("%q lies outside of the registry %q, which narrows all selectors", k.Registry, b.Registry)}
		}
		list = append(list, registry.Selector{Key: k})
	}
	for _, t := range b.Tags {
		list = append(list, registry.Selector{Key: within, Tag: t})
	}
	for i, p := range b.Prefixes {
		if len(p) > registry.MaxName {
			return nil, &bodyError{fmt.Sprintf("prefixes[%d]", i), fmt.Sprintf("%d bytes, and no name has more than %d", len(p), registry.MaxName)}
		}
		list = append(list, registry.Selector{Key: within, Prefix: p})
	}
	if b.All || len(list) == 0 && b.Registry != "" {
		list = append(list, registry.Selector{Key: within, All: b.Registry == ""})
	}
	switch {
	case len(list) == 0:
		return nil, &bodyError{"", `nothing selected; one or more of services, tags, prefixes, registry or "all": true expected`}
	case len(list) > maxSelectors:
		return nil, &bodyError{"", fmt.Sprintf("%d selectors, the most is %d", len(list), maxSelectors)}
	}
	return list, nil
}

func unknownRegistry(name string, known []string) string {
	if near := suggest.Nearest(name, known); near != "" {
		return fmt.Sprintf("there is no registry %q; did you mean %q?", name, near)
	}
	return fmt.Sprintf("there is no registry %q; there are %s", name, strings.Join(known, ", "))
}
