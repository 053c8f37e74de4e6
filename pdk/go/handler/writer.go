package handler

import (
	"io"
	"net/http"
	"strconv"
)

// A writer collects a response, which the host takes whole.
type writer struct {
	header http.Header
	status int         // 0: the head is still open
	sent   http.Header // the header when the status was written
	made   []byte
	passed *body // in place of made
	err    error // fails the request, because handlers seldom look at the errors of writes
}

func (w *writer) Header() http.Header { return w.header }

func (w *writer) WriteHeader(status int) {
	if interim := status/100 == 1; w.status == 0 && !interim {
		w.status, w.sent = status, canonical(w.header)
	}
}

func (w *writer) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.passed != nil && len(p) > 0 {
		w.made, w.err = io.ReadAll(&body{handle: w.passed.handle})
		w.passed = nil
	}
	if w.err != nil {
		return 0, w.err
	}
	w.made = append(w.made, p...)
	return len(p), nil
}

// ReadFrom lets io.Copy pass a body on. It counts no bytes then.
func (w *writer) ReadFrom(r io.Reader) (int64, error) {
	w.WriteHeader(http.StatusOK)
	if w.pass(r) {
		return 0, nil
	}
	all, err := io.ReadAll(r)
	if err != nil {
		w.err = err
		return 0, err
	}
	n, err := w.Write(all)
	return int64(n), err
}

// pass makes r the response's body if the module need not read it, and reports whether it did.
func (w *writer) pass(r io.Reader) bool {
	b := unread(r)
	if empty := w.passed == nil && len(w.made) == 0; b == nil || !empty {
		return false
	}
	w.passed, b.passed = b, true
	return true
}

// Flush only ends the head.
func (w *writer) Flush() { w.WriteHeader(http.StatusOK) }

func (w *writer) respond(flags int32) error {
	if w.WriteHeader(http.StatusOK); w.err != nil {
		return w.err
	}
	if _, typed := w.sent["Content-Type"]; !typed && len(w.made) > 0 {
		w.sent.Set("Content-Type", http.DetectContentType(w.made))
	}
	return respond(head{first: strconv.Itoa(w.status), header: w.sent, passed: w.passed}, w.made, flags)
}

func respond(h head, made []byte, flags int32) error {
	text, err := h.text()
	if err != nil {
		return err
	}
	if code := hostRespond(text, made, flags); code < 0 {
		return refusal(code)
	}
	return nil
}
