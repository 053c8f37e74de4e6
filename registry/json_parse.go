package registry

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"
)

// MaxInstances is how many instances a record may have.
const MaxInstances = 10_000

// mediaTypeJSON is the media type of a document given inside JSON.
const mediaTypeJSON = "application/json"

var recordFields = []string{
	"name", "instances", "metadata", "tags", "versions",
	"ttl_ms", "stale_while_revalidate_ms", "stale_if_error_ms", "no_store", "document",
	"age_ms", "stale", "registry", "kind", "index", "revision", // only answers have these, and the parser ignores them
}

var instanceFields = []string{
	"id", "address", "port", "protocol", "tls", "url", "endpoints", "health", "weight", "priority",
	"version", "node", "region", "zone", "tags", "metadata", "registered",
}

var versionFields = []string{"version", "status", "labels", "metadata", "updated", "document"}

// ParseRecord reads a record in edgecache's own JSON form. The record is not
// sealed and has no registry. Fields that only answers have (age_ms, stale,
// registry, kind, index, revision) are ignored, and null is the same as an
// absent field. An error names the field by its path, as in `instances[3].port:
// …`. Nothing of the record aliases data.
func ParseRecord(data []byte) (*Record, error) { return ParseRecordOf("", data) }

// ParseRecordOf is [ParseRecord] for a record whose name is known, so that its
// JSON may leave out the name.
func ParseRecordOf(name string, data []byte) (*Record, error) { return recordOf(name, data, false) }

// ReadRecord is [ParseRecordOf] for answers of registries. It leaves out an
// instance that cannot be read, and adds it to the record's data errors. It returns
// an error if no instance is left.
func ReadRecord(name string, data []byte) (*Record, error) { return recordOf(name, data, true) }

func recordOf(name string, data []byte, lax bool) (*Record, error) {
	p, err := newParser(data)
	if err != nil {
		return nil, err
	}
	p.name, p.lax = name, lax
	if utf8.Valid(data) {
		p.text = string(data) // the strings of the record alias this copy until sealing copies them
	}
	return p.record()
}

// ParseRecords reads a list of records, bare or as {"services": […]}. A name may
// have several rows, see [Unite].
func ParseRecords(data []byte) ([]*Record, error) {
	p, err := newParser(data)
	if err != nil {
		return nil, err
	}
	return p.list()
}

// An Unread is a service in a list that cannot be read.
type Unread struct {
	Name string // "" if even the name cannot be read
	DataError
}

// ReadRecords is [ParseRecords] for answers of registries. It returns services
// that cannot be read beside the others, and leaves out single instances as
// [ReadRecord] does.
func ReadRecords(data []byte) ([]*Record, []Unread, error) {
	p, err := newParser(data)
	if err != nil {
		return nil, nil, err
	}
	p.lax = true
	list, err := p.list()
	return list, p.unread, err
}

// list reads a list of records, either a bare one or that in the field
// services.
func (p *parser) list() ([]*Record, error) {
	if p.peek() == '[' {
		return p.records()
	}
	var list []*Record
	found := false
	err := p.object([]string{"services"}, func(string) (err error) {
		found = true
		list, err = p.records()
		return err
	})
	if err == nil && !found {
		err = p.errorf("a list of services expected, as in {\"services\": [{\"name\": \"web\", …}]}")
	}
	return list, err
}

func (p *parser) records() ([]*Record, error) {
	var list []*Record
	err := p.array(func(int) error {
		start := p.pos
		dataError, err := p.part(func() error {
			r, err := p.record()
			if err == nil {
				list = append(list, r)
			}
			return err
		})
		if dataError != nil {
			p.unread = append(p.unread, Unread{nameIn(p.data[start:p.pos]), *dataError})
		}
		return err
	})
	return list, err
}

// nameIn returns the name of a service that cannot be read.
func nameIn(service []byte) string {
	var named struct {
		Name string `json:"name"`
	}
	_ = json.Unmarshal(service, &named) // Unmarshal reads the name even if another field is wrong
	if CheckName(named.Name) != nil {
		return ""
	}
	return named.Name
}

func (p *parser) record() (*Record, error) {
	r := &Record{Wishes: NoWishes}
	named := false
	err := p.object(recordFields, func(field string) (err error) {
		switch field {
		case "name":
			named = true
			if r.Key.Name, err = p.string(); err != nil {
				return err
			}
			if err := CheckName(r.Key.Name); err != nil {
				return p.errorf("%w", err)
			}
			r.Key.Name = strings.Clone(r.Key.Name) // sealing does not copy the key
		case "instances":
			r.Instances, err = p.instances()
		case "metadata":
			r.Metadata, err = p.metadata()
		case "tags":
			r.Tags, err = p.strings()
		case "versions":
			r.Versions, err = p.versions()
		case "ttl_ms":
			r.Wishes.TTL, err = p.milliseconds()
		case "stale_while_revalidate_ms":
			r.Wishes.StaleWhileRevalidate, err = p.milliseconds()
		case "stale_if_error_ms":
			r.Wishes.StaleIfError, err = p.milliseconds()
		case "no_store":
			r.Wishes.NoStore, err = p.bool()
		case "document":
			r.Document, r.MediaType = bytes.Clone(p.raw()), mediaTypeJSON
		default:
			p.raw()
		}
		return err
	})
	if !named {
		r.Key.Name = p.name
	}
	if err == nil && r.Key.Name == "" {
		err = p.errorf("name expected")
	}
	if r.DataErrors, p.dataErrors = p.dataErrors, nil; err == nil && len(r.DataErrors) > 0 && len(r.Instances) == 0 {
		err = noInstanceError(r.DataErrors) // this error begins with a path of its own
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

func (p *parser) instances() ([]Instance, error) {
	var all roster
	err := p.array(func(i int) error {
		if i >= MaxInstances {
			return p.errorf("more than %d instances", MaxInstances)
		}
		dataError, err := p.part(func() error {
			in, err := p.instance()
			if err != nil {
				return err
			}
			if all.list == nil {
				all.list = make([]Instance, 0, 8)
			}
			if owner := all.add(&in); owner >= 0 {
				return p.errorf("id %q is taken by instance %d", in.ID, owner)
			}
			return nil
		})
		if dataError != nil {
			p.dataErrors = append(p.dataErrors, *dataError)
		}
		return err
	})
	return all.list, err
}

func (p *parser) instance() (Instance, error) {
	in := Instance{Weight: DefaultWeight}
	var flat Endpoint
	var list []Endpoint
	err := p.object(instanceFields, func(field string) (err error) {
		switch field {
		case "id":
			in.ID, err = p.string()
		case "endpoints":
			list, err = p.endpointList()
		case "health":
			err = p.health(&in.Health)
		case "weight":
			in.Weight, err = p.weight()
		case "priority":
			in.Priority, err = p.uint16()
		case "version":
			in.Version, err = p.string()
		case "node":
			in.Node, err = p.string()
		case "region":
			in.Region, err = p.string()
		case "zone":
			in.Zone, err = p.string()
		case "tags":
			in.Tags, err = p.strings()
		case "metadata":
			in.Metadata, err = p.metadata()
		case "registered":
			in.Registered, err = p.time()
		default:
			err = p.endpointField(&flat, field)
		}
		return err
	})
	if err != nil {
		return in, err
	}
	if in.Endpoints, err = p.unite(flat, list); err != nil {
		return in, err
	}
	if in.ID == "" {
		in.ID = in.Endpoints[0].defaultID()
	}
	return in, nil
}

func (p *parser) versions() ([]Version, error) {
	var list []Version
	latest := -1
	err := p.array(func(i int) error {
		v, err := p.version()
		if err != nil {
			return err
		}
		if slices.Contains(v.Labels, LabelLatest) {
			if latest >= 0 {
				return p.errorf("version %d is the latest already", latest)
			}
			latest = i
		}
		list = append(list, v)
		return nil
	})
	return list, err
}

func (p *parser) version() (v Version, err error) {
	err = p.object(versionFields, func(field string) (err error) {
		switch field {
		case "version":
			v.Version, err = p.string()
		case "status":
			if v.Status, err = p.string(); err != nil {
				return err
			}
			switch status := strings.ToLower(strings.TrimSpace(v.Status)); status {
			case "", "active", "deprecated", "deleted":
				v.Status = status
			default:
				err = p.errorf("%q: active, deprecated or deleted expected", v.Status)
			}
		case "labels":
			v.Labels, err = p.strings()
		case "metadata":
			v.Metadata, err = p.metadata()
		case "updated":
			v.Updated, err = p.time()
		case "document":
			v.Document, v.MediaType = bytes.Clone(p.raw()), mediaTypeJSON
		}
		return err
	})
	if err == nil && v.Version == "" {
		err = p.errorf("version expected")
	}
	return v, err
}

// ParseMetadata reads a JSON object. Values other than strings keep their text, without white space,
// so a number keeps all its digits. A key whose value is null is left out.
func ParseMetadata(data []byte) (Metadata, error) {
	p, err := newParser(data)
	if err != nil || p.null() {
		return nil, err
	}
	return p.metadata()
}

// metadata reads what [ParseMetadata] does.
func (p *parser) metadata() (Metadata, error) {
	var m Metadata
	err := p.members(func(key string) error {
		if p.null() {
			return nil
		}
		key = strings.Clone(key)
		if p.peek() == '"' {
			m = append(m, Pair{key, p.unquote()})
			return nil
		}
		var compact bytes.Buffer
		if err := json.Compact(&compact, p.raw()); err != nil {
			return p.errorf("%w", err)
		}
		m = append(m, Pair{key, compact.String()})
		return nil
	})
	if err != nil {
		return nil, err
	}
	m.sort()
	for i := 1; i < len(m); i++ {
		if m[i].Key == m[i-1].Key {
			p.push(len(p.path), m[i].Key)
			return nil, p.errorf("given twice")
		}
	}
	return m, nil
}
