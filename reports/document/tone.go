package document

// A Tone says what something means to the reader. It has the same colour wherever it appears. Colour must never be the
// only signal, so whatever has a tone also needs a label or a position that says the same.
type Tone string

// The tones. The zero value is neutral.
const (
	Fine        Tone = "fine"
	AtRisk      Tone = "at-risk"
	Overloaded  Tone = "overloaded"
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

// Sign returns the mark that stands for the tone where there is no colour: ✓, ! or ✗. It is empty for the other tones.
func (t Tone) Sign() string {
	switch t {
	case Fine:
		return "✓"
	case AtRisk:
		return "!"
	case Overloaded:
		return "✗"
	}
	return ""
}

// Label returns the tone in words, with a capital letter.
func (t Tone) Label() string {
	return map[Tone]string{Fine: "Fine", AtRisk: "At risk", Overloaded: "Overloaded", Recommended: "Recommended"}[t]
}
