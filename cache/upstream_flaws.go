package cache

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// flaws are the parts of a registry's data that cannot be read, by the name
// that they belong to. The cache leaves them out and serves the rest. Status,
// log and metrics report them to operators.
type flaws struct {
	registry string
	logger   *slog.Logger
	now      func() time.Duration // cache time

	any    atomic.Bool // byName is not empty
	mu     sync.Mutex  // protects byName
	byName map[string]flaw
}

// A flaw describes what is wrong with the data of a name.
type flaw struct {
	failed    bool // a fetch of the name failed, so it may not even exist
	unreached bool // the server of the name was not reached
	passing   bool // only a lookup would notice the end of the failure: it ends by itself, or another node watches the name
	wrong     string
	more      int           // for how many further names it stands
	noted     time.Duration // cache time at which it was last seen
}

// These stand in place of a name, for flaws that concern none.
const (
	ofList    = "(the list of names)"
	ofNames   = "(names in the list)"
	ofRecords = "(records)"
)

const (
	maxFlaws    = 10_000 // the greatest number of names with a flaw; those of further names are not kept
	loggedFlaws = 20     // the greatest number of names that are logged; one line stands for the others
	shownFlaws  = 10     // the greatest number of flaws in the status
)

// note sets what is wrong with a name now, or "" if nothing is. It logs a
// change.
func (f *flaws) note(name, wrong string) {
	if wrong == "" && !f.any.Load() {
		return
	}
	names, changed := f.keep(name, wrong)
	switch {
	case !changed || names > loggedFlaws+1:
	case names == loggedFlaws+1 && wrong != "":
		f.logger.Warn("registry: further services cannot be read in full; edgecache status counts them", "registry", f.registry)
	case wrong == "":
		f.logger.Info("registry: nothing of this service is left out any more", "registry", f.registry, "service", name)
	default:
		f.logger.Warn("registry: what cannot be read is left out", "registry", f.registry, "service", name, "error", wrong)
	}
}

// keep does that, and returns how many names have a flaw, and whether this one
// has changed.
func (f *flaws) keep(name, wrong string) (names int, changed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	old, known := f.byName[name]
	switch {
	case !known && (wrong == "" || len(f.byName) >= maxFlaws):
		return len(f.byName), false
	case wrong == "":
		delete(f.byName, name)
	case f.byName == nil:
		f.byName = map[string]flaw{name: {wrong: wrong, noted: f.now()}}
	default:
		f.byName[name] = flaw{wrong: wrong, noted: f.now()}
	}
	f.any.Store(len(f.byName) > 0)
	return len(f.byName), old.wrong != wrong
}

// notedBefore returns the names whose flaws were last seen before a cache time.
func (f *flaws) notedBefore(at time.Duration) (names []string) {
	if !f.any.Load() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, old := range f.byName {
		if old.noted < at {
			names = append(names, name)
		}
	}
	return names
}

// forget drops what is wrong with a name that this node no longer asks the
// registry for. It logs nothing, because the name may be as it was.
func (f *flaws) forget(name string) {
	if !f.any.Load() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.byName, name)
	f.any.Store(len(f.byName) > 0)
}

// forgetAbsent drops the failures of names that have turned out not to exist.
// Nobody fetches these again.
func (f *flaws) forgetAbsent(absent func(name string) bool) {
	if !f.any.Load() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.byName, func(name string, old flaw) bool { return old.failed && absent(name) })
	f.any.Store(len(f.byName) > 0)
}

// forgetUnlisted drops the flaws of the names that a watch's whole state lacks. A name that
// could never be read has no entry, whose deletion would do that.
func (f *flaws) forgetUnlisted(listed map[string]report) {
	for _, name := range f.notedBefore(forever) {
		if _, ok := listed[name]; !ok && name != ofList && name != ofNames {
			f.forget(name)
		}
	}
}

// noteOddNames sets how many entries of the registry's list cannot be names, and why the first cannot.
func (f *flaws) noteOddNames(n int, first string) {
	f.note(ofNames, health.Clip(first))
	f.mu.Lock()
	defer f.mu.Unlock()
	if known, ok := f.byName[ofNames]; ok {
		known.more = max(n-1, 0)
		f.byName[ofNames] = known
	}
}

// noteReply sets the flaws of a name after a fetch. foreign says that another node owns it.
func (f *flaws) noteReply(name string, r *reply, foreign bool) {
	switch {
	case r.err == nil && r.rec != nil:
		f.note(name, describeFlaws(r.rec.Flaws))
	case r.err == nil: // the name is gone, or its record was confirmed, which never happens to one with flaws: see registry.Revision.Incomplete
		f.note(name, "")
	case r.err != nil && health.IsNameError(r.err):
		f.note(name, health.ReasonOf(r.err).Text)
		f.noteFailed(name, r.err, foreign)
	}
}

// noteFailed notes that the flaw of a name is a failed fetch, and how it failed.
func (f *flaws) noteFailed(name string, err *registry.UpstreamError, foreign bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if known, ok := f.byName[name]; ok {
		known.failed, known.unreached = true, health.NoAnswer(err)
		known.passing = err.Harmless || foreign && !known.unreached
		f.byName[name] = known
	}
}

// unreached reports whether the server of none of these names was reached.
func (f *flaws) unreached(names []string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range names {
		if !f.byName[name].unreached {
			return false
		}
	}
	return true
}

func describeFlaws(list []registry.Flaw) string {
	switch len(list) {
	case 0:
		return ""
	case 1:
		return health.Clip(list[0].String())
	}
	return health.Clip(fmt.Sprintf("%s (and %d more)", list[0], len(list)-1))
}

// status returns how many names have a flaw, and the first of these flaws.
func (f *flaws) status() (names int, shown []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.now()
	maps.DeleteFunc(f.byName, func(_ string, old flaw) bool { return old.passing && now-old.noted > health.Lapse })
	f.any.Store(len(f.byName) > 0)
	for name, known := range f.byName {
		shown = append(shown, name+": "+known.wrong)
		names += 1 + known.more
	}
	slices.Sort(shown)
	return names, shown[:min(len(shown), shownFlaws)]
}

// An omitter is a source that leaves out records which no lookup would report, such as those
// without a name. LeftOut counts them as of its last answer, and makes no call. first may have
// a line for each kind of reason.
type omitter interface {
	LeftOut() (records int, first error)
}

// leftOut is like [flaws.status], but includes what the source leaves out.
func (u *upstream) leftOut() (n int, shown []string) {
	list := u.list.newest.Load()
	if list != nil && list.copy != nil && u.watchOf(allNames) == nil {
		u.flaws.forget(ofNames) // a peer reads the list, so only that peer would see it mended
		return u.flaws.status()
	}
	n, shown = u.flaws.status()
	if source, ok := u.Source.(omitter); ok {
		if records, first := source.LeftOut(); first != nil {
			kinds := strings.SplitN(first.Error(), "\n", max(records, 1))
			for i, why := range kinds {
				kinds[i] = ofRecords + ": " + health.Clip(why)
			}
			n, shown = n+records, append(kinds, shown...)
		}
	}
	return n, shown[:min(len(shown), shownFlaws)]
}
