package gossip_test

import "testing"

func TestMembersTellZoneAndVersion(t *testing.T) {
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2")
	for _, s := range all[1].node.Members(t.Context()) {
		if s.Zone != "zone-of-"+s.Name || s.Version != "0.4" || s.State != "alive" {
			t.Errorf("%+v", s)
		}
	}
}
