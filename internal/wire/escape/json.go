package escape

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// jsonPrefix is how the start of an escape sequence appears in a JSON string.
const jsonPrefix = `\\x`

// Marshal is json.Marshal with Encode applied to every string in v.
func Marshal(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	// Few documents need the copy: encoding/json writes U+FFFD for each invalid byte.
	if err != nil || !bytes.Contains(data, []byte("\ufffd")) && !bytes.Contains(data, []byte(jsonPrefix)) {
		return data, err
	}
	return json.Marshal(EncodeAll(v))
}

// Unmarshal reverses Marshal.
func Unmarshal[T any](data []byte, v *T) error {
	err := json.Unmarshal(data, v)
	if err == nil && bytes.Contains(data, []byte(jsonPrefix)) {
		convert(reflect.ValueOf(v).Elem(), Decode)
	}
	return err
}

// EncodeAll returns a copy of v with Encode applied to every string that
// encoding/json would write, including map keys. v must not contain cycles.
func EncodeAll(v any) any {
	convert(reflect.ValueOf(&v).Elem(), Encode)
	return v
}

// convert applies f to the strings in v. It replaces whatever v refers to with a
// copy, because other goroutines may be reading the originals.
func convert(v reflect.Value, f func(string) string) {
	converted := func(from reflect.Value) reflect.Value {
		to := reflect.New(from.Type()).Elem()
		to.Set(from)
		convert(to, f)
		return to
	}
	switch kind := v.Kind(); {
	case kind == reflect.Struct: // an unexported embedded struct can have exported fields
		for i := range v.NumField() {
			convert(v.Field(i), f)
		}
	case !v.CanSet() || v.IsZero():
	case kind == reflect.String:
		v.SetString(f(v.String()))
	case kind == reflect.Pointer:
		v.Set(converted(v.Elem()).Addr())
	case kind == reflect.Interface:
		v.Set(converted(v.Elem()))
	case kind == reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		fallthrough
	case kind == reflect.Array:
		for i := range v.Len() {
			convert(v.Index(i), f)
		}
	case kind == reflect.Map:
		to := reflect.MakeMapWithSize(v.Type(), v.Len())
		for entry := v.MapRange(); entry.Next(); {
			to.SetMapIndex(converted(entry.Key()), converted(entry.Value()))
		}
		v.Set(to)
	}
}
