package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// absent is the version of a name that the source does not have.
const absent = 0

// A judge knows what the source has had, and what each node has learned of that. It checks each
// answer against these rules:
//
//   - The source had the answer at some time within the answer's age.
//   - Once a node has applied an invalidation, it calls nothing fresh that the source had replaced
//     before the invalidation. After a hard one, it does not serve that at all.
//   - Once a node knows that a name was deleted, it serves no version from before the deletion.
//     It knows that if it has denied the name, if a member has told it, or if it must have noticed.
//   - A node that has served a record holds it, in memory or on disk. It fails no lookup that takes
//     an answer of any age. That ends when the name is deleted, when a purge or word of a deletion
//     reaches the node, or when the node is killed. It begins again with the next record that it serves.
//   - While its memory holds that record, the node does not go back to an earlier state.
//   - After all faults have ended, each node gives the source's answer.
type judge struct {
	began  time.Time
	names  []string
	listed bool // a node may deny a name by its list, which leaves no entry

	mu       sync.Mutex // protects the fields below
	history  map[string][]state
	ordered  map[string]invalidation // by their ids, and those of the script also by their authors
	knows    map[nodeName]*knowledge
	events   []event
	mistakes []string
}

// A state is what the source had under a name. The history of a name has them oldest first, and
// the judge compares states by their place there.
type state struct {
	version int
	since   time.Time
}

// An invalidation covers the states of a name before the place from.
type invalidation struct {
	name string
	from int
}

type nodeName struct {
	node *node
	name string
}

// knowledge is what a node has learned of a name. Each number is a place in the name's history.
type knowledge struct {
	fresh  int // it calls no earlier state fresh
	served int // it serves no earlier state, because of a hard invalidation
	gone   int // it serves no earlier record, because the name was deleted
	told   int // it serves no earlier record, whatever it has forgotten, because its journal has the deletion
	latest int // it serves no earlier state, because its memory has this record

	unsaved int // its disk was slow during this deletion, and may have kept the record

	holds  bool // it has a record, in memory or on disk
	losses int  // counts the events that may have taken its record away
	forgot bool // its memory may have no entry that tells of that deletion
}

// lose notes that the node may no longer have a record.
func (k *knowledge) lose() { k.holds, k.latest, k.losses = false, 0, k.losses+1 }

// An event is a line of the story that a failure tells.
type event struct {
	name string // "": it concerns all names
	node *node  // of a lookup; nil: it is none
	text string
}

func newJudge(k Kind, names []string) *judge {
	j := &judge{began: time.Now(), names: names, listed: k.can.List, history: map[string][]state{}, ordered: map[string]invalidation{}, knows: map[nodeName]*knowledge{}}
	for _, name := range j.names {
		j.history[name] = []state{{absent, j.began}}
	}
	return j
}

func (j *judge) knowledgeLocked(n *node, name string) *knowledge {
	key := nodeName{n, name}
	if j.knows[key] == nil {
		j.knows[key] = &knowledge{}
	}
	return j.knows[key]
}

func (j *judge) noteLocked(name string, n *node, format string, args ...any) {
	text := fmt.Sprintf("%9.3fs  ", time.Since(j.began).Seconds()) + fmt.Sprintf(format, args...)
	j.events = append(j.events, event{name, n, text})
}

// note notes a step of the script. name is empty if the step concerns all names.
func (j *judge) note(name, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.noteLocked(name, nil, format, args...)
}

// changed must be called before the source changes.
func (j *judge) changed(name string, version int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.history[name] = append(j.history[name], state{version, time.Now()})
	for key, k := range j.knows {
		if version == absent && key.name == name {
			k.lose()
		}
	}
}

// current returns the version that the source has.
func (j *judge) current(name string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.history[name][len(j.history[name])-1].version
}

// order returns an invalidation of a name, which the judge will know again by its author.
// The disk notes an invalidation of a key in the entry, but one by prefix only in the journal.
func (j *judge) order(name string, mode registry.Mode, byPrefix bool) *registry.Invalidation {
	j.mu.Lock()
	defer j.mu.Unlock()
	author := fmt.Sprint("client ", len(j.ordered))
	j.ordered[author] = invalidation{name, len(j.history[name]) - 1}
	s := registry.Selector{Key: registry.Key{Registry: sourceName, Name: name}}
	if byPrefix {
		s.Key.Name, s.Prefix = "", name
	}
	return &registry.Invalidation{Mode: mode, By: author, Selectors: []registry.Selector{s}}
}

// arrives notes that a node is about to apply an invalidation.
func (j *judge) arrives(n *node, inv *registry.Invalidation) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.loseLocked(n, inv)
}

// loseLocked ends what a node holds of the names that inv purges or calls deleted.
func (j *judge) loseLocked(n *node, inv *registry.Invalidation) {
	if inv.Mode == registry.ModeHard || tellsOfDeletions(inv) {
		for _, s := range inv.Selectors {
			j.knowledgeLocked(n, cmp.Or(s.Key.Name, s.Prefix)).lose()
		}
	}
}

func tellsOfDeletions(inv *registry.Invalidation) bool {
	return inv.Versions != nil && inv.Mode == registry.ModeVerify
}

// applied notes that a node has applied an invalidation, and has it on disk.
func (j *judge) applied(n *node, inv *registry.Invalidation) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.loseLocked(n, inv) // again, since a lookup may have got the record after the call of arrives
	if tellsOfDeletions(inv) {
		j.toldLocked(n, inv)
	}
	if covered, ok := j.ordered[inv.By]; ok {
		j.ordered[inv.ID()] = covered // a disk does not keep the author
	}
	covered, ok := j.ordered[inv.ID()]
	if !ok {
		return
	}
	k := j.knowledgeLocked(n, covered.name)
	k.fresh = max(k.fresh, covered.from)
	if inv.Mode == registry.ModeHard {
		k.served = max(k.served, covered.from)
	}
}

// toldLocked notes that a node has the invalidation with which a member tells of deletions.
func (j *judge) toldLocked(n *node, inv *registry.Invalidation) {
	for _, s := range inv.Selectors {
		id, name := inv.ID()+" "+s.Key.Name, s.Key.Name
		if _, known := j.ordered[id]; !known { // the member itself is the first to have it
			j.ordered[id] = invalidation{name, j.placeLocked(name, absent)}
		}
		k := j.knowledgeLocked(n, name)
		k.told = max(k.told, j.ordered[id].from)
		j.noteLocked(name, n, "%s has word that %s is deleted", n.name, name)
	}
}

// mustKnow notes that a node has had every chance to learn that a name is deleted, as it is now.
func (j *judge) mustKnow(n *node, name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	k := j.knowledgeLocked(n, name)
	k.gone, k.forgot = len(j.history[name])-1, true
	j.noteLocked(name, n, "%s must know that %s is deleted", n.name, name)
}

// mustHave notes that a node has a record of a name, or can fetch one from a peer.
func (j *judge) mustHave(n *node, name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.knowledgeLocked(n, name).holds = true
}

// forgot notes that a node has lost what its memory held.
func (j *judge) forgot(n *node) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, name := range j.names {
		k := j.knowledgeLocked(n, name)
		k.forgot, k.latest = true, 0 // a slow disk may lose the race against the older copy of another node
		if k.gone == k.unsaved {
			k.gone = 0
		}
	}
}

// slowed notes that a node may deny the names that are absent now before it has read its disk. One
// empty answer does not erase a record there, so only memory knows of such a deletion.
func (j *judge) slowed(n *node) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, name := range j.names {
		j.knowledgeLocked(n, name).unsaved = j.placeLocked(name, absent)
	}
}

// crashed notes that a node may have lost its last writes.
func (j *judge) crashed(n *node) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, name := range j.names {
		k := j.knowledgeLocked(n, name)
		k.gone = 0
		k.lose()
	}
}

// handed notes that another node has sent a node its copy. Only memory remembers that the source
// has denied a name, so a node that has forgotten takes the copy.
func (j *judge) handed(n *node, name string, version int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	k := j.knowledgeLocked(n, name)
	if place := j.placeLocked(name, version); version != absent && k.forgot && place < k.gone {
		k.gone = place
	}
}

// placeLocked returns the last place of a version in the history of a name, or -1.
func (j *judge) placeLocked(name string, version int) int {
	for place, s := range slices.Backward(j.history[name]) {
		if s.version == version {
			return place
		}
	}
	return -1
}

// firstSinceLocked returns the first place at which a name had a version at some time since then, or -1.
func (j *judge) firstSinceLocked(name string, version int, then time.Time) int {
	history := j.history[name]
	for place, s := range history {
		ended := place+1 < len(history) && history[place+1].since.Before(then)
		if s.version == version && !ended {
			return place
		}
	}
	return -1
}

// ageSlack allows for a watch's sign of life and a change that come at one instant, and for the
// whole milliseconds of the disk's clock.
const ageSlack = 2 * time.Millisecond

// asks notes that a lookup begins. It returns the function that judges the answer. If settled is
// set, all faults have ended long ago.
func (j *judge) asks(n *node, name string, maxAge time.Duration, settled bool) func(registry.Answer, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	began, knew := time.Now(), *j.knowledgeLocked(n, name)
	return func(a registry.Answer, err error) {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.noteLocked(name, n, "%s answers %s with %s", n.name, name, describe(a, err, time.Since(began)))
		k, version := j.knowledgeLocked(n, name), versionOf(a.Record)
		undisturbed := k.losses == knew.losses
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			switch {
			case settled:
				j.blameLocked(n, name, "it fails although all is well")
			case undisturbed && knew.holds && maxAge < 0:
				j.blameLocked(n, name, "it fails although the node holds a record")
			}
			return
		}
		first, last := j.firstSinceLocked(name, version, began.Add(-a.Age-ageSlack)), j.placeLocked(name, version)
		switch {
		case first < 0:
			j.blameLocked(n, name, "the source did not have that within the answer's age")
		case last < knew.served:
			j.blameLocked(n, name, "that is older than a hard invalidation")
		case last < knew.fresh && !a.Stale && version != absent:
			j.blameLocked(n, name, "that is older than an invalidation, and yet fresh")
		case last < max(knew.told, min(knew.gone, k.gone)) && version != absent:
			j.blameLocked(n, name, "the node knew that the name was deleted since")
		case last < min(knew.latest, k.latest):
			j.blameLocked(n, name, "the node holds a later record")
		case settled && last != len(j.history[name])-1:
			j.blameLocked(n, name, "that differs from the source although all is well")
		case version == absent && first > k.gone:
			k.gone, k.forgot = first, j.listed
		case undisturbed && last > j.placeLocked(name, absent):
			k.holds, k.latest = true, max(k.latest, last)
		}
	}
}

func describe(a registry.Answer, err error, took time.Duration) string {
	what := fmt.Sprint("version ", versionOf(a.Record))
	switch {
	case err != nil && !errors.Is(err, registry.ErrNotFound):
		return fmt.Sprintf("an error after %s", took)
	case versionOf(a.Record) == absent:
		what = "404"
	}
	if a.Stale {
		what += ", stale"
	}
	if a.Details&registry.DetailDisk != 0 {
		what += ", from disk"
	}
	return fmt.Sprintf("%s, %s old, after %s", what, a.Age.Round(time.Millisecond), took)
}

// mostEvents is how many events a failure tells.
const mostEvents = 25

// blameLocked notes that the last answer is wrong, with the last events that concern its name and its node.
func (j *judge) blameLocked(n *node, name, why string) {
	var story []string
	for _, e := range j.events {
		if (e.name == "" || e.name == name) && (e.node == nil || e.node == n) {
			story = append(story, e.text)
		}
	}
	story = story[max(len(story)-mostEvents, 0):]
	j.mistakes = append(j.mistakes, strings.Join(story, "\n")+"\nThe last answer is wrong: "+why+".")
}

// verdict returns the story of the first mistake, or "".
func (j *judge) verdict() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.mistakes) == 0 {
		return ""
	}
	return j.mistakes[0]
}

// story returns the steps of the script.
func (j *judge) story() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var lines []string
	for _, e := range j.events {
		lines = append(lines, e.text)
	}
	return strings.Join(lines, "\n")
}
