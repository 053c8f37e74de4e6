package adapter

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/registry"
)

// A call may succeed although clients get less than its author has meant. This file finds those
// cases in the records, and [guest.Program.Notice] keeps each of them once.

// A review looks at the records of one call.
type review struct {
	*generation
	answer   *answer // the call's last one, or nil
	portless bool    // a record with such an instance was found

	usable bool   // clients get some instance, or the records are no services
	defect string // of the first instance that they do not get
	of     string // the name of its record
}

func (g *generation) newReview(last *answer) review {
	return review{generation: g, answer: last, usable: !g.hasServices()}
}

func (g *generation) hasServices() bool {
	return cmp.Or(g.options.Kind, registry.KindService) == registry.KindService
}

func (r *review) notice(name, text string) {
	if r.Notice(name, text) {
		r.showAnswer(r.answer)
	}
}

// record reports whether it has given a notice.
func (r *review) record(rec *registry.Record) (noticed bool) {
	name := rec.Key.Name
	for _, e := range rec.DataErrors[:min(len(rec.DataErrors), mostReviewed)] {
		r.notice(name, "left out: "+e.String())
	}
	r.usable = r.usable || len(rec.Instances) == 0 && len(rec.Versions)+len(rec.Document)+len(rec.Metadata) > 0
	for n := 0; n < len(rec.Instances) && !r.usable; n++ {
		defect := loss.DefectOf(&rec.Instances[n])
		if r.usable = defect == ""; r.defect == "" {
			r.defect, r.of = defect, name
		}
	}
	if r.portless {
		return false
	}
	at := slices.IndexFunc(rec.Instances, func(in registry.Instance) bool { return !loss.HasPort(in.Main()) })
	if r.portless = at >= 0; r.portless {
		r.notice(name, fmt.Sprintf("instance %.100q: port is missing, NaN or 0, so clients get only the address", rec.Instances[at].ID))
	}
	return r.portless
}

// mostReviewed bounds the work for a record of which thousands of instances have the same mistake.
const mostReviewed = 16

// noticeLookup reviews the record that a lookup has returned.
func (g *generation) noticeLookup(rec *registry.Record, last *answer) {
	r := g.newReview(last)
	switch r.record(rec); {
	case r.usable:
	case r.defect != "":
		r.notice(r.of, "clients get no instance of a service: its instances "+r.defect)
	case !g.out.scripted(): // an empty service is a usual case of a fixture
		r.notice(rec.Key.Name, "clients get no instance of a service: instances is missing or empty")
	}
}

// noticeEmits reviews a poll or a commit. whole says that it has all names. The next poll reads
// the records of its notices again, so that these stay at the end of the log.
func (g *generation) noticeEmits(c *call, whole bool, last *answer) {
	r, records := g.newReview(last), 0
	for n := range c.emits {
		e := &c.emits[n]
		if e.op == emitUpsert || e.op == emitInvalidate {
			records++
		}
		switch {
		case e.err != nil:
			r.usable = true // this notice says more
			r.notice(e.name, "left out: "+cmp.Or(errors.Unwrap(e.err), e.err).Error())
		case e.rec != nil:
			e.plain = !r.record(e.rec) && e.plain
		case e.op == emitInvalidate && g.onlyPolls():
			r.usable = true
			r.notice(e.name, "left out: "+errNeedsLookup.Error())
		case e.op == emitUpsert || e.op == emitInvalidate: // an earlier poll has read it, or a lookup will
			r.usable = true
		}
	}
	switch {
	case records == 0 && c.nameless.Len() > 0: // see [omissions]
		g.showAnswer(last)
		return
	case !whole || r.usable:
		return
	case records == 0:
		r.notice("", "clients get no service: the adapter has returned no records")
	case r.defect != "":
		r.notice(r.of, "clients get no instance of any service: the instances "+r.defect)
	default:
		r.notice("", "clients get no instance of any service: instances is missing or empty in each record")
	}
	for n := range c.emits {
		c.emits[n].plain = false
	}
}

// NoteUncovered takes the cache's word that it leaves out a name which the adapter has reported.
func (a *Adapter) NoteUncovered(name string) {
	a.current.Load().Notice(name, "left out: the registry's keys services and ask do not cover the name")
}
