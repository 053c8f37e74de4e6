package server

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

// A guard is a handler that admits a request instead of answering it. The request then goes on to the next handler,
// or as a plain one. Its verdict is a result without a response, and handler_kept.go keeps it by the same rule.

// A verdict says how an admitted request goes on. Nobody changes it.
type verdict struct {
	edits
	until   time.Time // zero: it holds only for the request that has got it
	allURLs bool      // the guard has not seen the path or the query
	vary    string    // the lines that name what the guard has read
	kept    bool      // it answers further requests too, so the guard has used up nothing
}

func (v *verdict) size() int { return stepSize + v.edits.size() + len(v.vary) }

// endedAt compares with the clock of the calendar, as the guard has done.
func (v *verdict) endedAt(now time.Time) bool { return !v.until.IsZero() && !now.Before(v.until) }

// An admission is a verdict that a request has got.
type admission struct {
	*verdict
	guard   running
	handled string // for Cache-Status
	asked   *asker // the request as the guard has got it; nil unless it is a handshake whose verdict has an end
}

// takeVerdict admits the request as a guard has said, and keeps the verdict if it may.
func (ch *chain) takeVerdict(k *call, made *web.Result) error {
	changes := k.editsOf(made.Header)
	trace := k.end()
	sawBody, err := k.takeUploadBack()
	if err = errors.Join(err, checkHeader(made.Header)); err != nil {
		k.server.log.Warn("a handler has returned an invalid verdict", "mirror", ch.setup.Name, "handler", ch.handler.Name, "err", err)
		return ch.failed(k, err)
	}
	v := &verdict{edits: changes, until: made.Verdict.Until.Round(0), allURLs: made.Verdict.AllURLs}
	if v.endedAt(time.Now()) { // a guard may have left the check of a token's end to the node
		return refuse(http.StatusForbidden, "the handler %q has admitted this request only until %s", ch.handler.Name, v.until.UTC().Format(time.RFC3339))
	}
	read := http.Header{}
	k.limitSharing(read, trace)
	for _, line := range read["Vary"] {
		v.vary = string(appendLine([]byte(v.vary), "Vary", line))
	}
	inputs := inputsOf(trace)
	if lacksInput(trace, made.Done != nil) {
		ch.inputs = inputs
		return refuse(http.StatusServiceUnavailable, "the guard %q has admitted this request although one of its reads got no answer; `edgecache plugin logs %s` says which", ch.handler.Name, ch.handler.Name)
	}
	if !k.mayAdmitBy(inputs) {
		return ch.refuseDoubtful(inputs)
	}
	r := &result{verdict: v, terms: k.termsOf(made, inputs)}
	why := whyNotKept(k, made, &r.terms, trace, sawBody)
	ch.tellNotKept(k, why)
	if why == "" {
		v.kept = true
		ch.keep(k.asker, trace, r)
	}
	ch.admitBy(v, inputs, handledBecause(why))
	return nil
}

var errBodySpent = errors.New("it has passed the request's body on, or read only a part, so the request cannot go on; let it read the whole body or none")

// takeUploadBack takes the request's body from the handler, and reports whether the handler has looked at the body.
func (k *call) takeUploadBack() (seen bool, err error) {
	if k.body == nil {
		return false, nil
	}
	seen = k.body.Touched()
	switch sent, stream, err := k.body.Take(); {
	case err != nil, stream != nil && !k.uploadHandle.end():
		return seen, errBodySpent
	case stream == nil:
		k.uploadHandle.putBack(sent)
	}
	return seen, nil
}

// admitBy ends the turn of the present handler without an answer.
func (ch *chain) admitBy(v *verdict, inputs []*input, handled string) {
	admitted := admission{verdict: v, guard: running{ch.setup.Name, ch.handler.Name}, handled: handled}
	if a := &ch.room.asker; a.handshake && !v.until.IsZero() {
		admitted.asked = a.detached()
	}
	ch.admissions = append(ch.admissions, admitted)
	ch.guardFetches, ch.handler = appendFetches(ch.guardFetches, inputs), nil
}

// goOn changes an admitted request as its last verdict says, and chooses the next handler.
func (ch *chain) goOn() error {
	r, v := &ch.request, ch.admissions[len(ch.admissions)-1].verdict
	handshake := r.opensWebSocket()
	r.fields = slices.DeleteFunc(r.fields, func(f mirror.Field) bool {
		// What Connection names is gone already. If it stayed, a client could remove a header that the guard sets.
		return f.Name == "Connection" || !isOfTransfer(f.Name) && v.replaces(f.Name)
	})
	if handshake {
		r.askForWebSocket()
	}
	for _, f := range v.set {
		r.fields, r.size = append(r.fields, f.Field), r.size+len(f.Name)+len(f.Value)
	}
	if ch.setup.own {
		r.drop("Authorization")
	}
	return ch.choose(ch.judged(r.target))
}

// describeAdmissions tells in the head of an answer what has become of each guard.
func (ch *chain) describeAdmissions(h *responseHead) {
	for _, a := range slices.Backward(ch.admissions) {
		if _, end := lastLine(h.out, "Cache-Status"); end > 0 {
			h.out = slices.Insert(slices.Insert(h.out, end, asBytes(a.handled)...), end, ',', ' ')
		}
		h.out = append(h.out, a.vary...)
	}
}
