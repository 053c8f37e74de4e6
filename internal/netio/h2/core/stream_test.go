package core_test

import "testing"

func TestABodyMustHaveItsContentLength(t *testing.T) {
	for name, send := range map[string]func(*peer){
		"none":                  func(p *peer) { p.open(true, "content-length: 2") },
		"short":                 func(p *peer) { _ = p.WriteData(p.open(false, "content-length: 2"), true, []byte("a")) },
		"short, with a trailer": func(p *peer) { p.headers(p.open(false, "content-length: 2"), true, "sum: 1") },
		"long":                  func(p *peer) { _ = p.WriteData(p.open(false, "content-length: 2"), false, []byte("abc")) },
		"two lengths":           func(p *peer) { p.open(false, "content-length: 2", "content-length: 3") },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPeer()
			send(p)
			p.hears(t, "RST_STREAM 1 PROTOCOL_ERROR")
		})
	}
}
