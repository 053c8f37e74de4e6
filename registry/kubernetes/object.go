package kubernetes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

// A resource is a type of object that the source reads.
type resource struct {
	api, plural string
	kind        string // begins an object in a watch; in a list, the API leaves it out
	read        func(raw []byte, o *object)
	custom      bool // see customSlices
}

func (r *resource) path(namespace string) string {
	if namespace == "" {
		return r.api + "/" + r.plural
	}
	return r.api + "/namespaces/" + namespace + "/" + r.plural
}

func endpointSlices() *resource {
	return &resource{api: "/apis/discovery.k8s.io/v1", plural: "endpointslices", read: readSlice,
		kind: `{"kind":"EndpointSlice","apiVersion":"discovery.k8s.io/v1",`}
}

// notManaged selects the EndpointSlices that people or other controllers have made.
const notManaged = "endpointslice.kubernetes.io/managed-by!=endpointslice-controller.k8s.io"

// customSlices are those that notManaged selects. They need not have the labels of
// their Service, so they are read beside those that the configured selector gives.
// They count only for a Service that it gives.
func customSlices() *resource {
	r := endpointSlices()
	r.custom = true
	return r
}

func services() *resource {
	return &resource{api: "/api/v1", plural: "services", read: readService, kind: `{"kind":"Service","apiVersion":"v1",`}
}

// An object is what the source keeps of an EndpointSlice or a Service. It never
// changes.
type object struct {
	name    string // namespace/name of the object itself
	service string // namespace/name of the service that it describes; "": none
	sum     uint64 // changes with the object
	wrong   error  // what cannot be read, apart from endpoints; nil: nothing

	// The fields below are of EndpointSlices.
	custom   bool   // it was read as one of customSlices
	owned    bool   // it goes with its Service
	document []byte // a list with this slice alone

	// The fields below are of Services.
	isService bool
	metadata  registry.Metadata
	ipv6      bool     // its main addresses are of IPv6
	ports     []string // their names, in the order of the Service
}

func (o *object) isOwned() bool { return o.owned }

type objectMeta struct {
	Metadata struct {
		Name            string
		Namespace       string
		ResourceVersion string
		Labels          struct {
			Service string `json:"kubernetes.io/service-name"`
		}
		OwnerReferences []struct{ Kind string }
	}
}

// A document is a list with the EndpointSlices of a service, as the API would
// return it.
const (
	documentHead = `{"kind":"EndpointSliceList","apiVersion":"discovery.k8s.io/v1","metadata":{},"items":[`
	documentTail = `]}`
)

// parse reads an object. If it only has metadata, bare is true. It returns an
// error if not even the name can be read.
func (r *resource) parse(raw []byte, bare bool) (*object, error) {
	if rest, ok := bytes.CutPrefix(raw, []byte(r.kind)); ok {
		raw = raw[len(raw)-len(rest)-1:]
		raw[0] = '{'
	}
	var m objectMeta
	err := json.Unmarshal(raw, &m)
	if m.Metadata.Name == "" || m.Metadata.Namespace == "" {
		return nil, cmp.Or(err, errors.New("metadata.name and metadata.namespace expected"))
	}
	o := &object{name: m.Metadata.Namespace + "/" + m.Metadata.Name, sum: xxhash.Sum64(raw), wrong: err, custom: r.custom}
	if service := m.Metadata.Labels.Service; service != "" {
		o.service = m.Metadata.Namespace + "/" + service
	}
	for _, owner := range m.Metadata.OwnerReferences {
		o.owned = o.owned || owner.Kind == "Service"
	}
	if bare {
		raw = nil
	}
	r.read(raw, o)
	return o, nil
}

func readSlice(raw []byte, o *object) {
	if raw == nil || o.service == "" {
		return
	}
	o.document = join([][]byte{raw})
}

// join makes a document of EndpointSlices.
func join(slices [][]byte) []byte {
	size := len(documentHead) + len(documentTail) + len(slices) - 1
	for _, raw := range slices {
		size += len(raw)
	}
	document := append(make([]byte, 0, size), documentHead...)
	for i, raw := range slices {
		if i > 0 {
			document = append(document, ',')
		}
		document = append(document, raw...)
	}
	return append(document, documentTail...)
}

// json returns the EndpointSlice itself.
func (o *object) json() []byte {
	return o.document[len(documentHead) : len(o.document)-len(documentTail)]
}

// noise are annotations that repeat what the object says already.
const noise = "kubectl.kubernetes.io/last-applied-configuration"

func readService(raw []byte, o *object) {
	o.service, o.owned, o.isService = o.name, false, true
	if raw == nil {
		return
	}
	var s struct {
		Metadata struct{ Labels, Annotations map[string]string }
		Spec     struct {
			Type, ClusterIP, ExternalName string
			IPFamilies                    []string
			Ports                         []struct{ Name string }
		}
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		o.wrong = err
	}
	about := map[string]string{}
	for key, value := range s.Metadata.Annotations {
		if key != noise {
			about["annotation/"+key] = value
		}
	}
	for key, value := range s.Metadata.Labels {
		about["label/"+key] = value
	}
	for key, value := range map[string]string{"type": s.Spec.Type, "clusterIP": s.Spec.ClusterIP, "externalName": s.Spec.ExternalName} {
		if value != "" {
			about[key] = value
		}
	}
	for _, p := range s.Spec.Ports {
		o.ports = append(o.ports, p.Name)
	}
	o.metadata = registry.MetadataOf(about)
	o.ipv6 = len(s.Spec.IPFamilies) > 0 && strings.EqualFold(s.Spec.IPFamilies[0], "IPv6")
}
