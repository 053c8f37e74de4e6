package tokens

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestRecordsOfMembersThatWereApartMergeInAnyOrder(t *testing.T) {
	rotated := func(to id) record {
		return record{"0": {Family: "0"}, to: {Family: "0", Turn: 1, SHA256: hashOf(string(to)), Secret: string(to)}}
	}
	finished := rotated("a").with(record{"0": {Family: "0", Fate: replaced}})
	for name, c := range map[string]struct {
		one, other record
		valid      []id
		secrets    string
	}{
		"two rotations":               {rotated("a"), rotated("b"), []id{"0", "a", "b"}, "b"},
		"a rotation and its end":      {rotated("a"), finished, []id{"a"}, ""},
		"a rotation and a revocation": {rotated("a"), record{"0": {Family: "0", Fate: revoked}}, nil, ""},
	} {
		all, secrets := c.one.with(c.other), ""
		for _, e := range all {
			secrets += e.Secret
		}
		if got := all.family("0"); !maps.Equal(all, c.other.with(c.one)) || !slices.Equal(got, c.valid) || secrets != c.secrets {
			t.Errorf("%s: %v are valid in %v", name, got, all)
		}
	}
}

func TestADamagedEntryIsRefused(t *testing.T) {
	of, secret := id(strings.Repeat("a", idLength)), strings.Repeat("s", minSecret)
	for _, e := range []entry{{}, {Family: of, SHA256: "zz"}, {Family: of, SHA256: hashOf("other"), Secret: secret}, {Family: of, Fate: revoked + 1}} {
		if (record{of: e}).check() == nil {
			t.Errorf("%+v passes", e)
		}
	}
}
