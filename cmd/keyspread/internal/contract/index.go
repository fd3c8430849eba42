package contract

import "slices"

// This file finds the definitions of a topic without a pass over all others, because a repository can have thousands.

// groupBy keeps the order within each group.
func groupBy[T any](list []T, key func(T) string) map[string][]T {
	groups := map[string][]T{}
	for _, item := range list {
		groups[key(item)] = append(groups[key(item)], item)
	}
	return groups
}

func (c *Contract) topic() string { return c.Topic }

// An index holds the earlier versions of topics.
type index struct{ byTopic, byPath, unreadableByPath map[string][]*Contract }

func newIndex(contracts []*Contract) index {
	path := func(c *Contract) string { return c.path }
	isUnreadable := func(c *Contract) bool { return c.source == unreadable }
	isReadable := func(c *Contract) bool { return c.source != unreadable }
	return index{
		byTopic:          groupBy(slices.DeleteFunc(slices.Clone(contracts), isUnreadable), (*Contract).topic),
		byPath:           groupBy(contracts, path),
		unreadableByPath: groupBy(slices.DeleteFunc(slices.Clone(contracts), isReadable), path),
	}
}

// candidates returns at least those that c continues.
func (x index) candidates(c *Contract) []*Contract {
	if c.source == unreadable {
		return x.byPath[c.path]
	}
	return slices.Concat(x.byTopic[c.Topic], x.unreadableByPath[c.path])
}
