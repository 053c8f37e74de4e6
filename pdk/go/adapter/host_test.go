//go:build !wasip1

package edgecache

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestAMissingSecretIsNoMissingName(t *testing.T) {
	long := strings.Repeat("x", 1000)
	Secrets(map[string]string{"password": long})
	if got, err := Secret("password"); got != long || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	Adapter(nil, func(string, string) (Answer, error) {
		_, err := Secret("other")
		if !errors.Is(err, ErrNoSecret) {
			t.Errorf("%v, want ErrNoSecret", err)
		}
		RetryAfter(time.Minute)
		return Answer{}, err
	}, nil, nil)
	if err := Start(""); err != nil {
		t.Fatal(err)
	}
	if r := Lookup("web", ""); r.Code != ErrDenied || !strings.Contains(r.Error, "secrets.other") || r.RetryAfter != time.Minute {
		t.Errorf("%+v", r)
	}
}
