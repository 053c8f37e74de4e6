package node

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheCauseOfAnAdaptersErrorReachesTheStatus(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		w.WriteHeader(status)
		io.WriteString(w, `{"said": "connection refused"}`+strings.Repeat(" ", 2000))
	}))
	t.Cleanup(server.Close)
	keys := map[fault.Cause]string{
		fault.BadRequest: "list: /400",
		fault.Credential: "list: /401",
		fault.NotFound:   "list: /404",
		fault.Throttled:  "list: /429",
		fault.Unknown:    "list: /418",
		fault.Unreadable: "list: /200, items: /data",
		fault.TooLarge:   "list: /200, max_bytes: 1KiB",
	}
	nameOf := func(cause fault.Cause) string { return "r" + strings.ReplaceAll(string(cause), "_", "-") }
	text := openPort + "registries:\n"
	for cause, more := range keys {
		text += fmt.Sprintf("  - {name: %s, type: httpjson, address: %q, timeout: 1m, %s}\n", nameOf(cause), server.URL, more)
	}
	n := openFleetNode(t, "alone", text)
	for cause := range keys {
		testkit.Eventually(t, "the cause is in the status", func() error {
			down := fault.Select(n.Status().Faults, nameOf(cause), fault.RegistryDown)
			if len(down) != 1 || down[0].Cause != cause || (down[0].Remedy == "") != (cause == fault.Unknown) {
				return fmt.Errorf("%+v, want %q", down, cause)
			}
			return nil
		})
	}
}

func TestEachFaultOfOneSubjectIsLoggedOnce(t *testing.T) {
	of := func(address string, cause fault.Cause, text string) fault.Fault {
		return fault.OfAddress("r", address, fault.Reason{Cause: cause, Text: text})
	}
	hangs, refuses, refusesToo := of("one", fault.Timeout, "5s"), of("two", fault.ConnectionRefused, "x"), of("three", fault.ConnectionRefused, "x")
	var before []fault.Fault
	for i, step := range []struct {
		faults []fault.Fault
		want   string // a part of the only line; "": there is none
	}{
		{[]fault.Fault{hangs}, "because one fails"},
		{[]fault.Fault{hangs, refuses}, "because two fails"},
		{[]fault.Fault{hangs, refusesToo, refuses}, "because three fails"},
		{[]fault.Fault{of("one", fault.Timeout, "10s"), refusesToo, refuses}, ""},
		{[]fault.Fault{refuses}, ""},
		{[]fault.Fault{of("two", fault.Timeout, "x")}, "cause=timeout"},
		{nil, "fault ended"},
	} {
		var log strings.Builder
		logChanges(slog.New(slog.NewTextHandler(&log, nil)), byID(before), byID(step.faults))
		if got := log.String(); strings.Count(got, "\n") != min(len(step.want), 1) || !strings.Contains(got, step.want) {
			t.Errorf("step %d: the log has %q, want %q", i, got, step.want)
		}
		before = step.faults
	}
}
