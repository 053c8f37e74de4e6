package outbound

import (
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
)

// Prompt returns the route for a read that is no long poll. Such reads count a server's silence
// together, so the later ones ask the next server before their own patience is over.
func (r Route) Prompt() Route {
	r.prompt = true
	return r
}

func (s *Servers) now() time.Duration { return time.Since(s.made) }

// meter notes the start of a request to a server, and returns the function that notes its end.
func (r Route) meter(server *Server) (ended func(error)) {
	var call silence.Call
	if r.prompt {
		call = server.silence.Begin(r.servers.now())
	}
	return func(err error) {
		switch now := r.servers.now(); {
		case r.prompt && err == nil:
			server.silence.Answered(now, call)
		case r.prompt:
			server.silence.Unanswered(now, call)
		case err == nil:
			server.silence.Heard(now)
		}
	}
}

// hedgeIn returns how long a read that began at the given time goes on waiting for a server before it
// looks again, or 0 if it is to ask the next one.
//
// That costs a further request, which a server that is only slow must not cause. So the server's pace
// must be known, and the reads that began the silence follow only when a later one has left the server.
func (r Route) hedgeIn(server *Server, began, patience time.Duration) time.Duration {
	now, usual := r.servers.now(), server.silence.Usual()
	left := max(began+patience-now, 0)
	if !r.prompt || usual == 0 {
		return left
	}
	pause := server.silence.Next(now, silence.Wait{Began: began, Timeout: max(silence.DefaultTimeout, 2*usual), Brief: silence.Brief(usual)})
	if pause == 0 {
		before := server.silence.Length(now) - (now - began) // negative if the server has answered another since
		if before >= silence.Noticeable || before > -silence.Noticeable && r.servers.isLeft(server) {
			return 0
		}
		pause = silence.Recheck
	}
	return min(pause, left)
}
