package coverage

import (
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// A clone asks for the commits that the list of references names, so each push gives it a new name in the
// cache. In an outage that list stands still, and clients repeat the last clone from before.

// clones finds the clones that are new only because the references have changed.
type clones struct {
	references map[string]uint64 // the last content, by name
	changed    map[string]uint64 // the place of the last change of references, by repository
	earlier    map[trait]uint64  // the place of the last such clone before the moment
	following  map[string]bool   // the result, by name
}

func newClones() clones {
	return clones{map[string]uint64{}, map[string]uint64{}, map[trait]uint64{}, map[string]bool{}}
}

// note takes the reads in the order of time.
func (c clones) note(r *traffic.Request, place uint64, before bool) {
	url, _, _ := strings.Cut(r.Name, "#")
	repository, ofGit := strings.CutSuffix(url, "git-upload-pack")
	if !ofGit {
		return
	}
	repository = strings.TrimSuffix(repository, "info/refs?service=")
	d := r.Detail()
	switch same := (trait{repository, d.Clone}); {
	case d.Clone != 0 && before:
		if r.Reason == "" { // otherwise it has left no copy
			c.earlier[same] = place
		}
	case d.Clone != 0:
		last, known := c.earlier[same]
		c.following[r.Name] = known && c.changed[repository] > last
	case d.References != 0:
		if last, known := c.references[r.Name]; known && last != d.References {
			c.changed[repository] = place
		}
		c.references[r.Name] = d.References
	}
}
