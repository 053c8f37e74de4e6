package link

import "slices"

func (u *uplink) ownReport() Report {
	r := u.leaf.setup.Report()
	r.IsParent = u.leaf.below.Load() != nil
	r.clean()
	return r
}

func (u *uplink) report(kind byte) Report {
	r := u.ownReport()
	u.conn.Send(withJSON([]byte{kind}, r))
	return r
}

// review reports again if the leaf's state has changed, since a view does not wait for a
// leaf that is far away. It returns the last report.
func (u *uplink) review(tick int, said Report) Report {
	isSame := u.leaf.setup.Synced() == said.Synced
	if isSame && tick%reviewEvery == 0 {
		r := u.ownReport()
		isSame = slices.Equal(r.Problems, said.Problems) && slices.Equal(r.Plugins, said.Plugins)
	}
	if isSame {
		return said
	}
	return u.report(kindReport)
}
