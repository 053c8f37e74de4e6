package adapter_test

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/recording"
)

func TestARecordingRepeatsRandomBytes(t *testing.T) {
	m := wiredModule(t)
	s := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) { _, _ = io.WriteString(conn, "k"); _, _ = io.Copy(io.Discard, conn) })
	draw := "o " + s.url + "\nb\nz\n"
	// The failure ends the first instance.
	f, err := adapter.Record(t.Context(), m, wiredOptions(s.url, "http://127.0.0.1:1", "dns:*.test"), []adapter.Case{{Lookup: "web", Have: draw + "f 5\n"}, {Lookup: "web", Have: draw}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if a, b := f.Sockets[0].Dialogue[1], f.Sockets[1].Dialogue[1]; a.Request+a.RequestHex == b.Request+b.RequestHex {
		t.Errorf("two instances have drawn %+v", a)
	}
	text, err := recording.YAML(f)
	if err == nil {
		err = verdict(t, m, string(text))
	}
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
	if verdict(t, m, strings.Replace(string(text), f.Seed, `""`, 1)) == nil {
		t.Error("without a seed, the guest draws the same bytes")
	}
}
