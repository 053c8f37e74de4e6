package redis_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/edgecache/edgecache/registry/redis"
)

// A recorded is a connection whose server has said everything already.
type recorded struct {
	net.Conn
	said io.Reader
}

func (r recorded) Read(b []byte) (int, error) { return r.said.Read(b) }
func (recorded) Write(b []byte) (int, error)  { return len(b), nil }

func TestTextsAboveTheLimitNeverReachTheClient(t *testing.T) {
	const (
		fits   = "*2\r\n$2\r\nab\r\n$2\r\ncd\r\n"
		news   = ">1\r\n$5\r\nabcde\r\n"
		single = "$5\r\nabcde\r\n"
		said   = fits + "*2\r\n:1\r\n%2\r\n$1\r\na\r\n$4\r\nbcde\r\n$1\r\nf\r\n$1\r\ng\r\n" + news + single + fits
		want   = fits + "*2\r\n:1\r\n%2\r\n$1\r\na\r\n$0\r\n\r\n$0\r\n\r\n$-1\r\n" + news + single + fits
	)
	for _, server := range []io.Reader{strings.NewReader(said), iotest.OneByteReader(strings.NewReader(said)), iotest.DataErrReader(strings.NewReader(said))} {
		guard := redis.NewTrimmingGuard(recorded{said: server}, 4)
		if _, err := io.WriteString(guard, strings.Repeat("*1\r\n$4\r\nPING\r\n", 4)); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(guard); string(got) != want || err != nil {
			t.Errorf("found %q, %v\n want %q", got, err, want)
		}
	}
}

func TestAValueThatRedisUnderratesIsRefusedAndCostsNoOtherKey(t *testing.T) {
	eachVersion(t, func(t *testing.T, start func(...string) *server) {
		s := start("--rename-command", "MEMORY", "")
		big := strings.Repeat("x", 9<<20)
		s.do("HSET hash a 1 b", big, "c", "3")
		s.do("SADD set a", big)
		s.do("RPUSH list", big, "a")
		s.do("SET short Ann")
		src := s.open(func(o *redis.Options) { o.MaxBytes = 128 << 10 })
		for _, key := range []string{"hash", "set", "list"} {
			if _, err := lookup(t, src, key, nil); err == nil || !strings.Contains(err.Error(), key+" has more bytes than max_bytes") {
				t.Errorf("%s: %v", key, err)
			}
			if rec, err := lookup(t, src, "short", nil); err != nil || string(rec.Document) != "Ann" {
				t.Errorf("after the %s: %v", key, err)
			}
		}
	})
}
