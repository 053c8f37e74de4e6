package server

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/linkscan"
	"github.com/edgecache/edgecache/registry"
)

// An index is scanned for detours once for each record. A request scans only a short one itself. The others
// are scanned in the background, one at a time, and the forecast does not count on them until then.

const (
	maxScannedAtOnce = 64 << 10 // unpacked bytes, like the next
	maxScanned       = 1 << 30

	maxScanMemory  = 64 << 20  // that the waiting scans of a mirror hold
	scanMemoryEach = 256 << 10 // besides the document; it also bounds their goroutines and files
)

// scans are those that a mirror has in the background.
type scans struct {
	memory atomic.Int64
	turn   sync.Mutex // lets one run at a time
}

// An indexScan needs no buffer of the connection that has made it.
type indexScan struct {
	detourFinder
	of       linkSource
	stored   io.Reader
	packed   bool
	unpacked io.LimitedReader // of stored, once the scan runs
	relinked io.Reader        // of unpacked, with no host in the links that lead to the mirror
}

func (m *meter) newIndexScan(h *head, stored io.Reader, limit int64) *indexScan {
	s := &indexScan{detourFinder: m.detourFinder(false), stored: stored, packed: h.Gzip, unpacked: io.LimitedReader{R: stored, N: limit}}
	s.of, s.lacksRule = h.detours.of, h.detours.of != declaredLinks && !h.index
	if s.relinked = &s.unpacked; h.index {
		m.request.target = strings.Clone(m.request.target)
		hostless := relinking{transaction: m.transaction, base: ".", told: m.links.told}
		s.relinked = hostless.replacing(s.relinked, false, false)
	}
	return s
}

// run reports whether it has seen all that it needs of the index.
func (s *indexScan) run(ctx context.Context) (whole bool) {
	if s.packed {
		unpacked, err := gzip.NewReader(s.stored)
		if err != nil {
			return false
		}
		s.unpacked.R = unpacked
	}
	err := linkscan.Scan(ctx, s.relinked, s.lacksRule, func(link string, key linkscan.Key) bool {
		if s.counts(link, key) {
			s.add(link)
		}
		return len(s.found) < maxDetours
	})
	return err == nil && s.unpacked.N > 0
}

// counts reports whether clients follow a link for a file.
func (s *indexScan) counts(link string, key linkscan.Key) bool {
	if key == linkscan.AnyString || s.of == otherJSON {
		return s.isServed(link) && mirror.IsPackage(link)
	}
	return !key.Mixed || mirror.IsPackage(link)
}

// scanIndex sets the detours of a head, now or later. It returns false if another request must try again.
func (m *meter) scanIndex(h *head, rec *registry.Record) bool {
	if h.Body.ID == "" && len(rec.Document) < maxScannedAtOnce {
		if scan := m.newIndexScan(h, bytes.NewReader(rec.Document), maxScannedAtOnce); scan.run(m.server.base) {
			h.detours.set(scan.found, m.ownHosts())
			return true
		}
	}
	s, memory := m.server, int64(min(len(rec.Document)+scanMemoryEach, maxScanMemory/2))
	release := func() { s.counts.scans.memory.Add(-memory) }
	if s.counts.scans.memory.Add(memory) > maxScanMemory {
		release()
		return false
	}
	var stored io.Reader = bytes.NewReader(rec.Document)
	if h.Body.ID != "" {
		body, err := m.setup.bodies.Open(rec.Key, h.Body.ID)
		if err != nil {
			release()
			return false
		}
		body.ForMember() // it must not take a download from a client, nor ask the origin again
		stored = body
	}
	scan, own, result := m.newIndexScan(h, stored, maxScanned), m.ownHosts().clone(), h.detours
	s.running.Go(func() {
		defer release()
		whole := s.runInTurn(scan)
		if first := own.firstOther(scan.found); whole || first != nil {
			s.logDetour(first)
			result.set(scan.found, own)
		}
	})
	return true
}

// runInTurn is [indexScan.run], and closes the body. A slow download keeps no other scan waiting.
func (s *Server) runInTurn(scan *indexScan) bool {
	if body, ok := scan.stored.(*bodies.Reader); ok {
		defer body.Close()
		defer context.AfterFunc(s.serving, func() { body.Close() })()
		if !rewind(body) {
			if _, err := io.CopyN(io.Discard, body, maxScanned); err != io.EOF || !rewind(body) {
				return false
			}
		}
	}
	s.counts.scans.turn.Lock()
	defer s.counts.scans.turn.Unlock()
	return scan.run(s.serving)
}
