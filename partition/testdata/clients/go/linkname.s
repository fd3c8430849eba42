// This empty file lets the compiler accept go:linkname declarations without a body.
