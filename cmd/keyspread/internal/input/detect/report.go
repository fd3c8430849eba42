package detect

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/partition"
)

func (s *search) report() Detection {
	_, unexplained := s.remaining()
	det := Detection{
		Samples:      s.samples,
		NullSamples:  s.nullSamples,
		EmptySamples: s.emptySamples,
		Keys:         len(s.keys),
		RequiredKeys: s.required,
		Encodings:    s.encodings,
		WrongCounts:  s.wrongCounts,
		Outliers:     s.outliers,
		Sampled:      1 << s.level,
		Pairs:        s.pairsFrom(0),
		Unexplained:  unexplained,
		Writers:      s.weightedWriters(),
		Scores:       s.scores(),
	}
	for _, records := range s.records {
		if records > 1 {
			det.RepeatedKeys++
		}
	}
	det.SplitKeyCount, det.SplitKeys = s.splitKeys()
	for _, w := range det.Writers {
		det.Partitions = max(det.Partitions, w.Partitions)
	}
	if len(det.Writers) == 0 && len(det.Scores) > 0 {
		det.Partitions = det.Scores[0].Partitions
	}
	if len(det.Writers) == 1 && len(s.counts) > 0 && !slices.Contains(s.counts, det.Partitions) {
		det.WrongCounts = s.counts
	}
	det.Outcome = s.outcome(&det)
	return det
}

func (s *search) outcome(det *Detection) Outcome {
	explained := det.Unexplained*100 <= det.Pairs
	switch {
	case det.Keys == 0:
		return NoKeys
	case len(s.writers) > 1 && explained:
		return SeveralWriters
	case len(s.writers) == 1 && len(s.writers[0].rivals) > 0:
		return Ambiguous
	case len(s.writers) == 1 && explained:
		return OneWriter
	case len(s.writers) > 0:
		return PartlyExplained
	case len(s.mappings) == 0: // all candidate clients ignore keys
		return NoMatch
	case s.required == 0, det.Keys < s.required && slices.ContainsFunc(det.Scores, matchesAll):
		return Ambiguous
	}
	return NoMatch
}

// scores ranks the results of the first search round together with any writers found later.
func (s *search) scores() []Score {
	results := slices.Clone(s.first)
	for _, w := range s.writers {
		if !slices.ContainsFunc(results, func(r result) bool { return r.includes(w) }) {
			results = append(results, s.rescore(w.result))
		}
	}
	s.sort(results)
	scores := []Score{}
	for _, r := range results[:min(len(results), maxScores)] {
		scores = append(scores, s.score(r))
	}
	return scores
}

// includes reports whether a writer is one of the hypotheses that r combines.
func (r result) includes(w writer) bool {
	return r.encoding == w.encoding && r.partitions == w.partitions && slices.Contains(r.clients, w.clients[0])
}

// rescore evaluates r against all keys, including those that other writers explain.
func (s *search) rescore(r result) result {
	baseline := search{Detector: s.Detector}
	keys, pairs := baseline.remaining()
	r.tally = baseline.evaluate([]hypothesis{r.hypothesis}, keys)[0]
	r.likelihood = r.tally.logLikelihood(pairs, max(r.partitions, s.highest+1))
	r.logP = r.tally.logP(r.partitions)
	return r
}

func (s *search) score(r result) Score {
	score := Score{
		Encoding:    r.encoding,
		Partitions:  r.partitions,
		Match:       r.tally.match,
		Keys:        r.tally.decided,
		Skipped:     len(s.keys) - r.tally.decided,
		Log10P:      r.logP / math.Ln10,
		Significant: r.significant,
	}
	for _, c := range r.clients {
		score.Clients = append(score.Clients, c.Name)
	}
	for _, c := range r.byMapping() {
		score.Mappings = append(score.Mappings, c.Hash()+", "+c.Reduction())
		score.Examples = append(score.Examples, c.Name)
	}
	if score.Keys > 0 {
		score.Share = float64(score.Match) / float64(score.Keys)
		score.Chance = r.tally.expected(r.partitions) / float64(score.Keys)
	}
	return score
}

// weightedWriters returns the writers in descending order of weight.
func (s *search) weightedWriters() []Writer {
	weights := s.weights()
	writers := []Writer{}
	for i := range s.writers {
		w := &s.writers[i]
		described := Writer{Score: s.score(s.rescore(w.result)), Weight: weights[i]}
		described.Rivals = s.rivals(w)
		described.DifferAt = w.nextDifference()
		if len(s.writers) == 1 { // With two writers, these keys could belong to either.
			described.OtherSignRule = s.hasOtherSignRule(w)
			described.RuledOut = s.ruledOut(w)
		}
		writers = append(writers, described)
	}
	slices.SortStableFunc(writers, func(a, b Writer) int { return cmp.Compare(b.Weight, a.Weight) })
	return writers
}

// weights estimates the share of the records that each writer produced, by expectation
// maximisation. An extra writer that places keys at random accounts for the unexplained pairs.
//
// Pairs would not do here, because a writer with few records still adds a pair to nearly every frequent key.
func (s *search) weights() []float64 {
	var patterns [1 << maxWriters]float64 // record counts, indexed by a bit mask of the matching writers
	partitions := 1
	for i := range s.keys {
		for j, p := range s.sightings(i) {
			set := 0
			for w := range s.writers {
				if s.writers[w].predictions[i] == p {
					set |= 1 << w
				}
			}
			patterns[set] += s.recordsOf(i)[j]
		}
	}
	for _, w := range s.writers {
		partitions = max(partitions, w.partitions)
	}

	const steps = 200
	unknown := len(s.writers)
	weights := slices.Repeat([]float64{1 / float64(unknown+1)}, unknown+1)
	for range steps {
		next := make([]float64, len(weights))
		records := 0.0
		for set, count := range patterns {
			parts := make([]float64, len(weights))
			parts[unknown] = weights[unknown] / float64(partitions)
			sum := parts[unknown]
			for w := range unknown {
				if set>>w&1 == 1 {
					parts[w] = weights[w]
					sum += parts[w]
				}
			}
			if count == 0 || sum == 0 {
				continue
			}
			for w := range parts {
				next[w] += count * parts[w] / sum
			}
			records += count
		}
		for w := range next {
			weights[w] = next[w] / max(1, records)
		}
	}
	return weights[:unknown]
}

// byMapping returns the first of the result's clients for each hash and equivalent reduction.
func (r *result) byMapping() (examples []*partition.Client) {
	for _, c := range r.clients {
		c = c.ForEncoding(r.encoding)
		if !slices.ContainsFunc(examples, func(example *partition.Client) bool { return sameMapping(example, c) }) {
			examples = append(examples, c)
		}
	}
	return examples
}

// rivals scores the results that tie with w, unless they are writers themselves.
func (s *search) rivals(w *writer) (scores []Score) {
	for _, r := range w.rivals {
		if !slices.ContainsFunc(s.writers, r.includes) {
			scores = append(scores, s.score(r))
		}
	}
	return scores
}

// nextDifference computes [Writer.DifferAt].
func (r *result) nextDifference() int {
	examples := r.byMapping()
	one, n := examples[0], r.partitions
	for _, other := range examples[1:] {
		if one.Hash() != other.Hash() || differAt(one, other, n) {
			continue // Only this sample cannot tell them apart.
		}
		for !differAt(one, other, n) {
			n++
		}
		return n
	}
	return 0
}

// sameMapping reports whether two clients have the same hash and equivalent reductions.
func sameMapping(a, b *partition.Client) bool {
	return a.Hash() == b.Hash() && (a.Reduction() == b.Reduction() || !differAt(a, b, 97) &&
		!differAt(a, b, 12))
}

// differAt reports whether two reductions disagree at n partitions. It probes 256 positive and
// negative hashes.
func differAt(a, b *partition.Client, n int) bool {
	for i := range uint32(256) {
		d := partition.Digest{Lo: uint64(1<<31 + i*0x9e3779b1)}
		if a.Reduce(d, n) != b.Reduce(d, n) {
			return true
		}
	}
	return false
}

// hasOtherSignRule computes [Writer.OtherSignRule].
func (s *search) hasOtherSignRule(w *writer) bool {
	if w.client.HashBits() != 32 {
		return false
	}
	var keys, match [2]int // index 0 counts non-negative hashes, and index 1 negative ones
	for i, text := range s.keys {
		if s.seen[i] < 0 || w.predictions[i] < 0 {
			continue
		}
		key, _ := w.encoding.AppendKey(nil, text) // This cannot fail, because predict has already encoded the key.
		d, _ := w.client.Digest(key)
		sign := d.Lo >> 31 & 1
		keys[sign]++
		if w.predictions[i] == s.seen[i] {
			match[sign]++
		}
	}
	return keys[0] >= 20 && match[0]*100 >= keys[0]*99 && match[1]*10 < keys[1]*9
}

// ruledOut narrows down clients that hash alike by where the null and the empty key were seen.
func (s *search) ruledOut(w *writer) (names []string) {
	contradicts := func(c *partition.Client, key []byte, seen []int32) bool {
		if len(seen) == 0 {
			return false
		}
		p := c.Place(key, w.partitions)
		at, decided := p.Partition()
		return p.Rule() == partition.Refused || decided && (len(seen) > 1 || int(seen[0]) != at)
	}
	empty, err := w.encoding.AppendKey(nil, "")
	staysEmpty := err == nil && len(empty) == 0
	for _, c := range w.clients {
		if contradicts(c, nil, s.null) || staysEmpty && contradicts(c, empty, s.empty) {
			names = append(names, c.Name)
		}
	}
	if len(names) == len(w.clients) {
		return nil // These records were placed in another way, and say nothing about the client.
	}
	return names
}

func matchesAll(s Score) bool { return s.Match == s.Keys && s.Skipped == 0 }
