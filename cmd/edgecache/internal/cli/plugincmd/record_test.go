package plugincmd

import (
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func TestARecordedSecretMayGoToEachOriginOfAllow(t *testing.T) {
	r := recorder{allow: []string{"tcp://a:1", "dns:a", "https://b:1/ 10.0.0.0/8", "GET http://c/v1/*"}}
	if got := strings.Join(r.origins(), " "); got != "https://b:1 http://c" {
		t.Errorf("it may go to %s", got)
	}
}

func TestAnAdapterWithSocketsIsInspectedRecordedAndMeasured(t *testing.T) {
	const module = "../../../../../plugins/testdata/adapter/wired.wasm"
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	defer server.Wait()
	defer l.Close()
	server.Go(func() {
		if conn, err := l.Accept(); err == nil {
			_, _ = io.WriteString(conn, "U a\nC 1\n")
			conn.Close()
		}
	})
	url, fixture := "tcp://"+l.Addr().String(), filepath.Join(t.TempDir(), "f.yaml")
	for _, row := range []struct {
		want string
		args []string
	}{
		{`allow: ["tcp://HOST:PORT"]`, []string{"inspect"}},
		{"1 socket, 2 cases", []string{"record", "--settings", `{"url": "` + url + `"}`, "--allow", url, "--lookup", "web", "--watch", "1h", "-o", fixture}},
		{"1 fixture, 2 cases", []string{"test", "--fixtures", fixture}},
		{"lookup web", []string{"bench", "--fixtures", fixture, "--time", "1ms"}},
	} {
		if code, out, errs := plugin(t, append(row.args, module)...); code != 0 || !strings.Contains(out, row.want) || strings.Contains(errs, "editing") {
			t.Errorf("%s: %d %s\n%s\nwant %s", row.args[0], code, errs, out, row.want)
		}
	}
}
