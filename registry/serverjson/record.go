package serverjson

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/targets"
)

const mediaTypeJSON = "application/json"

// Record returns the record of a server that has these versions. It shares
// their documents, and has neither a revision nor wishes for caches.
//
// Each element becomes a Version, the newest first. A Version has all that a
// list of servers is made from, so that nobody has to read its document for
// that: Status, the time of its last change in Updated, and the label latest.
// Its metadata has published and status_changed, as times of RFC 3339, and
// status_message. The label latest, the document of the record and its
// instances are those of [Latest].
func Record(name string, elements []Element) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: name}, Wishes: registry.NoWishes}
	elements = slices.Clone(elements)
	slices.SortStableFunc(elements, func(a, b Element) int {
		return cmp.Or(cmp.Compare(b.Published, a.Published), compare(&b, &a), cmp.Compare(b.Version, a.Version))
	})
	latest := Latest(elements)
	for i := range elements {
		v := elements[i].version()
		if i == latest {
			v.Labels = []string{registry.LabelLatest}
		}
		rec.Versions = append(rec.Versions, v)
	}
	switch {
	case latest >= 0:
		elements[latest].describe(rec)
	case len(elements) > 0:
		rec.Metadata = registry.Metadata{{Key: "status", Value: StatusDeleted}}
	}
	return rec
}

// Latest returns the position of the version that a client gets if it names
// none, or -1 if all are deleted. Of those that the registry calls the latest,
// it is the greatest: a registry does not say that a version no longer is the
// latest, so a mirror may see several. Without any such version, it is the
// greatest of all.
//
// The order is that of the official registry. Semantic versions have their own
// order and are above others, which are in the order of their publication.
func Latest(elements []Element) int {
	best := -1
	for i := range elements {
		e := &elements[i]
		if e.Status == StatusDeleted {
			continue
		}
		if best < 0 || e.Latest && !elements[best].Latest || e.Latest == elements[best].Latest && compare(e, &elements[best]) > 0 {
			best = i
		}
	}
	return best
}

func compare(a, b *Element) int {
	va, vb := semantic(a.Version), semantic(b.Version)
	if va == "" && vb == "" {
		return cmp.Compare(a.Published, b.Published)
	}
	return semver.Compare(va, vb) // a version that is not semantic is below all others
}

// semantic returns a semantic version in the form of package semver, or "" if
// the version is none. The package accepts v1 and v1.2 as well, which are none.
func semantic(version string) string {
	v := "v" + strings.TrimPrefix(version, "v")
	core, _, _ := strings.Cut(v, "+")
	core, _, _ = strings.Cut(core, "-")
	if strings.Count(core, ".") != 2 || !semver.IsValid(v) {
		return ""
	}
	return v
}

func (e *Element) version() registry.Version {
	v := registry.Version{Version: e.Version, Status: e.Status, Updated: e.Updated, Document: e.Raw, MediaType: mediaTypeJSON}
	add := func(key, value string) {
		if value != "" {
			v.Metadata = append(v.Metadata, registry.Pair{Key: key, Value: value})
		}
	}
	add("published", timestamp(e.Published))
	if e.StatusChanged != e.Published {
		add("status_changed", timestamp(e.StatusChanged))
	}
	add("status_message", e.StatusMessage)
	return v
}

func timestamp(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.999Z07:00")
}

// describe fills the parts of the record that are those of its latest version.
func (e *Element) describe(rec *registry.Record) {
	rec.Document, rec.MediaType = e.Raw, mediaTypeJSON
	for _, p := range []registry.Pair{
		{Key: "description", Value: e.Description}, {Key: "packages", Value: e.Packages}, {Key: "repository", Value: e.Repository},
		{Key: "status", Value: e.Status}, {Key: "title", Value: e.Title}, {Key: "transports", Value: e.Transports},
	} {
		if p.Value != "" {
			rec.Metadata = append(rec.Metadata, p)
		}
	}
	for i, r := range e.Remotes {
		if in, ok := r.instance(i); ok {
			in.Version = e.Version
			rec.Instances = append(rec.Instances, in)
		}
	}
	// Nobody can connect to what Check leaves out. That is no data error of the
	// server: a remote may be meant for clients that know more of it.
	_ = rec.Check()
	rec.Revision, rec.DataErrors = registry.Revision{}, nil
}

// instance returns the instance for the remote at a position. ok is false if
// its URL has variables, or is none.
func (r Remote) instance(at int) (in registry.Instance, ok bool) {
	if r.Type == "" || strings.ContainsAny(r.URL, "{}") || !strings.Contains(r.URL, "://") {
		return in, false
	}
	e, err := targets.Endpoint(r.URL)
	if err != nil {
		return in, false
	}
	e.Protocol = r.Type
	return registry.Instance{ID: fmt.Sprintf("%s-%d", r.Type, at), Weight: registry.DefaultWeight, Endpoints: []registry.Endpoint{e}}, true
}
