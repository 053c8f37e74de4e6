package httpjson

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// anyDocument reports whether a document counts even if it describes no service.
// Pointers to fields say that each document does describe one.
func (o *Options) anyDocument() bool { return o.Kind == registry.KindValue && o.native() }

// recordIn returns the record in the answer to a request for one name.
func (s *Source) recordIn(resp *fetch.Response, name string, have *registry.Record) (*registry.Record, error) {
	data, err := checkJSON(resp.Body, resp.MediaType)
	switch {
	case err == nil:
		return s.recordOrValue(name, []json.RawMessage{data}, resp.Body, cmp.Or(resp.MediaType, mediaTypeJSON))
	case !s.options.anyDocument(), have != nil && len(have.Instances) > 0: // an error page must not replace a service
		return nil, err
	}
	return value(name, resp.Body, cmp.Or(resp.MediaType, "application/octet-stream")), nil
}

// recordOrValue returns the service that the parts describe. If they describe none
// and any document counts, it returns the document as a value.
func (s *Source) recordOrValue(name string, parts []json.RawMessage, document []byte, mediaType string) (*registry.Record, error) {
	rec, err := s.mapping.record(name, parts)
	if !s.options.anyDocument() || !allEqual(parts) {
		return rec, err
	}
	if err != nil || !servable(rec) {
		return value(name, document, mediaType), nil
	}
	return rec, nil
}

// servable reports whether the engine would accept the record, and leaves it as it
// is.
func servable(rec *registry.Record) bool {
	trial := registry.Record{Instances: slices.Clone(rec.Instances), DataErrors: slices.Clone(rec.DataErrors)}
	return trial.Check() == nil
}

func value(name string, document []byte, mediaType string) *registry.Record {
	return &registry.Record{Key: registry.Key{Name: name}, Document: document, MediaType: mediaType, Wishes: registry.NoWishes}
}
