package gossip

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// ErrSelf says that a node was asked to remove itself.
var ErrSelf = errors.New("is this node itself")

// find returns the member with a name or id. If several members have the name,
// the caller has to give the id. A member that is out can be found by its id
// only.
func (d *driver) find(name string) (protocol.MemberView, error) {
	views := d.core.View()
	if i := slices.IndexFunc(views, func(v protocol.MemberView) bool { return v.ID.String() == name }); i >= 0 {
		return views[i], nil
	}
	views = slices.DeleteFunc(views, func(v protocol.MemberView) bool { return v.Name != name || v.Out })
	switch len(views) {
	case 0:
		return protocol.MemberView{}, fmt.Errorf("member %q: %w", name, registry.ErrNotFound)
	case 1:
		return views[0], nil
	}
	var list []string
	for _, v := range views {
		list = append(list, fmt.Sprintf("%s (%s, %s)", v.ID, v.Address, v.State()))
	}
	return protocol.MemberView{}, fmt.Errorf("%d members are named %s: say which by its id: %s", len(views), name, strings.Join(list, ", "))
}

// forget removes a dead member, given its name or id.
func (d *driver) forget(name string) error {
	v, err := d.find(name)
	switch {
	case err != nil:
		return err
	case v.Out:
		return fmt.Errorf("member %q: %w", name, registry.ErrNotFound)
	case v.Self:
		return fmt.Errorf("%s %w: stop it, and forget it on another", name, ErrSelf)
	case v.Heard:
		return fmt.Errorf("%s is alive: stop it first, or expel it, or wait some seconds if it has just died", name)
	}
	d.step(protocol.Forget{Node: v.ID})
	return nil
}

// forgetReplaced forgets a dead member whose address a newer one has taken.
func (d *driver) forgetReplaced() {
	if d.opts.Forget == 0 {
		return
	}
	old, ok := d.core.Replaced()
	if !ok || old == d.replaced { // the core names it until the record is on disk
		return
	}
	d.replaced = old
	d.log.Warn("gossip: a member that does not answer is forgotten, because a newer one has its address", "member", old.Name, "id", old.ID.String(), "address", old.Address)
	d.step(protocol.Forget{Node: old.ID})
}
