package copies

import (
	"bytes"
	"testing"

	"github.com/edgecache/edgecache/internal/model/ask"
)

func TestAValueSharesNoFrameWithTheNamesThatOthersAskFor(t *testing.T) {
	m, secret := message{head: []byte{kindAnswers, 0}}, value("password", []byte("secret"))
	m.add(&item{id: 1, answer: ask.Answer{Key: web}})
	m.add(&item{id: 2, answer: ask.Answer{Key: secret.Key, Record: secret}})
	if len(m.alone) != 1 || bytes.Contains(m.alone[0], []byte(web.Name)) || bytes.Contains(m.batch, secret.Document) {
		t.Errorf("%q and %q", m.batch, m.alone)
	}
}
