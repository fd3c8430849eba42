package routers

import "github.com/keyspread/keyspread/partition/keytable"

// A Router assigns the records of one stream to slots. A slot is a partition number, extended to
// several topics by [Layout]. [NewMapping] creates the basic router, which packages salting and
// tenancy wrap.
//
// A Router receives records in order and may keep state. It must be deterministic, and is not safe
// for concurrent use.
type Router interface {
	// Route writes the slot of record i to slots[i]. The slice has the same length as the batch.
	Route(b *Batch, slots []int32)
}

// A Splitter is a Router that reports which keys it may send to several slots. Those keys have no order any more, and
// the router guarantees the order of all others. If a router is neither a Splitter, a [FixedRouter] nor an [AdaptiveRouter],
// a simulation observes which keys it splits.
type Splitter interface {
	Router

	// Splits reports whether records of the key may go to several slots. A simulation fails if the router then sends
	// a key for which it has returned false to a second slot.
	Splits(key int) bool
}

// An AdaptiveRouter is a Router that decides at run time which keys it splits, as one that detects hot keys does. A
// simulation counts the keys that it has split in the run, and says that any key may be among them.
type AdaptiveRouter interface {
	Router

	// Adapts reports whether the router decides at run time.
	Adapts() bool
}

// Adapts calls r.Adapts if r is an [AdaptiveRouter], and reports false otherwise.
func Adapts(r Router) bool {
	a, ok := r.(AdaptiveRouter)
	return ok && a.Adapts()
}

// A KeyRouter is a Router that can also route keys that are not in its table. All routers in this
// module implement it.
type KeyRouter interface {
	Router

	// RouteKey routes a single-record batch using key instead of b.Key. A nil key is the null key.
	// It returns -1 if the client rejects the key.
	//
	// b.First must advance from one record to the next, because a router draws its random numbers from that index. With a
	// new Batch for each record, a salted key would always get the same salt, and so stay on one partition.
	//
	// This call is for a simulation, or for a router that wraps another. A producer should call deploy.NewClient with a
	// saved plan, or append the salt itself with salting.Codec.Append.
	RouteKey(key []byte, b *Batch) int32
}

// A FixedRouter is a Router that always sends some keys to the same slot, without reading or
// updating its state. Callers may cache those slots and skip Route.
type FixedRouter interface {
	Router

	// Fixed returns the key's slot, or false if the slot is not fixed.
	Fixed(key int) (slot int32, ok bool)
}

// FixedSlot calls r.Fixed if r is a [FixedRouter], and reports false otherwise.
func FixedSlot(r Router, key int) (slot int32, ok bool) {
	if f, is := r.(FixedRouter); is {
		return f.Fixed(key)
	}
	return 0, false
}

// SplitsKey calls r.Splits if r is a [Splitter], and reports true otherwise.
func SplitsKey(r Router, key int) bool {
	s, ok := r.(Splitter)
	return !ok || s.Splits(key)
}

// A Builder creates a Router for a key table and a partition count, or returns an error if it
// cannot route them.
//
// Wrappers take a Builder rather than a Router so that they can change the partition count or add
// keys such as "user-8831#7".
type Builder func(keys *keytable.Table, partitions int) (Router, error)

// A StatefulRouter keeps its state, such as detected hot keys, when partitions are added.
type StatefulRouter interface {
	Router

	// Inherit takes over the state of the router being replaced. It is called before the first
	// record, and ignores routers of a different type. Producers that have not seen the new
	// partitions yet go on using from, so share its state instead of taking that state away.
	Inherit(from Router)
}

// TransferState calls to.Inherit(from) if to is a [StatefulRouter].
func TransferState(from, to Router) {
	if h, ok := to.(StatefulRouter); ok {
		h.Inherit(from)
	}
}
