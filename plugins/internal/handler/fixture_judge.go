package handler

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
)

// An outcome is what a handler has done in a case.
type outcome struct {
	fetches   []string // sorted
	status    int
	header    http.Header
	body      []byte
	cacheable bool
	verdict   *web.Verdict // nil unless the request goes on, with header
	err       error        // the handler has failed, so there is no response
}

// shown returns the outcome with the keys of a case. A body in JSON is a value, so that a
// change of it shows field by field.
func (o *outcome) shown() map[string]any {
	if o.err != nil {
		return map[string]any{"error": o.err.Error()}
	}
	all, headers := map[string]any{"cacheable": o.cacheable}, map[string]string{}
	if len(o.fetches) > 0 {
		all["fetches"] = o.fetches
	}
	for name, lines := range o.header {
		headers[strings.ToLower(name)] = strings.Join(lines, ", ")
	}
	if o.verdict != nil { // its time may differ in each run
		all["admits"] = map[string]any{"all_urls": o.verdict.AllURLs, "headers": headers}
		return all
	}
	all["status"], all["answer"] = o.status, strings.ToValidUTF8(string(o.body), "\uFFFD")
	if value := any(nil); json.Unmarshal(o.body, &value) == nil && value != nil {
		all["answer"] = value
	}
	if len(headers) > 0 {
		all["answer_headers"] = headers
	}
	return all
}

// judge returns an error for each way in which an outcome was not expected.
func (c *Case) judge(got *outcome) error {
	var errs []error
	if c.Fetches != nil && !slices.Equal(got.fetches, slices.Sorted(slices.Values(*c.Fetches))) {
		errs = append(errs, fmt.Errorf("it fetches %q, want %q", got.fetches, *c.Fetches))
	}
	switch {
	case c.Error != "":
		if wrong := guest.WantError(got.err, c.Error); wrong != nil {
			errs = append(errs, fmt.Errorf("it ended with %w", wrong))
		}
	case got.err != nil || c.Succeeds:
		errs = append(errs, got.err)
	case c.Admits != nil:
		errs = append(errs, c.Admits.judge(got), c.judgeKeeping(got))
	case got.verdict != nil:
		errs = append(errs, errors.New("it admits the request, want an answer; if that is right, give the case `admits: {}`"))
	default:
		errs = append(errs, c.judgeResponse(got), c.judgeKeeping(got))
	}
	return errors.Join(errs...)
}

func (a *Admission) judge(got *outcome) error {
	v := got.verdict
	if v == nil {
		return fmt.Errorf("its status is %d, want that it admits the request", got.status)
	}
	errs := []error{judgeHeaders(got.header, a.Headers)}
	if a.Until != "" && v.Until.UnixMilli() != a.until {
		errs = append(errs, fmt.Errorf("it admits until %s, want %s", v.Until.UTC().Format(time.RFC3339Nano), a.Until))
	}
	if a.AllURLs != nil && v.AllURLs != *a.AllURLs {
		errs = append(errs, fmt.Errorf("all_urls is %t, want %t; that needs a guard that does not look at the URL", v.AllURLs, *a.AllURLs))
	}
	return errors.Join(errs...)
}

func (c *Case) judgeKeeping(got *outcome) error {
	switch {
	case c.Cacheable == nil || got.cacheable == *c.Cacheable:
		return nil
	case got.verdict != nil:
		return fmt.Errorf("cacheable is %t, want %t; that needs a verdict with a time, and no look at the body or chance", got.cacheable, *c.Cacheable)
	}
	return fmt.Errorf("cacheable is %t, want %t; that needs a read, a handler that says so, and no look at the clock or chance", got.cacheable, *c.Cacheable)
}

func (c *Case) judgeResponse(got *outcome) error {
	var errs []error
	if want := cmp.Or(c.Status, http.StatusOK); got.status != want {
		errs = append(errs, fmt.Errorf("its status is %d, want %d", got.status, want))
	}
	errs = append(errs, judgeHeaders(got.header, c.AnswerHeaders))
	if c.Answer != nil {
		errs = append(errs, judgeBody(got.body, *c.Answer))
	}
	if !bytes.Contains(got.body, []byte(c.Contains)) {
		errs = append(errs, fmt.Errorf("its body is %.200q, want one that contains %q", got.body, c.Contains))
	}
	return errors.Join(errs...)
}

func judgeHeaders(got http.Header, want map[string]string) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if value := strings.Join(got.Values(name), ", "); value != want[name] {
			errs = append(errs, fmt.Errorf("its header %s is %q, want %q", name, value, want[name]))
		}
	}
	return errors.Join(errs...)
}

func judgeBody(got []byte, want string) error {
	value := jsonValue(got)
	if string(got) == want || value != nil && reflect.DeepEqual(value, jsonValue([]byte(want))) {
		return nil
	}
	return fmt.Errorf("its body is %.200q, want %.200q", got, want)
}

// jsonValue returns nil if a text is no JSON. Numbers stay texts, so that large ones do not become equal.
func jsonValue(text []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(text))
	if d.UseNumber(); !json.Valid(text) || d.Decode(&value) != nil {
		return nil
	}
	return value
}
