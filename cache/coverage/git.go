package coverage

import (
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// A clone asks for the commits that the list of references names, so each push gives it a new name in the
// cache. In an outage that list stands still, and clients repeat the last clone from before.

// clones finds the clones that are new only because the references have changed, and those that nobody has
// repeated since. The pack of a shallow clone is of no use to a full one, so each kind must be repeated.
type clones struct {
	references map[string]references // by name
	changed    map[string]uint64     // the place of the last change of references, by repository
	earlier    map[trait]uint64      // the place of the last such clone before the moment
	following  map[string]bool       // the result, by name

	kinds    map[string]trait  // by name, because a hit has no details
	lastRead map[cloner]string // the name of the references
	latest   map[trait]clone
}

type references struct {
	content uint64
	changed uint64 // the place; 0: no change was seen
}

type cloner struct {
	traffic.Client
	repository string
}

type clone struct {
	place      uint64
	references string // the name of those that its client has read before
}

func newClones() clones {
	return clones{map[string]references{}, map[string]uint64{}, map[trait]uint64{}, map[string]bool{},
		map[string]trait{}, map[cloner]string{}, map[trait]clone{}}
}

func repositoryOf(name string) (repository string, ofGit bool) {
	url, _, _ := strings.Cut(name, "#")
	repository, ofGit = strings.CutSuffix(url, "git-upload-pack")
	return strings.TrimSuffix(repository, "info/refs?service="), ofGit
}

// note takes the reads in the order of time.
func (c clones) note(r *traffic.Request, by traffic.Client, place uint64, before bool) {
	repository, ofGit := repositoryOf(r.Name)
	if !ofGit {
		return
	}
	d := r.Detail()
	same := trait{repository, d.Clone}
	switch {
	case d.Clone != 0 && before:
		if r.Reason == "" { // otherwise it has left no copy
			c.earlier[same] = place
		}
	case d.Clone != 0:
		last, known := c.earlier[same]
		c.following[r.Name] = known && c.changed[repository] > last
	case d.References != 0:
		refs, known := c.references[r.Name]
		if known && refs.content != d.References {
			c.changed[repository], refs.changed = place, place
		}
		refs.content = d.References
		c.references[r.Name] = refs
	}
	if d.Clone != 0 {
		c.kinds[r.Name] = same
	}
	if kind, isClone := c.kinds[r.Name]; isClone {
		c.latest[kind] = clone{place, c.lastRead[cloner{by, repository}]}
	} else {
		c.lastRead[cloner{by, repository}] = r.Name
	}
}

// isOutdated reports whether a name is that of a clone, and no clone of its kind has followed the present references.
func (c clones) isOutdated(name string) bool {
	last, isClone := c.latest[c.kinds[name]]
	return isClone && c.references[last.references].changed > last.place
}
