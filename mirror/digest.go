package mirror

import "strings"

// DigestIn returns the digest by which a target names its body, as "algorithm:value", or "". Nothing checks its form.
// Only three protocols count, because elsewhere a hash in a path may be the key of something that changes, as in the cache of a build.
func (o *Options) DigestIn(target string) string {
	path, _, _ := strings.Cut(target, "?")
	if o.IsOfRegistry(path) {
		end := strings.LastIndexByte(path, '/')
		folder, reference := path[:end], path[end+1:]
		namesBody := strings.HasSuffix(folder, "/blobs") || strings.HasSuffix(folder, "/manifests")
		if namesBody && strings.Contains(reference, ":") { // a tag has no colon
			return reference
		}
		return ""
	}
	if _, id, ofLFS := strings.Cut(path, "info/lfs/objects/"); ofLFS && o.ContentOf(path) == ContentFile {
		return "sha256:" + id
	}
	if _, id, ofApt := strings.Cut(path, "/by-hash/"); ofApt && o.ContentOf(path) == ContentFile {
		return strings.Replace(strings.ToLower(id), "/", ":", 1)
	}
	return ""
}
