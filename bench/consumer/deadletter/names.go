package deadletter

import (
	"fmt"
	"slices"
	"strings"
)

func nameOf(names []string, i int, kind string) string {
	if i < len(names) && names[i] != "" {
		return names[i]
	}
	return fmt.Sprintf("%s %d", kind, i)
}

func marshalName(names []string, i int, kind string) ([]byte, error) {
	if i >= len(names) || names[i] == "" {
		return nil, fmt.Errorf("invalid %s %d: use one of the constants", kind, i)
	}
	return []byte(names[i]), nil
}

func unmarshalName[T ~uint8](to *T, names []string, text []byte, kind string) error {
	i := slices.Index(names, string(text))
	if i < 0 || len(text) == 0 {
		known := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
		return fmt.Errorf("unknown %s %q: use one of %s", kind, text, strings.Join(known, ", "))
	}
	*to = T(i)
	return nil
}
