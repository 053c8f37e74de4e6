package upstream

import (
	"testing"

	"github.com/edgecache/edgecache/internal/mirror"
)

func TestDecide(t *testing.T) {
	for f, want := range map[facts]decision{
		{}:                             {reuse: reuseByHeaders},
		{private: true}:                {why: mirror.ReasonPrivate},
		{private: true, ruled: true}:   {why: mirror.ReasonPrivate},
		{private: true, oneUser: true}: {reuse: reuseByHeaders},
		{private: true, content: true}: {lastCopy: true, reuse: reuseNever},
		{session: true, content: true}: {lastCopy: true, reuse: reuseNever},
		{session: true, oneUser: true}: {reuse: reuseNever},
		{noStore: true, oneUser: true}: {why: mirror.ReasonPrivate},
		{noStore: true, ruled: true}:   {reuse: reuseByRule},
		{noStore: true, content: true}: {lastCopy: true, reuse: reuseNever},
		{unfit: true, ruled: true}:     {why: mirror.ReasonStatus},
		{passing: true, content: true}: {why: mirror.ReasonStatus},

		{private: true, content: true, ruled: true}:    {lastCopy: true, reuse: reuseByRule},
		{session: true, oneUser: true, ownLogin: true}: {reuse: reuseByHeaders},
	} {
		if got := decide(f); got != want {
			t.Errorf("%+v: %+v, want %+v", f, got, want)
		}
	}
}

// That is why the key can stay out of a mirror's identity.
func TestContentOnlyAddsLastCopies(t *testing.T) {
	for bits := range 1 << 8 {
		var f facts
		for i, fact := range []*bool{&f.private, &f.session, &f.noStore, &f.unfit, &f.passing, &f.ruled, &f.oneUser, &f.ownLogin} {
			*fact = bits>>i&1 == 1
		}
		without := decide(f)
		f.content = true
		with := decide(f)
		added := without.why != "" && with.why == ""
		if without.lastCopy || without.why == "" && with != without || added && (!with.lastCopy || with.reuse == reuseByHeaders) {
			t.Errorf("%+v: %+v, and without the rule %+v", f, with, without)
		}
	}
}
