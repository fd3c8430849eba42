package workload

// Poisson arrivals are those of many users who do not know of each other: the
// gaps between records are independent and exponential.
type Poisson struct{}

func (Poisson) String() string { return "poisson" }

func (Poisson) problem(int64) (parameter, what, fix string) { return "", "", "" }

func (Poisson) base(rate float64, run int64, _ uint64) process {
	return &poisson{gap: second / rate, to: run}
}

func (Poisson) extra(rate float64, from, to int64) process {
	return &poisson{gap: second / rate, from: from, to: to}
}

// A poisson process has no memory, so that it may begin anew in each slice.
type poisson struct {
	gap      float64 // mean, ns
	from, to int64   // when it runs

	more   generator
	start  int64   // of the slice, ns
	length float64 // ns
	at     float64 // of the last record, ns after start
}

func (p *poisson) open(base uint64, start, end int64) {
	start, end = max(start, p.from), min(end, p.to)
	p.more, p.start, p.length, p.at = generator(base), start, float64(end-start), 0
}

func (p *poisson) times(at []int64) int {
	now, more := p.at, p.more
	n := 0
	for ; n < len(at); n++ {
		now += p.gap * exponential(more.next())
		if now >= p.length {
			break
		}
		at[n] = p.start + int64(now)
	}
	p.at, p.more = now, more
	return n
}
