package gossip

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestANodeThatFlapsDoesNotFillItsLog(t *testing.T) {
	var l syncedLog
	if log, _ := l.note(time.Second, false); log {
		t.Error("a node that has just started is called unsynced")
	}
	lines := 0
	for i := range 40 { // it ends unsynced
		for _, after := range []time.Duration{0, briefLoss} {
			if log, _ := l.note(time.Duration(2+i)*time.Second+after, i%2 == 0); log {
				lines++
			}
		}
	}
	if want := 1 + 2*lossesLogged; lines != want {
		t.Errorf("%d lines, want %d", lines, want)
	}
	if log, unlogged := l.note(lossWindow, false); !log || unlogged != 20-lossesLogged-1 {
		t.Errorf("the loss that lasts: logged %t, with %d left out", log, unlogged)
	}
	if log, _ := l.note(10*lossWindow, false); log {
		t.Error("one loss is logged twice")
	}
	if log, _ := l.note(11*lossWindow, true); !log {
		t.Error("its end is not logged")
	}
}

func TestABriefLossIsNotLogged(t *testing.T) {
	var l syncedLog
	l.note(time.Second, true)
	lost, _ := l.note(2*time.Second, false)
	if back, _ := l.note(2*time.Second+briefLoss/2, true); lost || back {
		t.Errorf("the loss is logged: %t; its end: %t", lost, back)
	}
}

func TestANodeThatNeverGetsSyncedSaysSo(t *testing.T) {
	if log, _ := new(syncedLog).note(startWithin, false); !log {
		t.Error("not logged")
	}
}

func TestTheReasonForBeingUnsyncedIsNamed(t *testing.T) {
	self := protocol.MemberView{Member: protocol.Member{ID: 1, In: true}, Self: true}
	other := func(name string, heard bool) protocol.MemberView {
		return protocol.MemberView{Member: protocol.Member{In: true, Name: name}, Heard: heard}
	}
	for want, views := range map[string][]protocol.MemberView{
		"let it in": nil,
		"1 of 3 members, itself included, which is no majority; no answer from b, c": {self, other("b", false), other("c", false)},
		"does not have all invalidations":                                            {self, other("b", true), other("c", false)},
		"it is new, and no majority lets it in; no answer from b":                    {other("b", false)},
		"expelled": {{Member: protocol.Member{In: true, Out: true, Expelled: true}, Self: true}},
	} {
		if got, remedy := whyUnsynced(views); !strings.Contains(got, want) || remedy == "" {
			t.Errorf("%q and %q, want %q and a remedy", got, remedy, want)
		}
	}
}
