package micro

import (
	"encoding/json"
	"testing"
)

func TestThePortOfAnOldClientJoinsTheAddress(t *testing.T) {
	var d document
	err := json.Unmarshal([]byte(`[{"name":"web","nodes":[{"id":"a","address":"::1","port":80},null]}]`), &d)
	if err != nil || len(d.entries) != 1 || d.entries[0].node.Address != "[::1]:80" {
		t.Errorf("%+v, %v; want one node at [::1]:80", d.snapshot, err)
	}
}

func FuzzDocument(f *testing.F) {
	f.Add(`[{"name":"web","endpoints":[null,{"request":{"values":[null]}}],"nodes":[{"id":"a"},{"id":"a"},null]},"text",null]`)
	f.Add(`[{"Service":{"ID":"a","Service":"web","Tags":["e=null","t=null","v-789c","e","t-zz"]},"Checks":[null]}]`)
	f.Fuzz(func(t *testing.T, text string) {
		var d document
		if d.UnmarshalJSON([]byte(text)) != nil {
			return
		}
		s := d.only("web")
		for _, c := range changes(nil, s.entries) {
			if got := c.result(c.action).Service; got.Name != "web" || len(got.Nodes) != 1 {
				t.Errorf("the result has %+v, want one node of web", got)
			}
		}
		if list := changes(s.bare().entries, s.entries); len(list) > 0 {
			t.Errorf("a snapshot differs from its bare form: %+v", list)
		}
	})
}
