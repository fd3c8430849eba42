package profile

// The external tests need these. They are external because they import ingest, which imports this package.

const MixedSecret = mixedSecret

var HashNames = hashNames

func (f *File) Sum() (string, error) { return f.sum() }

func (f *File) ReadBlock(use func(key, tenant []byte)) error {
	return readBlock(f.Block, f.BlockBytes, f.shape(), func(r *blockRow) error {
		use(r.key, r.tenant)
		return nil
	})
}
