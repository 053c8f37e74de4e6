package h2_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/h2"
)

func TestAStreamReadsAsARequestOfHTTP1(t *testing.T) {
	const host, chunked = " HTTP/1.1\r\nHost: shop.example\r\n", "Transfer-Encoding: chunked\r\n\r\n"
	for _, test := range []struct {
		request      string
		fields, data []string
		want         string
	}{
		{"GET /a?b", []string{"cookie: a=1", "cookie: b=2"}, nil, "GET /a?b" + host + "Cookie: a=1; b=2\r\n\r\n"},
		{"GET /", []string{"host: Shop.example"}, nil, "GET /" + host + "\r\n"},
		{"GET /", []string{"host: other.example"}, nil, "GET /" + host + "Host: other.example\r\n\r\n"},
		{"GET /", nil, []string{""}, "GET /" + host + "\r\n"},
		{"GET /", nil, []string{"ab"}, "GET /" + host + chunked + "1\r\na\r\n1\r\nb\r\n0\r\n\r\n"},
		{"PUT /", []string{"content-length: 3"}, []string{"a", "bc"}, "PUT /" + host + "Content-Length: 3\r\n\r\nabc"},
		{"PUT /", nil, []string{"0123456789", "", "a"}, "PUT /" + host + "Content-Length: 11\r\n\r\n0123456789a"},
		{"PUT /", []string{"expect: 100-continue"}, []string{"0123456789", "", "a"}, "PUT /" + host + chunked + "a\r\n0123456789\r\n1\r\na\r\n0\r\n\r\n"},
		{"OPTIONS *", nil, nil, "OPTIONS *" + host + "\r\n"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []byte
			var err error
			c := connect(t, func(s *h2.Stream) { got, err = io.ReadAll(s) })
			id := c.open(test.request, test.data == nil, test.fields...)
			for i, data := range test.data {
				_ = c.WriteData(id, i == len(test.data)-1, []byte(data))
				synctest.Wait()
			}
			if string(got) != test.want || err != nil {
				t.Errorf("%s %q %q reads as %q, %v; want %q", test.request, test.fields, test.data, got, err, test.want)
			}
		})
	}
}

func TestAnUploadThatBreaksOffIsNotWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var err error
		c := connect(t, func(s *h2.Stream) { _, err = io.ReadAll(requestOf(t, s).Body) })
		id := c.open("PUT /", false)
		_ = c.WriteData(id, false, []byte("half"))
		_ = c.WriteRSTStream(id, http2.ErrCodeCancel)
		if synctest.Wait(); err == nil {
			t.Error("the body has ended without an error")
		}
	})
}

func TestTheDeadlineForReadingCountsOnlyWhileThePortReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var errs []error
		c := connect(t, func(s *h2.Stream) {
			body := requestOf(t, s).Body
			for range 3 {
				_ = s.SetReadDeadline(time.Now().Add(2 * time.Second))
				_, err := body.Read(make([]byte, 1))
				errs = append(errs, err)
				time.Sleep(time.Minute) // the origin takes nothing
			}
		})
		id := c.open("PUT /", false, "content-length: 3")
		_ = c.WriteData(id, false, []byte("a"))
		time.Sleep(time.Minute + time.Second)
		_ = c.WriteData(id, false, []byte("b"))
		time.Sleep(5 * time.Minute)
		if synctest.Wait(); len(errs) != 3 || errs[0] != nil || errs[1] != nil || !errors.Is(errs[2], os.ErrDeadlineExceeded) {
			t.Errorf("the reads have returned %v; want two bytes, and then a timeout", errs)
		}
	})
}

func TestTheClientGetsTheFieldsThatThePortWrote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, says("HTTP/1.1 404 Not Found\r\ndate: then\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nEmpty: \r\nNo Token: a\r\nNul: \x00\r\n"+
			"Connection: close\r\nKeep-Alive: 5\r\nTransfer-Encoding: chunked\r\n\r\n<html>"))
		want := &reply{http.Header{":status": {"404"}, "date": {"then"}, "set-cookie": {"a=1", "b=2"}, "empty": {""}}, []byte("<html>"), true, false}
		if got := c.get(); !reflect.DeepEqual(got, want) || c.away {
			t.Errorf("got %+v, want %+v; GOAWAY has come: %v", got, want, c.away)
		}
	})
}

func TestAnAnswerThatIsNotWholeResetsItsStream(t *testing.T) {
	for name, answer := range map[string]func(*h2.Stream){
		"none":      func(*h2.Stream) {},
		"too short": says(strings.TrimSuffix(ok, "k")),
		"too long":  says(ok + "!"),
		"closed": func(s *h2.Stream) {
			says("HTTP/1.1 200 OK\r\n\r\nhalf")(s)
			s.Close()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			if r := connect(t, answer).get(); r.end || !r.reset {
				t.Errorf("%s: %+v", name, r)
			}
		})
	}
}

func TestEventsArriveAtOnceAndMayBeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan struct{})
		c := connect(t, func(s *h2.Stream) {
			says("HTTP/1.1 200 OK\r\n\r\none")(s)
			<-seen
			time.Sleep(10 * limits.Write)
			says("two")(s)
		})
		r := c.get()
		if string(r.body) != "one" {
			t.Errorf("at first: %+v", r)
		}
		close(seen)
		time.Sleep(11 * limits.Write)
		if synctest.Wait(); string(r.body) != "onetwo" || !r.end {
			t.Errorf("in the end: %+v", r)
		}
	})
}

func TestAStreamWhoseClientGivesNoWindowEnds(t *testing.T) {
	for _, answer := range []string{ok, "HTTP/1.1 200 OK\r\n\r\nevent", "HTTP/1.1 200 OK\r\n\r\n" + strings.Repeat("a", 1<<20)} {
		synctest.Test(t, func(t *testing.T) {
			c := connect(t, says(answer), http2.Setting{ID: http2.SettingInitialWindowSize})
			r := c.get()
			time.Sleep(limits.Write + time.Second)
			if synctest.Wait(); !r.reset || c.served.Load() {
				t.Errorf("%.40q: %+v; the connection has ended: %v", answer, r, c.served.Load())
			}
		})
	}
}

func TestASlowStreamGoesOnWhileItTakesFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frame, frames = 16 << 10, 20
		c := connect(t, func(s *h2.Stream) {
			_ = s.SetWriteDeadline(time.Now().Add(time.Minute))
			says("HTTP/1.1 200 OK\r\n\r\n" + strings.Repeat("a", frames*frame))(s)
		}, http2.Setting{ID: http2.SettingInitialWindowSize})
		r := c.get()
		for range frames {
			time.Sleep(50 * time.Second)
			_, _ = c.WriteWindowUpdate(0, frame), c.WriteWindowUpdate(c.last, frame)
		}
		if synctest.Wait(); len(r.body) != frames*frame || !r.end {
			t.Errorf("%d bytes have come; reset: %v", len(r.body), r.reset)
		}
	})
}

func TestAClientThatReadsNothingLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := 0
		c := connect(t, func(s *h2.Stream) {
			says("HTTP/1.1 200 OK\r\n\r\n")(s)
			for err := error(nil); err == nil && sent < 100<<20; sent += 1 << 10 {
				_, err = s.Write(make([]byte, 1<<10))
			}
		}, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		_ = c.WriteWindowUpdate(0, 1<<30)
		c.deaf.Store(true)
		c.open("GET /", true)
		time.Sleep(limits.Write + time.Second)
		if synctest.Wait(); !c.served.Load() || sent > 256<<10 {
			t.Errorf("Serve has returned: %v; the connection has taken %d bytes", c.served.Load(), sent)
		}
	})
}

func TestAWindowThatOpensByteByByteDoesNotKeepAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, says("HTTP/1.1 200 OK\r\n\r\n"+strings.Repeat("a", 1000)), http2.Setting{ID: http2.SettingInitialWindowSize})
		r := c.get()
		for range 5 {
			time.Sleep(7 * time.Second)
			_ = c.WriteWindowUpdate(c.last, 1)
		}
		if synctest.Wait(); !r.reset || len(r.body) != 4 {
			t.Errorf("%+v", r)
		}
	})
}
