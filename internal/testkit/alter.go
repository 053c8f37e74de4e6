package testkit

import "reflect"

// Alter gives v another value. It is for tests that try each key of a configuration.
func Alter(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(v.String() + "x")
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Interface:
		v.Set(reflect.ValueOf("x"))
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				Alter(v.Field(i))
			}
		}
	case reflect.Slice, reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		if Alter(element); v.Kind() == reflect.Slice {
			v.Set(reflect.Append(v, element))
			return
		}
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x").Convert(v.Type().Key()), element)
	default:
		v.Set(reflect.ValueOf(77).Convert(v.Type()))
	}
}
