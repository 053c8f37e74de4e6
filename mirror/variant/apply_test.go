package variant_test

import (
	"testing"

	v "github.com/edgecache/edgecache/mirror/variant"
)

func TestWhatAnAnswerDoesToAPage(t *testing.T) {
	relations := [...]v.Relation{v.SameRequest, v.OtherHeaders, v.OtherFormat, v.OtherAudience, v.OtherTenant}
	for got, effects := range map[v.Answer][len(relations)]v.Effect{
		v.Content:     {v.Keep, v.MoveAside, v.Keep, v.Keep, v.Keep},
		v.Unread:      {v.Keep, v.Keep, v.Keep, v.Keep, v.Keep},
		v.Written:     {v.Purge, v.Purge, v.Purge, v.Purge, v.Purge},
		v.Unconfirmed: {v.Outdate, v.Outdate, v.Outdate, v.Outdate, v.Outdate},
		v.Suspect:     {v.Prevail, v.Prevail, v.Prevail, v.Prevail, v.Prevail},
		v.Private:     {v.Purge, v.Verify, v.Verify, v.Keep, v.Keep},
		v.Gone:        {v.Purge, v.Verify, v.Verify, v.Purge, v.Keep},
		v.Refused:     {v.Purge, v.Verify, v.Verify, v.Verify, v.Keep},
		v.Redirected:  {v.Purge, v.Verify, v.Verify, v.Verify, v.Keep},
		v.Moved:       {v.Purge, v.Verify, v.Verify, v.Verify, v.Keep},
		v.MovedFile:   {v.Prevail, v.Prevail, v.Prevail, v.Verify, v.Keep},
	} {
		for i, relation := range relations {
			if effect := v.Apply(got, v.Held{Kind: v.Page, Relation: relation}); effect != effects[i] {
				t.Errorf("answer %d, relation %d: got %d, want %d", got, relation, effect, effects[i])
			}
		}
	}
}

func TestWhatAnAnswerDoesToOtherResponses(t *testing.T) {
	for name, c := range map[string]struct {
		got  v.Answer
		held v.Held
		want v.Effect
	}{
		"a 401 ends its credential's other URLs":   {v.Revoked, v.Held{Relation: v.OtherURL}, v.Purge},
		"a 401 leaves other credentials":           {v.Revoked, v.Held{Relation: v.OtherTenant}, v.Keep},
		"any other refusal leaves other URLs":      {v.Refused, v.Held{Relation: v.OtherURL}, v.Keep},
		"a 404 purges no refusal":                  {v.Gone, v.Held{Kind: v.Refusal}, v.Keep},
		"a late list leaves the one that was read": {v.Unread, v.Held{OnlyInOutage: true}, v.Prevail},
		"a late list replaces a 404":               {v.Unread, v.Held{Kind: v.Refusal, OnlyInOutage: true}, v.Keep},
		"a publish leaves the list for an outage":  {v.Written, v.Held{StaysUsable: true}, v.Outdate},
		"a deletion does not":                      {v.Deleted, v.Held{StaysUsable: true}, v.Purge},
		"unless the origin may have ignored it":    {v.Deleting, v.Held{StaysUsable: true}, v.Verify},
		"which only a site does":                   {v.Deleting, v.Held{}, v.Purge},
		"what nobody gets needs no check":          {v.Refused, v.Held{Relation: v.OtherHeaders, Unserved: true}, v.Keep},
		"without a stranger, nobody checks":        {v.Refused, v.Held{Relation: v.OtherFormat, Uncheckable: true}, v.Purge},
		"a 404 purges a redirect":                  {v.Gone, v.Held{Kind: v.Redirect}, v.Purge},
		"a user's redirect leaves the public one":  {v.Redirected, v.Held{Kind: v.Redirect, Relation: v.OtherAudience}, v.Keep},
		"a further storage host leaves a file":     {v.Moved, v.Held{Kind: v.Data, FromStorage: true}, v.Prevail},
		"a further storage host ends a redirect":   {v.MovedFile, v.Held{Kind: v.Redirect}, v.Purge},
	} {
		if effect := v.Apply(c.got, c.held); effect != c.want {
			t.Errorf("%s: got %d, want %d", name, effect, c.want)
		}
	}
}
