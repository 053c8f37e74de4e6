package consul

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// mostSifted bounds the bytes of an answer that the node holds to sift it.
const mostSifted = 16 << 20

// sift takes the instances that filters hide out of Consul's answer.
func (s *screen) sift(req *http.Request, resp *http.Response) (*http.Response, error) {
	unjudged := s.level == registry.ScreensNothing || s.foreign
	if unjudged || req.Method == http.MethodHead || !namesInstances(req) {
		return resp, nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostSifted+1))
	if err != nil {
		return nil, down(req, err)
	}
	if len(body) > mostSifted {
		return nil, refuse(http.StatusInternalServerError, "the answer has more than %d bytes, too many for the filters of this node", mostSifted)
	}
	var named []mention
	without(body, func(m mention) bool { named = append(named, m); return false })
	hidden, err := s.hiddenOf(named)
	if err != nil {
		return nil, failure(err)
	}
	if len(hidden) > 0 {
		if body = without(body, func(m mention) bool { return hidden[m] }); body == nil {
			return nil, refuse(http.StatusNotFound, "unknown service ID")
		}
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, nil
}

// A mention is an instance that an answer describes, or whose check it has.
type mention struct{ service, id, node string }

// hiddenOf returns the instances that the caller's own lookups would lack.
func (s *screen) hiddenOf(named []mention) (map[mention]bool, error) {
	byKey := map[registry.Key][]mention{}
	for _, m := range named {
		if name, ok := s.u.Name(m.service); ok && registry.CheckName(name) == nil {
			key := registry.Key{Registry: s.u.Registry, Name: name}
			byKey[key] = append(byKey[key], m)
		}
	}
	s.call.Select(registry.Select{Health: registry.HealthMaintenance})
	hidden := map[mention]bool{}
	unknown, err := s.judge(s.call.LookupAll(registry.KindService, slices.Collect(maps.Keys(byKey))), byKey, hidden)
	if err == nil && len(unknown) > 0 { // they may have just registered
		_, err = s.judge(s.call.ReadThrough(registry.KindService, unknown), byKey, hidden)
	}
	maps.DeleteFunc(hidden, func(_ mention, is bool) bool { return !is })
	return hidden, err
}

// judge notes which instances are hidden. It returns the services with instances that the
// node does not know, if those count as hidden.
func (s *screen) judge(found []face.Found, byKey map[registry.Key][]mention, hidden map[mention]bool) (unknown []registry.Key, err error) {
	strict := s.level >= registry.ScreensInstances
	for i := range found {
		f := &found[i]
		denied := errors.Is(f.Err, registry.ErrDenied)
		if strict && !denied && !answered(f.Err) {
			return nil, errors.New("the filters of this node could not judge a service of the answer")
		}
		kept, lacks := keptOf(f), false
		for _, m := range byKey[f.Key] {
			is, known := kept[mention{id: m.id, node: m.node}]
			hidden[m] = !is && (known || strict)
			lacks = lacks || !known
		}
		if lacks && strict && !denied {
			unknown = append(unknown, f.Key)
		}
	}
	return unknown, nil
}

// keptOf says of each instance whether the filters have kept it, with its machine and
// without. Machines may share an id, which alone counts as kept only if all are.
func keptOf(f *face.Found) map[mention]bool {
	kept := map[mention]bool{}
	if f.Err != nil {
		return kept
	}
	rec, sel := f.Result.Record, &f.Result.Selection
	sel.Expand(rec)
	picked := make([]bool, len(rec.Instances))
	for _, i := range sel.Picks {
		picked[i] = true
	}
	for i := range rec.Instances {
		in := &rec.Instances[i]
		id := strings.TrimSuffix(in.ID, "@"+in.Node) // the adapter makes shared ids unique
		for _, m := range []mention{{id: id, node: in.Node}, {id: id}, {id: in.ID, node: in.Node}, {id: in.ID}} {
			others, known := kept[m]
			kept[m] = picked[i] && (others || !known)
		}
	}
	return kept
}

// without returns JSON without the parts that describe certain instances, or nil if it is
// such a part itself. What loses nothing stays as it is.
func without(raw []byte, hides func(mention) bool) []byte {
	var list []json.RawMessage
	var object map[string]json.RawMessage
	changed := false
	loses := func(part *json.RawMessage) bool {
		left := without(*part, hides)
		changed = changed || !bytes.Equal(left, *part)
		*part = left
		return left == nil
	}
	switch {
	case json.Unmarshal(raw, &list) == nil:
		left := []json.RawMessage{}
		for _, part := range list {
			if !loses(&part) {
				left = append(left, part)
			}
		}
		if changed {
			return encode(left)
		}
	case json.Unmarshal(raw, &object) == nil:
		if m, ok := mentionOf(object); ok && hides(m) {
			return nil
		} else if ok {
			return raw
		}
		for key, part := range object {
			if loses(&part) {
				delete(object, key)
			} else {
				object[key] = part
			}
		}
		if changed {
			return encode(withoutBareMachine(object))
		}
	}
	return raw
}

// withoutBareMachine returns nil in place of a machine that has lost all its services.
func withoutBareMachine(object map[string]json.RawMessage) map[string]json.RawMessage {
	if services := string(object["Services"]); object["Node"] != nil && (services == "{}" || services == "[]") {
		return nil
	}
	return object
}

// mentionOf knows the three forms in which Consul names an instance: a row or a check, a
// service, and an element that has a service.
func mentionOf(object map[string]json.RawMessage) (m mention, ok bool) {
	text := func(of map[string]json.RawMessage, key string) (value string) {
		_ = json.Unmarshal(of[key], &value) // anything but a string counts as absent
		return value
	}
	var service, node map[string]json.RawMessage
	switch {
	case text(object, "ServiceID") != "":
		m = mention{text(object, "ServiceName"), text(object, "ServiceID"), text(object, "Node")}
	case json.Unmarshal(object["Service"], &service) == nil:
		_ = json.Unmarshal(object["Node"], &node) // an agent leaves it out
		m = mention{text(service, "Service"), text(service, "ID"), text(node, "Node")}
	default:
		m = mention{service: text(object, "Service"), id: text(object, "ID")}
	}
	return m, m.service != "" && m.id != ""
}
