package server

import (
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// Go asks its proxy for /sumdb/NAME/supported, and goes to the checksum database NAME itself unless that
// succeeds. So a mirror that has NAME among its second hosts stands for that database, whatever its origin does.

// sumDB returns the second host whose checksum database a request reads, and the path in that database, or "".
func (s *setup) sumDB(r *request) (_ mirror.Site, path string) {
	named, ok := strings.CutPrefix(r.target, "/sumdb/")
	if !ok || !r.reads() || s.ContentOf(r.target) != mirror.ContentFile {
		return mirror.Site{}, ""
	}
	for _, site := range s.sites {
		onHost, isHost := mirror.CutBase(named, site.Host)
		if path, below := mirror.CutBase(onHost, site.Path); site.Root != "" && isHost && below {
			return site, path
		}
	}
	return mirror.Site{}, ""
}

// leadToSumDB makes a read of a checksum database one of its second host.
func (l *relinking) leadToSumDB() {
	if site, path := l.setup.sumDB(&l.request); path == "/latest" || strings.HasPrefix(path, "/lookup/") || strings.HasPrefix(path, "/tile/") {
		l.sumTarget = append(append(append(l.sumTarget[:0], site.Root...), site.Path...), path...)
		l.request.target = asString(l.sumTarget)
	}
}

func (s *setup) probesSumDB(r *request) bool {
	_, path := s.sumDB(r)
	return path == "/supported"
}

func (c *conn) confirmSumDB() {
	c.count(traffic.Local)
	c.begin(http.StatusOK)
	c.line("Date", time.Now().UTC().Format(http.TimeFormat))
	c.finish(nil)
}
