package ingest

import (
	"bytes"
	"fmt"
	"slices"
)

// columnRoles are the roles of members as those of columns.
var columnRoles = [jsonRoles]role{
	jsonKey: keyRole, jsonCount: countRole, jsonBytes: bytesRole, jsonTenant: tenantRole, jsonPartition: partitionRole,
	jsonTime: timeRole, jsonTimestamp: timeRole, jsonTs: timeRole,
}

// memberName returns the name of a member without its escapes.
func memberName(name []byte) []byte {
	if bytes.IndexByte(name, '\\') < 0 {
		return name
	}
	name, _ = appendJSONText(nil, append(append([]byte{'"'}, name...), '"'))
	return name
}

// memberNames returns the names of an object's members.
func memberNames(object []byte) (names []string) {
	jsonScanner{object}.object(func(name []byte, _, _ int) { names = append(names, string(memberName(name))) })
	return names
}

// named returns the flavour with the members that the user named.
func (f jsonFlavour) named(names Columns) jsonFlavour {
	if !names.given() {
		return f
	}
	taken := func(m jsonMember) bool { return names.named(m.name) != unused || *names.of(columnRoles[m.role]) != "" }
	f.roles, f.times = slices.DeleteFunc(slices.Clone(f.roles), taken), slices.DeleteFunc(slices.Clone(f.times), taken)
	for r := keyRole; r <= timeRole; r++ {
		member := jsonMember{*names.of(r), jsonRole(slices.Index(columnRoles[:], r))}
		switch {
		case member.name == "":
		case r == timeRole:
			f.times = []jsonMember{member}
		default:
			f.roles = append(f.roles, member)
		}
	}
	return f
}

// meet looks for members in an object that the user named and that no object had.
func (j *jsonReader) meet() {
	if len(j.unmet) == 0 {
		return
	}
	if j.first == nil {
		j.first = slices.Clone(j.names)
	}
	j.unmet = slices.DeleteFunc(j.unmet, func(r role) bool {
		_, ok := j.in.Columns.find(j.names, r)
		return ok
	})
}

// neverThere returns an error if there is such a member at the end. Not before, since
// some tools leave out what is null.
func (j *jsonReader) neverThere() error {
	if len(j.unmet) == 0 || j.first == nil {
		return nil
	}
	wrong := j.in.Columns.lacks(j.unmet[0], j.first)
	wrong.Name = j.src.name
	return wrong
}

// path returns how jq names the member that is used as the key or the tenant, behind
// the point.
func (j *jsonReader) path(field string) string {
	given := j.in.Columns.Key
	if field == tenantColumn {
		given = j.in.Columns.Tenant
	}
	if given == "" {
		return field
	}
	return "[" + quote([]byte(given)) + "]"
}

// noKeyIn returns the error of an object without a key. It does not say where.
func (j *jsonReader) noKeyIn(object []byte) *ReadError {
	wrong := &ReadError{Text: quote(object), Problem: "the object has no key", Fix: `write "key":null for the null key`}
	if j.in.sum.Format != NDJSON {
		return wrong
	}
	members, names := memberNames(object), j.in.Columns
	if names.Key != "" {
		wrong.Problem = fmt.Sprintf("the object has no member %s", quote([]byte(names.Key)))
		wrong.Fix = fmt.Sprintf("write %s:null for the null key", quote([]byte(names.Key)))
		names.Key = ""
	}
	if names.likely(members, keyRole) != "" {
		wrong.Fix = "say which member is the key, as in " + names.suggestKey(members) + ", " + wrong.Fix
	}
	return wrong
}
