package setup

// An Origin says where a value comes from. The order of the constants is the precedence of all values in all commands.
type Origin int

// The origins, from the weakest to the strongest.
const (
	Default      Origin = iota // nothing gives the value, so it is an assumption
	FromInput                  // the keys or records show it
	FromScenario               // a scenario file states it
	FromPlan                   // a saved plan or a contract states it
	Observed                   // it is a fact of the running topic, such as the size of a live group
	FromFlag                   // a flag, or a sweep over that flag
	FromOverride               // --set, or a sweep over a field of a scenario
)

// none is weaker than every origin, so a value that is offered with it changes nothing.
const none Origin = -1

// String returns the name that the origin has in JSON.
func (o Origin) String() string {
	return [...]string{"default", "input", "scenario", "plan", "observed", "flag", "set"}[o]
}

// A Value is one part of a question, with its origin. Its zero value is a default that the library chooses.
type Value[T any] struct {
	V      T
	Origin Origin
}

// Offer replaces the value, unless the present one has a stronger origin. So the sources can be read in any order.
func (v *Value[T]) Offer(value T, from Origin) {
	if from >= v.Origin {
		v.V, v.Origin = value, from
	}
}

// Known reports whether any source has given the value.
func (v Value[T]) Known() bool { return v.Origin > Default }

// Stated reports whether the user has given the value on the command line.
func (v Value[T]) Stated() bool { return v.Origin >= FromFlag }

// offer is like [Value.Offer] for a source in which zero means that the value is missing.
func offer[T comparable](v *Value[T], value T, from Origin) {
	if value != *new(T) {
		v.Offer(value, from)
	}
}
