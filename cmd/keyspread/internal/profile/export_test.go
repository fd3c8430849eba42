package profile

// The external tests need this. They are external because they import input, which imports this package.

func (f *File) Sum() (string, error) { return f.sum() }
