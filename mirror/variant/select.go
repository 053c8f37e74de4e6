package variant

import (
	"cmp"
	"slices"
	"time"
)

// A Request is what [Select] needs to know beyond the fit of each response.
type Request struct {
	Cookie bool // it has a cookie that counts, and the responses were made without one
}

// A Fit compares a request with the one for which a response was made (RFC 9110, section 12.5). A greater one is better.
type Fit uint8

// These are the fits.
const (
	FitNone          Fit = iota // it is of another host, tenant or credential, or the client does not accept its type
	FitOtherLanguage            // the origin would choose another by a header such as Accept-Language
	FitInOutage                 // the client accepts its type, but the origin might choose another
	FitByVary                   // the origin does not vary it by Accept, and the operator trusts that
	FitExactly                  // it was made for an equal request
)

// A Likeness says who has got from the origin just what the stranger has got.
type Likeness uint8

// These are the likenesses. A greater one includes the lesser.
const (
	LikeNobodys  Likeness = iota
	LikeVisitors          // a visitor without cookies
	LikeUsers             // the last visitor with a cookie
)

// Traits are the facts of a response that depend on no request.
type Traits struct {
	Kind           Kind
	Shareable      bool // the origin or the operator has said that any visitor without cookies may get it
	ForAllVisitors bool // the origin has called it public, whatever cookies a visitor has
	Anonymous      bool // the stranger has fetched it, and it is kept against its headers
	Likeness       Likeness
}

// A Stored is a response that is young enough for an outage, and that no purge has erased.
type Stored struct {
	Traits
	Fit        Fit
	Preference int // of the request's Accept for its media type; a greater one is better
	Age        time.Duration
	Fresh      bool
	Type       string // equal for responses with the same status and media type
	Own        bool   // it has the request's own key
	LikeOwn    bool   // it is the same version as that one
	Unsure     bool   // it is a 404, and a purge of tags since then may stand for a page that has appeared
}

// A Use says when a response may answer a request.
type Use uint8

// These are the uses.
const (
	Never    Use = iota
	InOutage     // only in place of the origin's failure
	AsHit
)

// UseOf is the part of [Select] that looks at one response alone. It does not allocate. The first case that applies wins.
func UseOf(r Request, s *Stored) Use {
	showsPage := s.Kind == Page || s.Kind == File
	isUsers := s.ForAllVisitors || s.Likeness == LikeUsers
	switch {
	case s.Fit == FitNone:
		return Never
	case r.Cookie && !showsPage && !isUsers: // a script would take an empty cart for that of its user
		return Never
	case s.Anonymous && !showsPage && s.Likeness == LikeNobodys: // it may have a token, or concern only the stranger
		return Never
	case s.Anonymous, r.Cookie && !isUsers, !s.Fresh, s.Fit < FitByVary:
		return InOutage
	}
	return AsHit
}

// A Choice is a response that may answer a request.
type Choice struct {
	At  int // its index among the stored ones
	Use Use
}

// Select returns the responses that may answer a request, the best first. A later one counts only
// in an outage, if those before it cannot be had.
//
// The newest is best, unless the request's own key has the same version. A response to an equal request shows
// what the origin chooses: content rules out other types and languages, and a refusal or a redirect all that is older.
// Without such content, the client's preference ranks before age.
func Select(r Request, all []Stored) (list []Choice) {
	for at := range all {
		if use := UseOf(r, &all[at]); use != Never {
			list = append(list, Choice{at, use})
		}
	}
	slices.SortStableFunc(list, func(a, b Choice) int { return cmp.Compare(all[a.At].Age, all[b.At].Age) })
	switch i := slices.IndexFunc(list, func(c Choice) bool { return all[c.At].Fit == FitExactly }); {
	case i < 0:
		sortByPreference(list, all)
	case all[list[i].At].Kind == Refusal || all[list[i].At].Kind == Redirect:
		list = list[:i+1]
		sortByPreference(list[:i], all)
	default:
		exact := &all[list[i].At]
		list = slices.DeleteFunc(list, func(c Choice) bool { return exact.rulesOut(&all[c.At]) })
	}
	list = slices.DeleteFunc(list, func(c Choice) bool { return all[c.At].Unsure })
	if own := slices.IndexFunc(list, func(c Choice) bool { return all[c.At].Own }); own > 0 && all[list[0].At].LikeOwn {
		return list[own:]
	}
	return list
}

// sortByPreference keeps the order of equals. The type of a redirect or an error says nothing, so these rank with the best content.
func sortByPreference(list []Choice, all []Stored) {
	best := 0
	for _, c := range list {
		if s := &all[c.At]; s.Kind.IsContent() {
			best = max(best, s.Preference)
		}
	}
	rank := func(c Choice) int {
		if s := &all[c.At]; s.Kind.IsContent() {
			return s.Preference
		}
		return best
	}
	slices.SortStableFunc(list, func(a, b Choice) int { return cmp.Compare(rank(b), rank(a)) })
}

func (s *Stored) rulesOut(other *Stored) bool {
	return other.Fit == FitOtherLanguage || other.Fit < FitExactly && other.Type != s.Type
}
