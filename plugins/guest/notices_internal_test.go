package guest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestANoticeIsKeptOnceAndOutlastsOtherLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Program{Module: &Module{}, Stats: &Stats{}}
		p.Notice("web", `instances[0].health: "UP": unknown`)
		for range tailLines {
			p.Tell(registry.PluginLine{Kind: "http"})
		}
		followed := p.Stats.Log(0).Last
		time.Sleep(noticeRenews)
		if p.Notice("db", `instances[17].health: "a \" b": unknown`) {
			t.Error("the same mistake is new in another service")
		}
		lines := p.Stats.Log(0).Lines
		if len(lines) != tailLines+1 || lines[tailLines].Service != "db" {
			t.Errorf("%d lines, and the last is %+v", len(lines), lines[len(lines)-1])
		}
		p.Notice("db", "another")
		if lines := p.Stats.Log(followed).Lines; len(lines) != 1 || lines[0].Text != "another" {
			t.Errorf("a follower gets %+v", lines)
		}
	})
}

func TestNoticesThatAlwaysDifferAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Program{Module: &Module{}, Stats: &Stats{}}
		for n := range 1000 {
			p.Notice("", fmt.Sprintf("%c", 0x100+n))
		}
		if kept, added := len(p.Stats.Notices()), p.Stats.history().tail.added; kept != mostNotices || added != mostNotices {
			t.Errorf("%d are kept, and followers get %d", kept, added)
		}
	})
}
