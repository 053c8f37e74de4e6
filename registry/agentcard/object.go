package agentcard

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

const (
	maxDataErrors = 20    // the most that are noted of one card
	maxElements   = 1_000 // the most that are read of one list
)

// An object is a JSON object of a card. Its methods return the zero value for a
// member that is absent or null, and also for one of another type, which they
// note as a data error.
type object struct {
	members    map[string]json.RawMessage
	where      string // the path to the object, with a dot at its end; "" for the card
	dataErrors *[]registry.DataError
}

func (o object) dataError(member string, err error) {
	if len(*o.dataErrors) < maxDataErrors {
		*o.dataErrors = append(*o.dataErrors, registry.DataError{Where: o.where + member, Err: err})
	}
}

func (o object) read(member, expected string, to any) {
	raw := o.members[member]
	if len(raw) == 0 {
		return
	}
	if err := json.Unmarshal(raw, to); err != nil { // null is no error, and changes nothing
		o.dataError(member, fmt.Errorf("%s expected, found %s", expected, short(raw)))
	}
}

func (o object) text(member string) string {
	var s string
	o.read(member, "a text", &s)
	return s
}

func (o object) object(member string) object {
	inner := object{where: o.where + member + ".", dataErrors: o.dataErrors}
	o.read(member, "an object", &inner.members)
	return inner
}

// objects returns the objects of a list.
func (o object) objects(member string) []object {
	var list []json.RawMessage
	o.read(member, "a list", &list)
	if len(list) > maxElements {
		o.dataError(member, fmt.Errorf("%d elements; only the first %d are read", len(list), maxElements))
		list = list[:maxElements]
	}
	objects := make([]object, len(list))
	for i, raw := range list {
		at := fmt.Sprintf("%s[%d]", member, i)
		element := object{members: map[string]json.RawMessage{at: raw}, where: o.where, dataErrors: o.dataErrors}
		objects[i] = element.object(at)
	}
	return objects
}

// filled reports whether a member has any other value than null and an empty
// list.
func (o object) filled(member string) bool {
	raw := o.members[member]
	return len(raw) > 0 && string(raw) != "null" && len(bytes.Trim(raw, "[] \t\r\n")) > 0
}

// short returns the beginning of a text as one line, for an error.
func short(text []byte) string {
	line := []rune(strings.Join(strings.Fields(string(text[:min(len(text), 200)])), " "))
	if len(line) > 40 {
		return string(line[:40]) + "…"
	}
	return string(line)
}
