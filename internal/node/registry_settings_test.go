package node

import (
	"reflect"
	"testing"

	"github.com/edgecache/edgecache/strictyaml"
)

func TestEveryKeyOfEveryTypeCountsAmongItsSettings(t *testing.T) {
	check := func(typ string, fields []strictyaml.Field) {
		eachKey("", fields, func(key string, v reflect.Value) {
			before := settingsOf(fields)
			if alter(v); settingsOf(fields) == before {
				t.Errorf("%s: a reload would overlook a change of %s", typ, key)
			}
		})
	}
	for typ, kind := range registryTypes() {
		r := defaultRegistry(typ, kind, "")
		r.RefreshAhead = nil // A mirror's default is what alter would set.
		check(typ, r.fields())
	}
	for typ, kind := range feedTypes() {
		f := defaultFeed(typ)
		f.options = kind.options()
		check(typ, f.fields())
	}
}
