package http

import (
	"fmt"
	"sync"

	"golang.org/x/time/rate"
)

const (
	// refusalsAtOnce is how many refused attempts of a caller have a line each before
	// the limit of one a second begins.
	refusalsAtOnce = 100
	// mostRefused is how many tokens have a limit of their own. An issuer can make any
	// number of them, and further ones share the limit of callers without a token.
	mostRefused = 64
)

// refusals bound the lines about refused attempts. Otherwise a caller who may change
// nothing could fill the files, until those with other lines are deleted.
type refusals struct {
	mu    sync.Mutex          // protects byWho and its values
	byWho map[string]*refused // by the name of the token; "": without one
}

type refused struct {
	limit  *rate.Limiter
	unsaid uint64 // attempts without a line of their own since the last line
}

// allow reports whether a refused attempt gets a line, and what that says of earlier
// attempts.
func (rs *refusals) allow(who string) (detail string, ok bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byWho[who] == nil && len(rs.byWho) >= mostRefused {
		rs.dropQuietLocked()
		if len(rs.byWho) >= mostRefused {
			who = ""
		}
	}
	r := rs.byWho[who]
	if r == nil {
		r = &refused{limit: rate.NewLimiter(1, refusalsAtOnce)}
		rs.byWho[who] = r
	}
	if !r.limit.Allow() {
		r.unsaid++
		return "", false
	}
	if r.unsaid > 0 {
		whose := "with this token"
		if who == "" {
			whose = "without a token"
		}
		detail, r.unsaid = fmt.Sprintf("%d more refused attempts %s since the last such line", r.unsaid, whose), 0
	}
	return detail, true
}

// dropQuietLocked forgets the callers whose limit is as good as a new one.
func (rs *refusals) dropQuietLocked() {
	for who, r := range rs.byWho {
		if r.unsaid == 0 && r.limit.Tokens() >= refusalsAtOnce {
			delete(rs.byWho, who)
		}
	}
}
