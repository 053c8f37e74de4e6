package prometheus

import (
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/registry"
)

const meta = "__meta_edgecache_"

// A writer writes groups of targets. Each instance is a group of its own, since
// all targets of a group have the same labels.
type writer struct {
	port    string // the name of the endpoint that is the target; "": the main one
	healthy bool   // the request wants only instances that take traffic
	list    face.Buffer
	group   []byte // the last one that was added to the list
}

// Add adds the selected instances of a service. Those without a host are no targets.
func (w *writer) Add(out *registry.Result) error {
	sel := out.Selection
	if w.healthy {
		sel.Picks = slices.Clone(sel.Picks) // the view may use the result again
		sel.DropStandbys(out.Record)
	}
	sel.Expand(out.Record)
	for _, i := range sel.Picks {
		w.instance(out.Record, &out.Record.Instances[i])
	}
	return nil
}

func (w *writer) instance(rec *registry.Record, in *registry.Instance) {
	e := addresses.Selected(in, w.port)
	target := targetOf(in, e)
	if target == "" {
		return
	}
	before := byte(',')
	if w.group == nil {
		before = '['
	}
	w.group = append(w.group[:0], before)
	w.group = registry.AppendString(append(w.group, `{"targets":[`...), target)
	w.group = registry.AppendString(append(w.group, `],"labels":{"`+meta+`service":`...), rec.Key.Name)
	w.label("registry", rec.Key.Registry)
	w.label("id", in.ID)
	w.label("health", in.Health.String())
	w.label("protocol", e.Protocol)
	w.label("url", e.URL)
	w.label("version", in.Version)
	w.label("region", in.Region)
	w.label("zone", in.Zone)
	w.label("node", in.Node)
	if in.Priority > 0 {
		w.label("priority", strconv.Itoa(int(in.Priority)))
	}
	if len(in.Tags) > 0 {
		w.label("tags", ","+strings.Join(in.Tags, ",")+",") // so that a pattern can look for ,tag,
	}
	written := map[string]bool{}
	for key, value := range in.Metadata.All() {
		if name := "metadata_" + labelName(key); !written[name] { // keys that differ in punctuation alone have one name
			written[name] = true
			w.label(name, value)
		}
	}
	w.group = append(w.group, "}}"...)
	w.list.Add(w.group)
}

// label adds a label. An empty one would be the same as none.
func (w *writer) label(name, value string) {
	if value != "" {
		w.group = append(w.group, `,"`+meta+name+`":`...)
		w.group = registry.AppendString(w.group, value)
	}
}

// Finish returns the list.
func (w *writer) Finish(gaps *face.Gaps) (face.Body, uint64, error) {
	if gaps.Empty != nil {
		return face.Body{}, 0, incomplete("%v", gaps.Empty)
	}
	if w.group == nil {
		w.list.Add([]byte("["))
	}
	w.list.Add([]byte("]"))
	body := w.list.Body()
	return body, body.Hash, nil
}

// targetOf returns the target for an endpoint of an instance, or "" if it has no host.
func targetOf(in *registry.Instance, e registry.Endpoint) string {
	if written, _ := in.Metadata.Get(addresses.TargetKey); written != "" && e == in.Main() {
		return written
	}
	if addresses.IsSocket(e) {
		return ""
	}
	if of := addresses.FromURL(registry.Endpoint{URL: e.URL}); e.Port == 0 && of.Port != 0 {
		e = of
	}
	return addresses.Text(e)
}

// labelName replaces what the name of a label may not have.
func labelName(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, text)
}
