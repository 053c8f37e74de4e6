package watch

import "slices"

// Lists returns a function that takes each complete list of one call of WatchList.
// It emits a copy of the list, or nil as a sign of life if the list is the same as
// the last one. So a nil list is emitted as an empty one. The caller must not
// change a list afterwards.
func Lists(emit func(names []string)) func(names []string) {
	var last []string
	told := false
	return func(names []string) {
		if told && slices.Equal(names, last) {
			emit(nil)
			return
		}
		last, told = names, true
		emit(append([]string{}, names...))
	}
}
