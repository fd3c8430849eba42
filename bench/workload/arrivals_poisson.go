package workload

// Poisson models many independent users. The gaps between records are independent and exponential.
type Poisson struct{}

func (Poisson) String() string { return "poisson" }

func (Poisson) validate(int64) (parameter, problem, fix string) { return "", "", "" }

func (Poisson) base(rate float64, run int64, _ uint64) process {
	return &poissonProcess{gap: second / rate, to: run}
}

func (Poisson) extra(rate float64, from, to int64) process {
	return &poissonProcess{gap: second / rate, from: from, to: to}
}

// A poissonProcess is memoryless, so it can restart in each slice.
type poissonProcess struct {
	gap      float64 // mean gap between records, ns
	from, to int64   // active interval, ns

	random splitMix
	start  int64   // slice boundary, ns
	length float64 // ns
	at     float64 // time of the last record, ns after start
}

func (p *poissonProcess) open(base uint64, start, end int64) {
	start, end = max(start, p.from), min(end, p.to)
	p.random, p.start, p.length, p.at = splitMix(base), start, float64(end-start), 0
}

func (p *poissonProcess) times(at []int64) int {
	now, random := p.at, p.random
	n := 0
	for ; n < len(at); n++ {
		now += p.gap * exponential(random.next())
		if now >= p.length {
			break
		}
		at[n] = p.start + int64(now)
	}
	p.at, p.random = now, random
	return n
}
