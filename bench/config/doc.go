// Package config reads YAML in which every mistake is an error that names its
// line, what is wrong and what to write instead.
//
//	documents, err := config.Parse(file, "orders.yaml")
//	err = documents[0].Decode(&scenario)
//	return documents[0].Wrong("workload.rate", "0/s is not above 0", "write 50000/s")
//
// Start with [Parse]. [Document.Decode] fills Go structs, whose json tags name the
// fields: a field without omitempty must be there, an unknown one is an error that
// names the nearest. Units, choices and lists of names are types with methods, see
// [encoding.TextUnmarshaler], [Choice], [Enum] and [Entries]. [Document.Wrong] turns
// what is wrong with a decoded value into an error that shows its line.
//
// Left out on purpose: anchors, aliases, tags and merge keys. A file that somebody
// must check by eye says what it means where it means it.
package config
