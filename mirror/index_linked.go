package mirror

import (
	"cmp"
	"io"
	"net/url"
	"path"
	"strings"
)

// linkedMark stands between the two parts of the target of a [LinkedFile].
const linkedMark = "~linked"

// A LinkedFile is a package on the origin's host that lies outside the base path, as /files/a.whl does for the
// address …/simple. Its target names the index that links to it: /a/~linked/files/a.whl.
//
// The base path is a boundary, so the node that asks the origin first reads that index, and looks for the link.
// That needs neither state nor a shared secret, so the target holds on each node, and in a lock file.
type LinkedFile struct {
	Index string // a target
	Path  string // from the root of the host, escaped
}

// LinkedFile returns the file for which a target stands. With false, it is an ordinary target. A query is never
// a part of one, because it may be a signature that the next reading of the index does not repeat.
func (o *Options) LinkedFile(target string) (LinkedFile, bool) {
	index, file, marked := strings.Cut(target, linkedMark+"/")
	if !marked || strings.Contains(target, "?") || strings.HasPrefix(target, hostsPath) {
		return LinkedFile{}, false
	}
	f := LinkedFile{index, "/" + file}
	return f, CheckTarget(index) == nil && o.ContentOf(index) == ContentIndex && o.MayLeaveBase(target, f.Path)
}

// MayLeaveBase reports whether a read of a target may be answered from a path outside the base path, provided
// that the origin points there. The node's own credential was given only for the base path, and a link does not widen
// that: publishers write parts of an index, so one of them could link to the packages of any other repository on the host.
func (o *Options) MayLeaveBase(target, file string) bool {
	hasBase := strings.Count(cmp.Or(o.ParentAddress, o.Address), "/") > len("//")
	isPackage := CheckTarget(file) == nil && (IsPackage(packageOf(file)) || isCrate(file))
	return hasBase && !o.Authenticates() && isPackage && o.ContentOf(target) == ContentFile
}

// IsBeyondLogin reports whether the node logs in to the host of a URL, but only for other paths.
func (o *Options) IsBeyondLogin(u *url.URL) bool {
	x := o.newIndex("/")
	_, served := x.pathOf(destination{url: u})
	return o.Authenticates() && x.isAtOrigin(u) && !served
}

// packageOf takes off the endings that pip and Helm add to a link, to get a file that describes the package.
func packageOf(file string) string {
	return strings.TrimSuffix(strings.TrimSuffix(file, ".metadata"), ".prov")
}

func isCrate(file string) bool { return path.Base(file) == "download" || path.Ext(file) == ".crate" }

// FindLink reads the unpacked index at a target until it links to a file, which is an unescaped path of the
// origin's host. listsFiles is false for a page without any package, such as one about maintenance.
func (o *Options) FindLink(body io.Reader, target, file string) (found, listsFiles bool, err error) {
	x := o.newIndex(target)
	r := newReplacer(body, false, longestReference, func(text []byte, at, end int) (int, int, string) {
		for ; at < end && !found; at++ {
			if !beginsReference[text[at]] {
				continue
			}
			if ref, ok := referenceAt(text, at); ok {
				to, isLink := x.resolve(ref)
				found = isLink && to.covers(file) && x.isAtOrigin(to.url)
				listsFiles = listsFiles || isLink && (to.ofCrates || IsPackage(to.url.Path))
			}
		}
		return end, 0, ""
	})
	for r.to = io.Discard; !found && r.err == nil; {
		r.advance()
	}
	if found || r.err == io.EOF {
		return found, listsFiles, nil
	}
	return false, false, r.err
}

func (to destination) covers(file string) bool {
	if !to.ofCrates {
		return to.url.Path == packageOf(file)
	}
	start := to.url.Path
	if to.tail == "" {
		start = strings.TrimSuffix(start, "/") + "/"
	}
	return isCrate(file) && strings.HasPrefix(file, start)
}
