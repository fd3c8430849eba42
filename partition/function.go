package partition

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/keyspread/keyspread/partition/internal/stack"
)

// FromFunc returns a client that places keys with a function of your own. It works wherever a [Topic] does. The name
// only labels results, so a function that is called "java" does not become the preset.
//
// The function gets a serialised key, and must return a partition from 0 to partitions-1 that depends on nothing but
// its arguments. One client never calls its function concurrently, and the function may modify or keep the key.
//
// An empty key goes to the function. A null key does not, and is spread as the Java client spreads it. To pass null keys
// to the function as nil, set the client's field Null to [Hashed].
//
// Each question is asked at least twice, and more often for a busy key. Answers that differ, a partition out of range
// and a panic are each a [*Fault]. For a partitioner that needs state or chance, use strategy.FromFunc. A nil function
// is an error in the call that gets the client.
func FromFunc(name string, partition func(key []byte, partitions int) int) *Client {
	name = cmp.Or(name, "custom")
	return &Client{
		Name: name, System: "Kafka", Unit: "partition", Null: Sticky, Custom: true,
		hash:      hasher{Name: "custom"},
		reduction: reduction{Name: "custom"},
		function:  &function{name: name, partition: partition},
	}
}

// IsFunc reports whether c comes from [FromFunc], so that only its placements can show how it spreads keys.
func (c *Client) IsFunc() bool { return c.function != nil }

// A function calls the partitioner of [FromFunc], and checks its answers.
type function struct {
	name      string
	partition func(key []byte, partitions int) int

	mu     sync.Mutex
	unused []byte // for copies of keys; no byte is handed out twice
	placed int    // the number of keys so far
	first  answer // the earliest one that had a choice of partitions
}

type answer struct {
	key   []byte
	n, at int
}

// recheckEvery is the number of keys after which an earlier answer is checked again. A lower value would cost
// more calls, and a higher one would miss a change in a small input. A prime does not keep step with a batch size.
const recheckEvery = 127

// place returns the partition of a key, or panics with a *Fault.
func (f *function) place(key []byte, n int) Placement {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := answer{key, n, f.call(key, n)}
	f.compare(now, f.call(key, n)) // This finds round robin and random choices.
	if f.first.n <= 1 {
		f.first = answer{bytes.Clone(key), n, now.at}
	}
	f.placed++
	if f.placed%recheckEvery == 0 { // This finds a sticky partitioner, which repeats its answer for a while.
		f.compare(f.first, f.call(f.first.key, f.first.n))
	}
	return Placement(now.at)
}

func (f *function) compare(earlier answer, at int) {
	if at != earlier.at {
		problem := fmt.Sprintf("the same key got partition %d and then %d: let only the key decide, or use strategy.FromFunc",
			earlier.at, at)
		panic(f.locate(Fault{Problem: problem}, earlier.key, earlier.n))
	}
}

func (f *function) call(key []byte, n int) int {
	defer func() {
		switch value := recover().(type) {
		case nil:
		case *Fault:
			panic(f.locate(*value, key, n))
		default:
			cause, passedOn := value.(*PanicError)
			if !passedOn {
				cause = &PanicError{Value: value, Stack: debug.Stack(), Site: stack.PanicSite()}
			}
			panic(f.locate(Fault{Problem: cause.Error(), Panic: cause}, key, n))
		}
	}()
	at := f.partition(f.copy(key), n)
	if at < 0 || at >= n {
		panic(&Fault{Problem: fmt.Sprintf("partition %d is out of range: want 0 to %d", at, n-1)})
	}
	return at
}

// copy is like bytes.Clone, with one allocation for many keys.
func (f *function) copy(key []byte) []byte {
	if key == nil {
		return nil
	}
	const block = 16 << 10
	if len(f.unused) <= len(key) {
		f.unused = make([]byte, len(key)+block)
	}
	own := f.unused[:len(key):len(key)]
	f.unused = f.unused[len(key):]
	copy(own, key)
	return own
}

func (f *function) locate(fault Fault, key []byte, n int) *Fault {
	fault.Partitioner = f.name
	fault.Partitions = n
	if key != nil {
		fault.Key = KeyName(string(key))
	}
	return &fault
}

// Confirm panics with a [*Fault] unless the function of [FromFunc] still gives key the placement that it had earlier
// among n partitions. It is for a caller that caches placements, and does nothing for a preset.
func (c *Client) Confirm(key []byte, n int, earlier Placement) {
	if c.function == nil {
		return
	}
	c.function.compare(answer{key, n, int(earlier)}, int(c.Place(key, n)))
}
