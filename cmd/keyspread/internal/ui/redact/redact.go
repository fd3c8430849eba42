// Package redact replaces keys, tenants and group members with pseudonyms.
//
// [Copy] finds names by their type, so it covers a new field of a result without a change here.
package redact

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"reflect"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

// A Redactor derives pseudonyms with HMAC-SHA256. A nil Redactor changes nothing.
type Redactor struct{ secret []byte }

// New returns a redactor. Equal secrets give equal pseudonyms, and an empty secret selects a random one.
func New(secret string) *Redactor { return &Redactor{[]byte(cmp.Or(secret, rand.Text()))} }

// Name returns a pseudonym such as key-0123456789abcdef. The null key and the empty key reveal nothing, and stay.
func (r *Redactor) Name(n partition.Name) partition.Name {
	if r == nil || n.Reveal() == "" {
		return n
	}
	mac := hmac.New(sha256.New, r.secret)
	mac.Write([]byte(n.Kind() + "\x00" + n.Reveal()))
	return n.Replace(n.Kind() + "-" + hex.EncodeToString(mac.Sum(nil)[:8]))
}

// Copy returns v with a pseudonym for every name that exported fields lead to. It does not modify v, which must
// have no cycles.
func Copy[T any](r *Redactor, v T) T {
	if r == nil {
		return v
	}
	return MapNames(v, r.Name)
}

// MapNames returns a copy of v in which f has replaced each [partition.Name] and [partition.KeyText].
func MapNames[T any](v T, f func(partition.Name) partition.Name) T {
	replace(reflect.ValueOf(&v).Elem(), func(target any) bool { return replaceName(target, f) })
	return v
}

// WithoutFindings returns a copy of v in which every []finding.Finding is nil. A list of another type, such as the
// list that a profile saves, stays.
func WithoutFindings(v any) any {
	replace(reflect.ValueOf(&v).Elem(), func(target any) bool {
		list, found := target.(*[]finding.Finding)
		if found {
			*list = nil
		}
		return found
	})
	return v
}

// replace changes v in place. It copies whatever v points to before it descends, because results share memory.
// The function f gets a pointer to each value, and reports whether it has dealt with that value.
func replace(v reflect.Value, f func(target any) bool) {
	if v.CanSet() && f(v.Addr().Interface()) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			// The exported fields of an embedded struct are reachable even if its type is not exported.
			if field.IsExported() || field.Anonymous && value.Kind() == reflect.Struct {
				replace(value, f)
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			v.Set(replaced(v.Elem(), f).Addr())
		}
	case reflect.Interface:
		if !v.IsNil() {
			v.Set(replaced(v.Elem(), f))
		}
	case reflect.Slice:
		if v.Len() == 0 || isScalar(v.Type().Elem()) {
			return
		}
		v.Set(reflect.AppendSlice(reflect.Zero(v.Type()), v))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			replace(v.Index(i), f)
		}
	case reflect.Map:
		if v.Len() == 0 {
			return
		}
		copied := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			copied.SetMapIndex(replaced(key, f), replaced(value, f))
		}
		v.Set(copied)
	}
}

// replaced returns an addressable copy of v to which [replace] has been applied.
func replaced(v reflect.Value, f func(target any) bool) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	replace(copied, f)
	return copied
}

// replaceName reports whether target points to a name.
func replaceName(target any, f func(partition.Name) partition.Name) bool {
	switch name := target.(type) {
	case *partition.Name:
		*name = f(*name)
	case *partition.KeyText:
		if key, _ := name.Bytes(); key != nil {
			*name = partition.TextOf(f(partition.KeyName(string(key))).Reveal())
		}
	default:
		return false
	}
	return true
}

func isScalar(t reflect.Type) bool {
	return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String
}
