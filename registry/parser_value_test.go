package registry_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestATimeWithAZoneIsReadInAnySpelling(t *testing.T) {
	at := time.Date(2026, 3, 4, 10, 0, 0, 0, time.UTC).UnixMilli()
	for text, want := range map[string]int64{
		"2026-03-04T10:00:00Z": at, "2026-03-04 10:00:00Z": at, "2026-03-04t10:00:00z": at, " 2026-03-04T10:00Z ": at,
		"2026-03-04T10:00:00+0000": at, "2026-03-04T11:30:00+0130": at, "2026-03-04 12:00:00.25+02": at + 250,
		"2026-03-04 05:00:00 -05:00": at, "2026-03-04 10:00:00 UTC": at, "2026-03-04 11:00:00 +0100 CET": at,
		"0001-01-01T00:00:00Z": 0, "1970-01-01T00:00:00Z": 0,
	} {
		rec, err := registry.ParseRecord(fmt.Appendf(nil, `{"name":"a","instances":[{"address":"h","registered":%q}]}`, text))
		if err != nil || rec.Instances[0].Registered != want {
			t.Errorf("%q: %+v, %v", text, rec, err)
		}
	}
}

func TestATimeThatCannotBeReadCostsOnlyItself(t *testing.T) {
	for _, value := range []string{`"today"`, `"2026-03-04"`, `"2026-03-04 10:00:00"`, `"2026-03-04 10:00:00 CST"`, `"03/04/2026"`, `1772618400`, `{"s":1}`} {
		for field, text := range map[string]string{
			"instances[0].registered": `{"instances":[{"registered":%s,"address":"h"}]}`,
			"versions[0].updated":     `{"instances":[{"address":"h"}],"versions":[{"updated":%s,"version":"1"}]}`,
		} {
			rec, err := registry.ReadRecord("a", fmt.Appendf(nil, text, value))
			if err == nil {
				err = rec.Check()
			}
			if err != nil || len(rec.Instances) != 1 || len(rec.DataErrors) != 1 || !strings.HasPrefix(rec.DataErrors[0].String(), field+": ") {
				t.Errorf("%s %s: %+v, %v", field, value, rec, err)
			}
		}
	}
}

func TestHealthAndStatusAreReadInAnyCase(t *testing.T) {
	rec, err := registry.ParseRecord([]byte(`{"name":"a","instances":[{"address":"h","health":"CRITICAL"},{"address":"i","health":"Passing "}],
		"versions":[{"version":"1","status":"Deprecated"}]}`))
	if err != nil || rec.Instances[0].Health != registry.HealthCritical || rec.Instances[1].Health != registry.HealthPassing || rec.Versions[0].Status != "deprecated" {
		t.Errorf("%+v, %v", rec, err)
	}
}
