package registry

import (
	"cmp"
	"reflect"
	"slices"
	"sync"
	"unsafe"
)

// SizeOf returns an estimate of the memory of a value and of all that it refers to,
// in bytes. Nobody may change the value meanwhile. SizeOf does not look into
// functions, channels, atomic pointers, and structs that have a mutex.
func SizeOf(value any) int { return new(scale).weigh(value) }

// A scale finds out the size of one value. It uses reflection, so that no owner of a
// value can leave out a field.
type scale struct {
	of *Record // what the value shares with this record is free; nil: none

	bytes   int
	extents []extent // of strings and slices, which may overlap
	seen    map[extent]bool
	records []*Record
	growths []*Growth
}

// An extent is a range of addresses.
type extent struct{ from, to uintptr }

func extentOf(at unsafe.Pointer, size int) extent {
	return extent{uintptr(at), uintptr(at) + uintptr(size)}
}

func (s *scale) weigh(value any) int {
	s.seen = map[extent]bool{}
	s.walk(reflect.ValueOf(&value).Elem())
	slices.SortFunc(s.extents, byStart)
	free := s.documents()
	for rest := s.extents; len(rest) > 0; {
		run := rest[0]
		for rest = rest[1:]; len(rest) > 0 && rest[0].from < run.to; rest = rest[1:] {
			run.to = max(run.to, rest[0].to)
		}
		for len(free) > 0 && free[0].to <= run.from {
			free = free[1:]
		}
		if len(free) == 0 || run.from < free[0].from {
			s.bytes += allocated(int(run.to - run.from))
		}
	}
	return s.bytes
}

func byStart(a, b extent) int { return cmp.Compare(a.from, b.from) }

// documents returns where the documents of the record are, in order.
func (s *scale) documents() (list []extent) {
	if s.of == nil {
		return nil
	}
	for version := OwnDocument; version < len(s.of.Versions); version++ {
		doc, _ := s.of.documentOf(version)
		list = append(list, extentOf(unsafe.Pointer(unsafe.SliceData(doc)), cap(doc)))
	}
	slices.SortFunc(list, byStart)
	return list
}

// first reports whether the scale comes to this memory for the first time.
func (s *scale) first(at unsafe.Pointer, size int) bool {
	e := extentOf(at, size)
	seen := s.seen[e]
	s.seen[e] = true
	return at != nil && !seen
}

// walk adds what v refers to. The caller has counted v itself.
func (s *scale) walk(v reflect.Value) {
	switch t := v.Type(); v.Kind() {
	case reflect.String:
		s.addExtent(unsafe.Pointer(unsafe.StringData(v.String())), v.Len())
	case reflect.Slice:
		size := int(t.Elem().Size())
		s.addExtent(v.UnsafePointer(), v.Cap()*size)
		if refers(t.Elem()) && s.first(v.UnsafePointer(), v.Len()*size) {
			s.walkElements(v)
		}
	case reflect.Array:
		s.walkElements(v)
	case reflect.Struct:
		s.walkFields(v)
	case reflect.Pointer:
		switch size := int(t.Elem().Size()); {
		case !s.first(v.UnsafePointer(), size):
		case t.Elem() == reflect.TypeFor[Record]():
			s.addRecord((*Record)(v.UnsafePointer()))
		default:
			s.addExtent(v.UnsafePointer(), size)
			s.walk(v.Elem())
		}
	case reflect.Interface:
		if inner := v.Elem(); inner.IsValid() {
			if inner.Kind() != reflect.Pointer {
				s.bytes += allocated(int(inner.Type().Size()))
			}
			s.walk(inner)
		}
	case reflect.Map:
		if s.first(v.UnsafePointer(), 0) {
			s.bytes += 48 + max(v.Len()*3/2, 8)*int(t.Key().Size()+t.Elem().Size()+1) // about a third of the slots are empty
			for key, elem := range v.Seq2() {
				s.walk(key)
				s.walk(elem)
			}
		}
	default:
	}
}

func (s *scale) addExtent(at unsafe.Pointer, size int) {
	if size > 0 {
		s.extents = append(s.extents, extentOf(at, size))
	}
}

func (s *scale) walkElements(v reflect.Value) {
	for i := range v.Len() {
		s.walk(v.Index(i))
	}
}

func (s *scale) walkFields(v reflect.Value) {
	if v.Type() == reflect.TypeFor[Growth]() {
		if v.CanAddr() {
			s.growths = append(s.growths, (*Growth)(v.Addr().UnsafePointer()))
		}
		return
	}
	for i := range v.NumField() {
		if t := v.Field(i).Type(); t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() {
			return
		}
	}
	for i := range v.NumField() {
		s.walk(v.Field(i))
	}
}

// addRecord counts a record. A copy under another index has only its own JSON, and one with
// other weights also its list of instances.
func (s *scale) addRecord(r *Record) {
	if r == s.of {
		return
	}
	s.records = append(s.records, r)
	switch {
	case s.of != nil && r.hash == s.of.hash && unsafe.SliceData(r.Instances) == unsafe.SliceData(s.of.Instances):
		s.bytes += r.sizeOwn()
	case s.of != nil && r.reweighted && r.Key == s.of.Key:
		s.bytes += r.sizeOwn() + allocated(len(r.Instances)*int(unsafe.Sizeof(Instance{})))
	default:
		s.bytes += r.Size()
	}
}

// refers reports whether a value of a type may refer to other memory.
func refers(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		for field := range t.Fields() {
			if refers(field.Type) {
				return true
			}
		}
		return false
	case reflect.Array:
		return refers(t.Elem())
	case reflect.String, reflect.Slice, reflect.Pointer, reflect.Interface, reflect.Map:
		return true
	default:
		return false
	}
}
