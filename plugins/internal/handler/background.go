package handler

import (
	"fmt"

	"github.com/edgecache/edgecache/plugins/guest"
)

// goOn resumes a guest that has paused with its response, while the server sends that. The guest
// has what is left of the request's work and fetches. It never runs again, because a new run
// could answer differently.
func (h *Handler) goOn(r *request) {
	r.saveUpload()
	done := make(chan struct{})
	r.answered, r.result.Done = true, done
	h.users.Add(1) // the caller is a user, so the handler is still open
	go func() {
		defer close(done)
		defer h.leave()
		r.Cost = false // the offenders know of that
		err := r.check(r.Resume(r.ctx, r.instance, r))
		h.pool.Release(r.instance, true)
		r.finish(nil)
		if f, ok := err.(*guest.Failure); ok { //nolint:errorlint // nothing has wrapped it
			err = guest.Fail(f.Kind, fmt.Errorf("after its response: %w", f))
		}
		if err != nil {
			h.offenders.note(r, err)
			_ = h.failed(r, err) // it is logged, and no client waits for it
		}
	}()
}

// saveUpload brings the body of the client's request into memory, unless the guest has passed it on.
// After the response, the connection belongs to the next request.
func (r *request) saveUpload() {
	if r.client.passed {
		return
	}
	if r.load(&r.client); r.client.loading.Pending() && !r.Join(r.ctx, r.client.loading) {
		r.client.body.Close()
	}
}
