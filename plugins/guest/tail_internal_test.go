package guest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

func teller() *Program {
	return &Program{Module: &Module{}, Stats: &Stats{}, secrets: &outbound.Redactor{}}
}

func TestAReaderGetsEachLineOnceOrLearnsThatItIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, told, after := teller(), 0, uint64(0)
		for _, n := range []int{0, 3, 0, tailLines, tailLines + 7, 1} {
			for range n {
				told++
				p.Tell(registry.PluginLine{Text: fmt.Sprint(told)})
			}
			log := p.Stats.Log(after)
			if after = log.Last; len(log.Lines) != min(n, tailLines) || int(log.Lost) != n-len(log.Lines) {
				t.Fatalf("of %d lines, %d came and %d are lost", n, len(log.Lines), log.Lost)
			}
			for at, line := range log.Lines {
				if want := fmt.Sprint(told - len(log.Lines) + at + 1); line.Text != want {
					t.Fatalf("line %s, want %s", line.Text, want)
				}
			}
		}
		time.Sleep(time.Second)
		restarted := teller()
		restarted.Tell(registry.PluginLine{Text: "first"})
		if log := restarted.Stats.Log(after); len(log.Lines) != 1 || log.Lost != 0 {
			t.Errorf("after a restart: %+v", log)
		}
	})
}

func TestALineIsShortTextWithoutSecrets(t *testing.T) {
	p := teller()
	p.secrets.Remember("test", "MADE-UP-SECRET")
	text := "\x1b[2J\n" + strings.Repeat(".", maxLogLine-16) + "MADE-UP-SECRET" + strings.Repeat("ü", 1<<16)
	p.Tell(registry.PluginLine{Service: text, Text: text, Outcome: text})
	line := p.Stats.Log(0).Lines[0]
	for _, got := range []string{line.Service, line.Text, line.Outcome} {
		if !strings.HasPrefix(got, `\x1b[2J .`) || strings.Contains(got, "MADE") || len(got) > maxLogLine {
			t.Errorf("%d bytes: %q", len(got), got)
		}
	}
}
