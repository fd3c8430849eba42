package profile

// The external tests need this. They are external because they import input, which imports this package.

func (f *File) Sum() (string, error) { return f.sum() }

// Parse parses and verifies a profile file, like [Decode], and returns its fields.
func Parse(text []byte) (*File, error) {
	_, f, err := Decode(text, 0)
	return f, err
}
