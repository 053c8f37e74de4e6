package store

// ForgetEpoch removes what the journal knows of an epoch, unless it has records of it or
// still appends to it. A member of a cluster must not do that, since it shows its epochs.
func (s *Store) ForgetEpoch(origin, epoch uint64) error {
	return s.commitAlone(func(r *round) error {
		if e := r.d.journal.epochs[epochID(origin, epoch)]; e != nil && e.Count == 0 {
			s.dropEpoch(r, e)
		}
		return nil
	})
}

// DropEpochs removes epochs with their records, all in one write. An epoch stays if the
// journal has a record from Start on, or still appends to it. DropEpochs returns once the
// removal is written, which does not mean that it is durable.
func (s *Store) DropEpochs(list []EpochState) error {
	return s.commitAlone(func(r *round) error {
		for _, upto := range list {
			if e := r.d.journal.epochs[upto.EpochID()]; e != nil && e.Last < upto.Start {
				s.dropEpoch(r, e)
			}
		}
		return nil
	})
}

func (s *Store) dropEpoch(r *round, e *epochState) {
	j, id := &r.d.journal, e.EpochID()
	if id == epochID(s.Node(), s.Epoch()) {
		return
	}
	if e.Count > 0 {
		r.deleteRange(appendJournalKey(nil, id, e.Start), appendJournalKey(nil, id, e.Last+1))
	}
	r.delete(appendEpochKey(nil, id))
	delete(j.epochs, id)
	j.records -= e.Count
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.published, id)
	j.kept = j.records
}
