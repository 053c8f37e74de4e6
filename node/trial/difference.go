package trial

import (
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A difference is one field in which two answers differ, with its first example.
type difference struct {
	field, was, is string
}

// These stand in for a field.
const (
	wholeAnswer  = "the answer"
	instanceSet  = "instances"
	instanceRank = "order"
)

// differences returns one for each field in which clients would see one.
func differences(was, is *answer) (list []difference) {
	add := func(field, inWas, inIs string) {
		if inWas != inIs && !slices.ContainsFunc(list, func(d difference) bool { return d.field == field }) {
			list = append(list, difference{field, inWas, inIs})
		}
	}
	if was.Outcome != found || is.Outcome != found || was.Exposed != is.Exposed {
		if was.Outcome != absent || is.Outcome != absent {
			add(wholeAnswer, was.String(), is.String())
		}
		return list
	}
	a, b := was.Got.Record, is.Got.Record
	if add(instanceSet, idsOf(a, slices.Sort), idsOf(b, slices.Sort)); len(list) == 0 {
		add(instanceRank, idsOf(a, func([]string) {}), idsOf(b, func([]string) {}))
	}
	partners := partnersIn(b)
	for i := range a.Instances {
		in := &a.Instances[i]
		partner := partners(in)
		if partner == nil || reflect.DeepEqual(in, partner) {
			continue
		}
		x, y := reflect.ValueOf(*in), reflect.ValueOf(*partner)
		for at := range x.NumField() {
			if field := strings.ToLower(x.Type().Field(at).Name); field != "raw" && field != "id" {
				has := in.ID + " has " + field + " "
				add(field, has+shown(x.Field(at).Interface()), has+shown(y.Field(at).Interface()))
			}
		}
	}
	add("the service's metadata", "metadata "+shown(a.Metadata), "metadata "+shown(b.Metadata))
	add("versions", "versions "+shown(a.Versions), "versions "+shown(b.Versions))
	add("document", shown(a.Document), shown(b.Document))
	return list
}

// partnersIn finds an instance again in another record: by its id, or else by its address and port.
func partnersIn(rec *registry.Record) func(*registry.Instance) *registry.Instance {
	byID, byEndpoint := map[string]*registry.Instance{}, map[registry.Endpoint]*registry.Instance{}
	for i := range rec.Instances {
		in := &rec.Instances[i]
		byID[in.ID], byEndpoint[in.Main()] = in, in
	}
	return func(in *registry.Instance) *registry.Instance {
		if partner := byID[in.ID]; partner != nil {
			return partner
		}
		return byEndpoint[in.Main()]
	}
}

// String describes an answer by its instances.
func (a *answer) String() string {
	switch {
	case a.Outcome != found:
		return a.Why
	case a.Exposed:
		return "no instance, so min_keep leaves all"
	}
	return idsOf(a.Got.Record, slices.Sort)
}

func idsOf(rec *registry.Record, arrange func([]string)) string {
	ids := make([]string, len(rec.Instances))
	for i := range rec.Instances {
		ids[i] = rec.Instances[i].ID
	}
	arrange(ids)
	return "instances [" + strings.Join(ids, " ") + "]"
}

func shown(v any) string {
	var parts []string
	switch v := v.(type) {
	case string:
		return fmt.Sprintf("%q", v)
	case uint32: // a weight
		return fmt.Sprint(float64(v) / registry.DefaultWeight)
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
