package coverage

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A job fails if one of its requests does. A list is of no use without its packages, and no client finds
// a package without its list. So the figure of a mirror with content is that of the kind of read that fares worst.

// A kind is a part of a mirror's content, named for people.
type kind string

const (
	lists    kind = "lists"
	packages kind = "packages"
	files    kind = "files"
)

// ofLists are the lists that have no links to replace, so that their rules call them files.
var ofLists = strings.Fields("*/dists/* */@v/list */@latest */maven-metadata.xml* */manifests/* */tags/list */info/refs */git-upload-pack */api/models/* */api/datasets/*")

func isKnownList(name string) bool {
	url, _, _ := strings.Cut(name, "#")
	path, _, _ := strings.Cut(url, "?")
	return registry.MatchAny(ofLists, "/"+path)
}

func (o *Outage) hasContent() bool { return o.Mirror != nil && len(o.Mirror.Contents) > 0 }

// kindOf returns "" for a read that is for no content.
func (o *Outage) kindOf(r *traffic.Request) kind {
	if !o.hasContent() || r.Source != o.source || r.Detail().Probe {
		return ""
	}
	switch content := o.Mirror.ContentOfName(r.Name); {
	case r.Detail().Clone != 0:
		return files
	case isKnownList(r.Name), mayLinkPast(r):
		return lists
	case mirror.IsPackage(r.Name):
		return packages
	case content == mirror.ContentIndex:
		return lists
	case content == mirror.ContentFile:
		return files
	}
	return ""
}

// worstKind returns the kind with the least share of answered reads, or "" if none fares worse than all reads together.
func (o *Outage) worstKind(all []*demand) (worst kind, share float64) {
	byKind := map[kind][]*demand{}
	for _, d := range all {
		k := o.kindOf(&d.newest)
		byKind[k] = append(byKind[k], d)
	}
	share = shareOf(all)
	for _, k := range []kind{lists, packages, files} {
		same := byKind[k]
		// Clients with caches of their own ask only for new packages, and a few of those say nothing about most jobs.
		telling := sum(same, readsOf) >= MinReads || slices.ContainsFunc(same, (*demand).failsAgain)
		if telling && shareOf(same) < share {
			worst, share = k, shareOf(same)
		}
	}
	return worst, share
}

func shareOf(some []*demand) float64 { return 1 - total(some, unansweredOf)/total(some, readsOf) }

// failsAgain reports whether the reads would also fail in an outage that began after them.
func (d *demand) failsAgain() bool {
	return slices.ContainsFunc(d.keys, func(k *Key) bool { return k.fails() && k.Cause != New })
}
