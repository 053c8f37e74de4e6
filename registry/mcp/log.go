package mcp

import (
	"errors"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A told remembers what the log says already, because it reports changes only.
type told struct {
	mu     sync.Mutex // protects the fields below
	failed [2]bool    // by task
	disk   bool
	broken string
}

// log reports when the registry begins to fail, and when it is back.
func (s *Source) log(task int, err error) {
	s.told.mu.Lock()
	was := s.told.failed[task]
	s.told.failed[task] = err != nil
	s.told.mu.Unlock()
	switch {
	case err != nil && !was:
		s.o.Logger.Warn("MCP registry fails; its replica goes stale", "registry", s.o.Name, "error", cause(err))
	case err == nil && was:
		s.o.Logger.Info("MCP registry answers again", "registry", s.o.Name)
	}
}

// cause returns err without the name of the registry, which the log has
// already.
func cause(err error) error {
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok && up.Status == 0 {
		return up.Err
	}
	return err
}

func (s *Source) logDisk(err error) {
	if err == nil {
		return
	}
	s.told.mu.Lock()
	was := s.told.disk
	s.told.disk = true
	s.told.mu.Unlock()
	if !was {
		s.o.Logger.Warn("replica of the MCP registry not written to disk; a restart begins with the last one that was", "registry", s.o.Name, "error", err)
	}
}

// logBroken reports entries that cannot be read. Each question for changes may
// bring the same ones again.
func (s *Source) logBroken(broken []error) {
	if len(broken) == 0 {
		return
	}
	text := broken[0].Error()
	s.told.mu.Lock()
	was := s.told.broken
	s.told.broken = text
	s.told.mu.Unlock()
	if text != was {
		s.o.Logger.Warn("entries of the MCP registry cannot be read and are left out", "registry", s.o.Name, "entries", len(broken), "first", text)
	}
}

func (s *Source) logScan(lacked int) {
	s.state.mu.Lock()
	began := s.state.scanned.Asked
	s.state.mu.Unlock()
	s.o.Logger.Info("MCP registry read", "registry", s.o.Name, "servers", len(s.servers.names()), "took", time.Since(began).Round(time.Millisecond))
	if lacked > 0 {
		s.o.Logger.Warn("the MCP registry no longer lists some servers; they stay until another scan confirms that", "registry", s.o.Name, "servers", lacked)
	}
}
