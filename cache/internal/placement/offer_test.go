package placement

import (
	"reflect"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

var someOffers = []Offer{
	{Key: registry.Key{Registry: "r", Name: "a#"}, Source: "f", Index: 7, Content: "c", Head: "h", Vary: "v", Selection: "s", Length: 5, Age: 3, Invalidated: true},
	{ImpliesPurge: true, Fetched: true, Last: true},
}

func TestOffersKeepTheirForm(t *testing.T) {
	const released = "\x02\x01r\x02a#\x01f\x01c\x01h\x01v\x01s\x07\x05\x03\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0e"
	if got, err := ParseOffers([]byte(released)); !reflect.DeepEqual(got, someOffers) {
		t.Errorf("%+v, %v", got, err)
	}
	list := slices.Clone(someOffers)
	list[0].Idle, list[0].Parcel = 9, Parcel{Entry: []byte("entry"), HeldFor: 4}
	const form = released + "\x09\x04\x05entry\x00\x00\x00"
	if got := AppendOffers(nil, list); string(got) != form {
		t.Errorf("%q, want %q", got, form)
	}
	if got, err := ParseOffers([]byte(form + "a later field")); !reflect.DeepEqual(got, list) {
		t.Errorf("%+v, %v", got, err)
	}
	list[0].Parcel.Entry, list[0].Parcel.Document = []byte("en"), []byte("try")
	if got := AppendOffers(nil, list); string(got) != form {
		t.Errorf("with the document apart: %q, want %q", got, form)
	}
	if _, err := ParseOffers(AppendOffers(nil, make([]Offer, MostOffers+1))); err == nil {
		t.Error("too many offers are read")
	}
}

func FuzzOffers(f *testing.F) {
	f.Add(AppendOffers(nil, someOffers))
	f.Fuzz(func(t *testing.T, data []byte) {
		list, err := ParseOffers(data)
		if err != nil {
			return
		}
		if again, err := ParseOffers(AppendOffers(nil, list)); err != nil || !reflect.DeepEqual(again, list) {
			t.Errorf("%+v became %+v, %v", list, again, err)
		}
	})
}
