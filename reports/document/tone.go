package document

// A Tone says what something means to the reader. It has the same colour wherever it appears. Colour must never be the
// only signal, so whatever has a tone also needs a label or a position that says the same.
type Tone string

// The tones. The zero value is neutral. Beside a load, a tone follows from that load alone, so that 88% has the same mark
// in every table and chart. Only [Tone.Withheld] takes a mark away.
const (
	Fine        Tone = "fine"       // ✓ and green: within the target
	AtRisk      Tone = "at-risk"    // ! and amber: above the target, and within the capacity
	Overloaded  Tone = "overloaded" // ✗ and red: above the capacity, or delayed by such a load
	Waiting     Tone = "waiting"    // ○ and grey: within the target, but records wait all the same
	Recommended Tone = "recommended"
)

// ToneOf judges a utilisation against its limit and against full capacity, which is 1.
func ToneOf(utilisation, limit float64) Tone {
	const rounding = 1e-9
	switch {
	case utilisation > 1+rounding:
		return Overloaded
	case utilisation > limit+rounding:
		return AtRisk
	}
	return Fine
}

// Withheld turns [Fine] into [Waiting] if records wait, as they do for a quota. No option may look fine by doing less work.
func (t Tone) Withheld(recordsWait bool) Tone {
	if t == Fine && recordsWait {
		return Waiting
	}
	return t
}

// Sign returns the mark that stands for the tone where there is no colour: ✓, !, ✗ or ○. It is empty for the other tones.
func (t Tone) Sign() string {
	switch t {
	case Fine:
		return "✓"
	case AtRisk:
		return "!"
	case Overloaded:
		return "✗"
	case Waiting:
		return "○"
	}
	return ""
}

// Label returns the tone in words, with a capital letter.
func (t Tone) Label() string {
	return map[Tone]string{Fine: "Fine", AtRisk: "At risk", Overloaded: "Overloaded", Waiting: "Records wait", Recommended: "Recommended"}[t]
}
