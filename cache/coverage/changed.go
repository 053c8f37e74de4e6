package coverage

import (
	"slices"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// An outage serves the newest list that a client has read, but the node gets the files of that list only when a
// client downloads them. So a bot that reads a new list can break builds whose own reads all have a copy.

// A reading is one read of a list.
type reading struct {
	client traffic.Client
	at     int // its index among all reads
}

// A list has the reads of one name that may lead to files.
type list struct {
	certain  bool   // otherwise it is a file, which only a package that has followed it shows to be a list
	content  uint64 // the last one, see [traffic.Details]
	readings []reading
	changed  int // the index of the first reading of that content; 0: no other was seen
}

// lastDownloads has the index of each client's last download.
type lastDownloads map[traffic.Client]int

func (d lastDownloads) followAny(readings []reading) bool {
	return slices.ContainsFunc(readings, func(r reading) bool { return d[r.client] > r.at })
}

// failChanged fails the reads that have a copy, but whose list has changed without a download after it.
func (o *Outage) failChanged() {
	unfollowed := o.unfollowedLists()
	for _, d := range o.demands {
		for _, k := range d.keys {
			if k.Cause == "" && (unfollowed[k.Name] || o.clones.isOutdated(k.Name)) {
				k.Cause = changedList
			}
		}
	}
}

// unfollowedLists returns the names of the changed lists after which none of their readers has downloaded anything.
func (o *Outage) unfollowedLists() map[string]bool {
	all, ofAny, ofPackages := map[string]*list{}, lastDownloads{}, lastDownloads{}
	for i, r := range o.reads {
		for _, part := range partsOf(&r.Request) {
			kind := o.kindOf(&part)
			if _, ofGit := repositoryOf(part.Name); ofGit || kind == "" || part.Outcome == traffic.Error {
				continue
			}
			if kind != lists {
				ofAny[r.Client] = i
			}
			if kind == packages {
				ofPackages[r.Client] = i
				continue
			}
			if all[part.Name] == nil {
				all[part.Name] = &list{certain: kind == lists}
			}
			all[part.Name].note(reading{r.Client, i}, part.Detail().Content)
		}
	}
	unfollowed := map[string]bool{}
	for name, l := range all {
		switch before, since := l.readings[:l.changed], l.readings[l.changed:]; {
		case l.changed == 0:
		case l.certain:
			unfollowed[name] = !ofAny.followAny(since)
		default:
			unfollowed[name] = ofPackages.followAny(before) && !ofPackages.followAny(since)
		}
	}
	return unfollowed
}

// note takes a read whose content is 0 if it is not known, as that of a hit.
func (l *list) note(r reading, content uint64) {
	if content != 0 && content != l.content {
		if l.content != 0 {
			l.changed = len(l.readings)
		}
		l.content = content
	}
	l.readings = append(l.readings, r)
}
