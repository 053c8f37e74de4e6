package upstream

import (
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestDecide(t *testing.T) {
	const all, address, ticket = mirror.ForAll, mirror.ForAddress, mirror.ForOneRequest
	private := decision{why: mirror.ReasonPrivate}
	for f, want := range map[facts]decision{
		{}:                             {reuse: reuseByHeaders, audience: address},
		{lasts: true}:                  {reuse: reuseByHeaders, audience: all},
		{private: true}:                private,
		{private: true, ruled: true}:   private,
		{noStore: true, oneUser: true}: private,
		{unfit: true, ruled: true}:     {why: mirror.ReasonStatus},
		{passing: true, content: true}: {why: mirror.ReasonStatus},

		{private: true, lasts: true, oneUser: true}:    {reuse: reuseByHeaders, audience: address},
		{session: true, lasts: true, oneUser: true}:    {reuse: reuseNever, audience: address},
		{session: true, oneUser: true, ownLogin: true}: {reuse: reuseByHeaders, audience: address},
		{noStore: true, ruled: true, lasts: true}:      {reuse: reuseByRule, audience: all},

		{once: true}:                   {reuse: reuseByHeaders, audience: ticket},
		{once: true, noTicket: true}:   {reuse: reuseByHeaders, audience: address},
		{once: true, credential: true}: {reuse: reuseByHeaders, audience: address},
		{noStore: true, content: true}: {lastCopy: true, reuse: reuseNever, audience: ticket},

		{content: true, implied: true}:                                           {reuse: reuseByRule, audience: address},
		{content: true, noTicket: true, session: true}:                           {lastCopy: true, reuse: reuseNever, audience: address},
		{content: true, noTicket: true, noStore: true, lasts: true}:              {lastCopy: true, reuse: reuseNever, audience: address},
		{content: true, noTicket: true, private: true, ruled: true, lasts: true}: {lastCopy: true, reuse: reuseNever, audience: address},

		{website: true, noTicket: true}:               {reuse: reuseByHeaders, audience: mirror.ForRevalidation},
		{website: true, lasts: true}:                  {reuse: reuseByHeaders, audience: all},
		{website: true, private: true, content: true}: {lastCopy: true, reuse: reuseNever, audience: all},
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
		with.audience, without.audience = "", ""
		added := without.why != "" && with.why == ""
		if without.lastCopy || without.why == "" && with != without || added && (!with.lastCopy || with.reuse == reuseByHeaders) {
			t.Errorf("%+v: %+v, and without the rule %+v", f, with, without)
		}
	}
}
