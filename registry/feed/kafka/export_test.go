package kafka

import "time"

func (f *Feed) FinishWithin(limit time.Duration) { f.finish = limit }
