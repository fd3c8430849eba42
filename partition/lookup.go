package partition

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/xrash/smetrics"
)

// Clients returns a new slice of all presets, with Kafka clients first. The clients are shared and
// must not be modified.
func Clients() []*Client {
	all := make([]*Client, len(registry))
	for i := range registry {
		all[i] = &registry[i]
	}
	return all
}

// Lookup returns the client for a preset name, an alias or a [CustomMapping] such as "ring:100".
// The error for an unknown name suggests similar names.
func Lookup(name string) (*Client, error) {
	if c, ok := byName[name]; ok {
		return c, nil
	}
	if c, ok, err := lookupCustom(name); ok {
		return c, err
	}
	if c, ok := byName[strings.ToLower(name)]; ok {
		return nil, fmt.Errorf("unknown client %q: names are lower case, want %q", name, c.Name)
	}
	return nil, fmt.Errorf("unknown client %q: %s", name, suggestion(strings.ToLower(name)))
}

var byName = func() map[string]*Client {
	names := make(map[string]*Client)
	for i := range registry {
		c := &registry[i]
		names[c.Name] = c
		for _, alias := range c.Aliases {
			names[alias] = c
		}
	}
	return names
}()

func suggestion(name string) string {
	type candidate struct {
		name     string
		distance int
	}
	var near []candidate
	head := name[:min(len(name), 64)] // bounds the cost of the edit distance
	names := slices.Collect(maps.Keys(byName))
	for _, m := range customs {
		names = append(names, m.Name)
	}
	for _, known := range names {
		d := smetrics.WagnerFischer(head, known, 1, 1, 1)
		if strings.HasPrefix(known, name) || strings.HasPrefix(name, known) {
			d = min(d, 1)
		}
		if d <= 1+len(name)/3 {
			near = append(near, candidate{known, d})
		}
	}
	if len(near) == 0 {
		return "run keyspread map --clients for a list"
	}
	slices.SortFunc(near, func(a, b candidate) int {
		return cmp.Or(a.distance-b.distance, strings.Compare(a.name, b.name))
	})
	var nearest []string
	for _, c := range near[:min(len(near), 4)] {
		nearest = append(nearest, c.name)
	}
	return "did you mean " + strings.Join(nearest, ", ") + "? (keyspread map --clients lists all)"
}
