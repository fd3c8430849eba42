package partition

// A Router says where the records of a stream go. It is told of all of them in
// their order and may keep state, such as the counts of a load balancer. The
// plain one applies a client's mapping; wrappers, such as those of package salting,
// divert some records and hand the others on.
//
// A Router is for one stream and one goroutine. It is determined by what it was
// built from and by the records: two that are built alike answer alike.
type Router interface {
	// Route writes the slot of each record of the batch, 0 to the layout's
	// [Layout.Slots] - 1, into slots, which has the length of the batch.
	Route(b *Batch, slots []int32)
}

// A Splitter is a Router that says which keys it may ever send to more than one
// slot. Records of other keys cannot overtake each other, so that nobody needs to
// watch them. Of a Router that is no Splitter any key may be split.
type Splitter interface {
	Router

	// Splits reports whether records of the key may go to several slots.
	Splits(key int) bool
}

// An KeyRouter router also places records of keys that its table lacks, such as those
// of users who came after it was made. All routers of this module are open.
type KeyRouter interface {
	Router

	// RouteKey returns the slot of the only record of a batch, whose key is given
	// instead of its number; nil is the null key. The column Key is not read. The
	// slot is -1 if the client cannot take the key.
	RouteKey(key []byte, b *Batch) int32
}

// A FixedRouter is a Router that knows keys all of whose records it sends to one slot
// without looking at anything else or remembering them. Whoever knows that slot
// need not ask for it, and may ask in vain.
type FixedRouter interface {
	Router

	// Fixed returns the slot of such a key; ok is false for other keys.
	Fixed(key int) (slot int32, ok bool)
}

// FixedSlot returns what a router says if it is a [Fixer]; else no key is fixed.
func FixedSlot(r Router, key int) (slot int32, ok bool) {
	if f, is := r.(FixedRouter); is {
		return f.Fixed(key)
	}
	return 0, false
}

// SplitsKey reports whether a router may send records of the key to several
// slots: what it says if it is a [Splitter], else true.
func SplitsKey(r Router, key int) bool {
	s, ok := r.(Splitter)
	return !ok || s.Splits(key)
}

// A Builder makes a Router of a table of keys for a partition count. A wrapper
// takes the Builder of what it wraps, so that it can have it made for a part of
// the partitions, or for keys of its own such as user-8831#7.
//
// The error says why these keys or so many partitions cannot be routed.
type Builder func(keys *KeyTable, partitions int) (Router, error)

// An StatefulRouter is a Router that can go on with what another one has learnt that was
// built alike for fewer partitions, such as which keys are hot: a topic has grown.
type StatefulRouter interface {
	Router

	// Inherit takes over from a router that is not used any more. It is called before
	// the first record and does nothing if the other is of another kind.
	Inherit(from Router)
}

// TransferState lets the second router inherit from the first if it is an [Heir].
func TransferState(from, to Router) {
	if h, ok := to.(StatefulRouter); ok {
		h.Inherit(from)
	}
}
