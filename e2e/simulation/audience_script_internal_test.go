package simulation

import (
	"fmt"
	"net/http"
	"testing"
)

// Seeds seldom draw this story for a member that has no copy. The model judges it like any other.
func TestARefusalAtOneMemberLeavesTheOfficeTheCopyOfAnother(t *testing.T) {
	withAudiences(t, deployment{profile: "npm"}, 1, func(s *audienceScript) {
		office, home := client{address: officeAddress}, client{address: homeAddress}
		s.begin("")
		for i := range 24 { // for each choice of replicas
			r := s.draw(theOffice)
			r.path, r.cacheControl, r.varies = fmt.Sprintf("/lib%d/-/lib-1.0.0.tgz", i), "", false
			r.editions[0].refusal = []int{http.StatusForbidden, http.StatusNotFound}[i%2]
			s.origin.resources[r.path] = r
			s.resources = append(s.resources, r)
			s.entrances = s.net.members[:1]
			s.view(r, office)
			s.entrances = s.net.members[1:2]
			s.view(r, home)
		}
		s.origin.locked(func() { s.origin.outage = refusing })
		for _, r := range s.resources {
			if !r.owed[office] {
				t.Errorf("the model does not owe the office %s", r.path)
			}
			s.read(r, true, []client{office})
			s.read(r, true, []client{home})
		}
	})
}

func TestClientsWithAndWithoutABalancerKeepTheirCopiesOnAllMembers(t *testing.T) {
	withAudiences(t, deployment{profile: "npm"}, 1, func(s *audienceScript) {
		office, home := client{address: officeAddress}, client{address: homeAddress}
		come := func(c client) client {
			s.balanced = c == office
			return c
		}
		s.begin("")
		for i := range 24 { // for each choice of replicas
			r := s.draw(everybody)
			r.path, r.cacheControl, r.varies = fmt.Sprintf("/lib%d/-/lib-1.0.0.tgz", i), "", false
			s.origin.resources[r.path] = r
			s.resources = append(s.resources, r)
			for k, c := range [][]client{{office, home}, {home, office}}[i%2] {
				s.entrances = s.net.members[k : k+1]
				s.view(r, come(c))
			}
		}
		s.origin.locked(func() { s.origin.outage = refusing })
		s.entrances = s.net.members
		for _, r := range s.resources {
			for _, c := range []client{office, home} {
				if !r.owed[c] {
					t.Errorf("the model does not owe %s to %s", r.path, c.address)
				}
				s.read(r, true, []client{come(c)})
			}
		}
	})
}
