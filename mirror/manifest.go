package mirror

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/registry"
)

// An Implied is a response with status 200 that follows from another one, which the origin has just sent.
type Implied struct {
	Header http.Header
	Body   []byte
}

// IsManifest reports whether a target has the form of a manifest's at a container registry.
func IsManifest(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	return strings.HasPrefix(path, "/v2/") && strings.HasSuffix(path[:strings.LastIndexByte(path, '/')], "/manifests")
}

// ByDigest returns the target at which a container registry has the manifest in a record under its
// digest, and the response there. That is nil for any other record.
func (o *Options) ByDigest(rec *registry.Record) (target string, _ *Implied) {
	digest, said := rec.Metadata.Get("Docker-Content-Digest")
	path, _, _ := strings.Cut(rec.Key.Name, "#")
	folder := path[:strings.LastIndexByte(path, '/')+1]
	if !said || !IsManifest("/"+path) || strings.Contains(path, "?") {
		return "", nil
	}
	h := o.Head(rec)
	if h.Status != http.StatusOK || digest != fmt.Sprintf("sha256:%x", sha256.Sum256(rec.Document)) {
		return "", nil
	}
	return "/" + folder + digest, &Implied{h.Header(), rec.Document}
}

// ManifestTag returns the surrogate key that all entries of one manifest in one repository have, whether they
// were fetched by a tag or by the digest, or "" for another target. It is the manifest's path by its digest.
// A DELETE of that path removes the manifest's tags too.
func (o *Options) ManifestTag(target, digest string) string {
	path, _, _ := strings.Cut(target, "?")
	folder := path[:strings.LastIndexByte(path, '/')+1]
	isDigest := strings.HasPrefix(digest, "sha256:") && len(digest) == len("sha256:")+2*sha256.Size
	if !isDigest || !o.IsOfRegistry(path) || !strings.HasSuffix(folder, "/manifests/") {
		return ""
	}
	if tag := folder + digest; len(tag) <= registry.MaxName && utf8.ValidString(tag) {
		return tag
	}
	return ""
}

// ChangedLists returns the lists of a container registry that a write to a manifest changes: the repository's tags, and the
// referrers of the manifest's subject. The registry names that subject only after a push. response is nil if it has not answered.
func (o *Options) ChangedLists(method, target string, response http.Header) (changed []registry.Selector) {
	path, _, _ := strings.Cut(target, "?")
	if !o.IsOfRegistry(path) || !IsManifest(path) {
		return nil
	}
	end := strings.LastIndex(path, "/manifests/")
	repository, reference := path[:end], path[end+len("/manifests/"):]
	var prefixes []string
	if isTag := !strings.Contains(reference, ":"); isTag || method == http.MethodDelete || path != target { // a query may name tags
		prefixes = append(prefixes, "/tags/list")
	}
	if subject := response.Get("Oci-Subject"); subject != "" || method == http.MethodDelete || response == nil {
		prefixes = append(prefixes, "/referrers/"+subject)
	}
	for _, prefix := range prefixes {
		if s, err := PrefixSelector(o.Name, repository+prefix); err == nil {
			changed = append(changed, s)
		}
	}
	return changed
}

// ImplyManifest spares the registry a pull if a leaf asks for the digest of a manifest that it has just got
// by its tag. The ticket's Target has that tag. Its Accept is not that of the tag's client, so the tag is tried with
// each of the shown headers; the digest proves the content. stored returns the record of a name, or nil. o may be nil.
func ImplyManifest(ctx context.Context, name string, o *Options, shown func(url string, withSelections bool) []string, stored func(name string) *registry.Record) {
	t := TicketIn(ctx, name)
	if t == nil || t.Target == "" || o == nil {
		return
	}
	for _, headers := range shown(t.Target[1:]+"#", false) {
		rec := stored(string(o.AppendDigest([]byte(t.Target[1:]+"#"+headers), t.fields)))
		if rec == nil || !o.Head(rec).Selected(t.fields) {
			continue
		}
		target, manifest := o.ByDigest(rec)
		if manifest != nil && string(o.AppendDigest(o.AppendName(nil, target, t.fields), t.fields)) == name {
			t.Implied = manifest
			return
		}
	}
}

// anyManifest is what a registry must be told before it sends a manifest of any type.
const anyManifest = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, " +
	"application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json, */*"

// WithCommonAccept gives all clients of a container registry the same request for a digest, and so one
// entry with one owner. Each kind of client has an Accept of its own, which cannot change that content. It changes h.
func (o *Options) WithCommonAccept(target string, h Fields) Fields {
	if !strings.Contains(target, "sha256:") {
		return h
	}
	path, _, _ := strings.Cut(target, "?")
	folder := path[:strings.LastIndexByte(path, '/')+1]
	if !o.IsOfRegistry(path) || !strings.HasPrefix(path[len(folder):], "sha256:") {
		return h
	}
	h = slices.DeleteFunc(h, func(f Field) bool { return f.Name == "Accept" })
	if strings.HasSuffix(folder, "/manifests/") {
		h = append(h, Field{Name: "Accept", Value: anyManifest})
	}
	return h
}
