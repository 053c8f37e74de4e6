package mirror_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/mirror"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// options returns valid options with a change.
func options(change func(*mirror.Options)) *mirror.Options {
	o := mirror.Defaults()
	o.Name, o.Address, o.Listen = "m", "https://origin.example", "127.0.0.1:8081"
	if change != nil {
		change(&o)
	}
	o = o.WithDefaults()
	return &o
}

// headers returns those of a request, as a mirror's port has them.
func headers(nameAndValue ...string) (h mirror.Fields) {
	for i := 0; i < len(nameAndValue); i += 2 {
		h = append(h, mirror.Field{Name: nameAndValue[i], Value: nameAndValue[i+1]})
	}
	return h
}
