package bench

// WithBatchSize sets the number of records per batch, which must not affect results.
func (o RunOptions) WithBatchSize(n int) RunOptions {
	o.batchSize = n
	return o
}

// WithFewTimings limits a run to three timings, to save time.
func (o RunOptions) WithFewTimings() RunOptions {
	o.maxTimings = changeTimings
	return o
}
