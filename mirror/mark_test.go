package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestTheOriginGetsTheHeaderThatANameHasByItsMark(t *testing.T) {
	o, team := mirror.Defaults(), mirror.Field{Name: "X-Team", Value: "red &key=1"}
	o.Forward = []string{"*"}
	fields := mirror.Fields{{Name: team.Name, Value: "blue"}, mirror.MarkSet.On(team), mirror.MarkSet.On(mirror.Field{Name: "X-Original-Url", Value: "/admin"}),
		mirror.MarkSet.On(mirror.Field{Name: "X-Http-Method", Value: "DELETE"})}
	name := string(o.AppendDigest(o.AppendName(nil, "/a", fields), fields))
	ctx, _ := o.NewTicket(t.Context(), name, fields)
	relayed := mirror.RelayedToParent(ctx, name)
	bare, _ := mirror.WithoutHarmless(t.Context(), ctx, name)
	for _, ticket := range []*mirror.Ticket{o.TicketOf(mirror.WithRelayed(t.Context(), name, relayed), name), o.TicketOf(bare, name)} {
		if h := ticket.Header().Header(); h.Get(team.Name) != team.Value || h.Get("X-Original-Url") != "/admin" || h["X-Http-Method"] != nil {
			t.Error(h)
		}
	}
	if !mirror.NamesOtherPath(relayed) {
		t.Error("a parent would not notice the other path")
	}
	if mirror.TakesTrust(relayed) || fields.CacheDirective() != nil {
		t.Error("a mark counts as a directive")
	}
}

func TestAMarkedCredentialReachesAParentButNoPeer(t *testing.T) {
	moved, login := mirror.Field{Name: "X-Ticket", Value: "s3cret"}, mirror.Field{Name: "Authorization", Value: "s3cret"}
	for _, c := range []struct {
		credentials string
		fields      mirror.Fields
		proves      bool
	}{
		{mirror.CredentialsPass, mirror.Fields{login, mirror.MarkLogin.On(mirror.Field{Name: login.Name})}, true},
		{mirror.CredentialsPass, mirror.Fields{login}, false},
		{mirror.CredentialsPass, mirror.Fields{moved, mirror.MarkMoved.On(moved)}, false},
		{mirror.CredentialsPrivate, mirror.Fields{moved, mirror.MarkMoved.On(moved)}, true},
	} {
		o := mirror.Defaults()
		o.Credentials = c.credentials
		name := string(o.Signer.Append([]byte("a#"), &o, c.fields))
		ctx, _ := o.NewTicket(t.Context(), name, c.fields)
		proves := func(relayed string) bool { return o.Proves(mirror.WithRelayed(t.Context(), name, relayed), name) }
		if toPeer := mirror.Relayed(ctx, name); strings.Contains(toPeer, "s3cret") || proves(toPeer) || proves(mirror.RelayedToParent(ctx, name)) != c.proves {
			t.Errorf("%+v: a peer gets %q", c, toPeer)
		}
	}
}
