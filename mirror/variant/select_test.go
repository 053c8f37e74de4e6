package variant_test

import (
	"slices"
	"testing"

	v "github.com/edgecache/edgecache/mirror/variant"
)

func TestWhoMayGetAResponse(t *testing.T) {
	for name, c := range map[string]struct {
		traits        v.Traits
		visitor, user v.Use
	}{
		"a shared page":                         {v.Traits{Kind: v.Page}, v.AsHit, v.InOutage},
		"a shared style":                        {v.Traits{Kind: v.File}, v.AsHit, v.InOutage},
		"shared data":                           {v.Traits{Kind: v.Data}, v.AsHit, v.Never},
		"a shared redirect":                     {v.Traits{Kind: v.Redirect}, v.AsHit, v.Never},
		"a shared 404":                          {v.Traits{Kind: v.Refusal}, v.AsHit, v.Never},
		"data for all visitors":                 {v.Traits{Kind: v.Data, ForAllVisitors: true}, v.AsHit, v.AsHit},
		"an image that a user has got too":      {v.Traits{Kind: v.File, Likeness: v.LikeUsers}, v.AsHit, v.AsHit},
		"the stranger's page":                   {v.Traits{Kind: v.Page, Anonymous: true}, v.InOutage, v.InOutage},
		"its data that a visitor has got too":   {v.Traits{Kind: v.Data, Anonymous: true, Likeness: v.LikeVisitors}, v.InOutage, v.Never},
		"its data that a user has got too":      {v.Traits{Kind: v.Data, Anonymous: true, Likeness: v.LikeUsers}, v.InOutage, v.InOutage},
		"its redirect that nobody else has got": {v.Traits{Kind: v.Redirect, Anonymous: true}, v.Never, v.Never},
		"its redirect that a user has got too":  {v.Traits{Kind: v.Redirect, Anonymous: true, Likeness: v.LikeUsers}, v.InOutage, v.InOutage},
	} {
		for r, want := range map[v.Request]v.Use{{}: c.visitor, {Cookie: true}: c.user} {
			for state, want := range map[v.Stored]v.Use{
				{Fit: v.FitExactly, Fresh: true}:  want,
				{Fit: v.FitByVary, Fresh: true}:   want,
				{Fit: v.FitExactly}:               min(want, v.InOutage),
				{Fit: v.FitInOutage, Fresh: true}: min(want, v.InOutage),
				{Fit: v.FitNone, Fresh: true}:     v.Never,
			} {
				if state.Traits = c.traits; v.UseOf(r, &state) != want {
					t.Errorf("%s, %+v, %+v: got %d, want %d", name, r, state, v.UseOf(r, &state), want)
				}
			}
		}
	}
}

func TestSelect(t *testing.T) {
	var (
		page    = v.Stored{Traits: v.Traits{Kind: v.Page}, Fit: v.FitInOutage, Type: "html"}
		exact   = v.Stored{Traits: v.Traits{Kind: v.Page}, Fit: v.FitExactly, Type: "html", Own: true}
		same    = v.Stored{Traits: v.Traits{Kind: v.Page}, Fit: v.FitInOutage, Type: "html", LikeOwn: true}
		json    = v.Stored{Fit: v.FitInOutage, Type: "json"}
		english = v.Stored{Traits: v.Traits{Kind: v.Page, Anonymous: true}, Fit: v.FitOtherLanguage, Type: "html"}
		gone    = v.Stored{Traits: v.Traits{Kind: v.Refusal}, Fit: v.FitExactly, Type: "404"}
		unsure  = v.Stored{Traits: v.Traits{Kind: v.Refusal}, Fit: v.FitExactly, Type: "404", Unsure: true}
		moved   = v.Stored{Traits: v.Traits{Kind: v.Redirect}, Fit: v.FitExactly, Type: "302"}
	)
	for name, c := range map[string]struct {
		cookie      bool
		oldestFirst []v.Stored
		want        []int
	}{
		"nothing":                                     {},
		"the newest comes first":                      {oldestFirst: []v.Stored{exact, page}, want: []int{1, 0}},
		"unless the own one is the same version":      {oldestFirst: []v.Stored{exact, same}, want: []int{0}},
		"any type is better than an error":            {oldestFirst: []v.Stored{page, json}, want: []int{1, 0}},
		"an equal request shows the type":             {oldestFirst: []v.Stored{exact, json}, want: []int{0}},
		"any language is better than an error":        {oldestFirst: []v.Stored{english}, want: []int{0}},
		"the own language beats a newer copy":         {oldestFirst: []v.Stored{exact, english}, want: []int{0}},
		"a refusal hides what is older":               {oldestFirst: []v.Stored{page, gone}, want: []int{1}},
		"so does a redirect":                          {oldestFirst: []v.Stored{page, moved}, want: []int{1}},
		"but not what has come since":                 {oldestFirst: []v.Stored{gone, english}, want: []int{1, 0}},
		"an unsure 404 is not served, and yet hides":  {oldestFirst: []v.Stored{page, unsure}},
		"a visitor's redirect is nothing to a cookie": {cookie: true, oldestFirst: []v.Stored{english, moved}, want: []int{0}},
	} {
		all := slices.Clone(c.oldestFirst)
		for i := 1; i < len(all); i++ {
			all[i].Age = all[i-1].Age - 1
		}
		var got []int
		for _, choice := range v.Select(v.Request{Cookie: c.cookie}, all) {
			got = append(got, choice.At)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
