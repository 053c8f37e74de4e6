package adapter

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// difference describes two answers by that in which they differ. The texts are equal if clients
// would see no difference.
func difference(a, b probed) (inA, inB string) {
	if a.text != b.text || a.rec == nil || b.rec == nil {
		return a.text, b.text
	}
	return firstDifference(a.rec, b.rec)
}

// firstDifference describes in what two records with the same instances differ first. It
// returns "" twice if clients would see no difference.
func firstDifference(a, b *registry.Record) (inA, inB string) {
	byID := map[string]registry.Instance{}
	for _, in := range b.Instances {
		byID[in.ID] = in
	}
	for _, in := range a.Instances {
		x, y := reflect.ValueOf(in), reflect.ValueOf(byID[in.ID])
		for i := range x.NumField() {
			field := strings.ToLower(x.Type().Field(i).Name)
			if inA, inB = shown(x.Field(i).Interface()), shown(y.Field(i).Interface()); inA != inB && field != "raw" {
				return in.ID + " has " + field + " " + inA, in.ID + " has " + field + " " + inB
			}
		}
	}
	if inA, inB = shown(a.Metadata), shown(b.Metadata); inA != inB {
		return "metadata " + inA, "metadata " + inB
	}
	if inA, inB = shown(a.Versions), shown(b.Versions); inA != inB {
		return "versions " + inA, "versions " + inB
	}
	if !bytes.Equal(a.Document, b.Document) {
		return shown(a.Document), shown(b.Document)
	}
	return "", ""
}

func shown(v any) string {
	var parts []string
	switch v := v.(type) {
	case string:
		return fmt.Sprintf("%q", v)
	case []byte:
		return fmt.Sprintf("a document of %d bytes, crc %08x", len(v), crc32.ChecksumIEEE(v))
	case []registry.Endpoint:
		for _, e := range v {
			text := fmt.Sprintf("%s %s %s:%d %s", e.Name, e.Protocol, e.Address, e.Port, e.URL)
			if e.TLS {
				text += " tls"
			}
			parts = append(parts, strings.Join(strings.Fields(text), " "))
		}
	case registry.Metadata:
		for key, value := range v.All() {
			parts = append(parts, fmt.Sprintf("%s=%q", key, value))
		}
	case []registry.Version:
		return fmt.Sprintf("%d, crc %08x", len(v), crc32.ChecksumIEEE(fmt.Append(nil, v)))
	default:
		return fmt.Sprint(v)
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// namesBeside describes a sorted list by what another one lacks.
func namesBeside(list, other []string) string {
	const most = 5
	only := slices.DeleteFunc(slices.Clone(list), func(name string) bool {
		_, both := slices.BinarySearch(other, name)
		return both
	})
	count := fmt.Sprintf("%d names", len(list))
	if len(list) == 1 {
		count = "1 name"
	}
	if len(only) == 0 {
		return count
	}
	if len(only) > most {
		only = append(only[:most], "…")
	}
	return count + ", with " + strings.Join(only, " ")
}
