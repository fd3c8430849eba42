package detect

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/partition"
)

func (s *search) report() Detection {
	_, unexplained := s.remaining()
	det := Detection{
		Samples:      s.samples,
		NullSamples:  s.nullSamples,
		EmptySamples: s.emptySamples,
		Keys:         len(s.keys),
		Sampled:      1 << s.level,
		Pairs:        s.countPairs(),
		Unexplained:  unexplained,
		Writers:      s.weightedWriters(),
		Scores:       s.scores(),
	}
	det.SplitKeyCount, det.SplitKeys = s.splitKeys()
	switch {
	case len(det.Writers) > 0:
		for _, w := range det.Writers {
			det.Partitions = max(det.Partitions, w.Partitions)
		}
	case len(det.Scores) > 0:
		det.Partitions = det.Scores[0].Partitions
	}
	det.Finding = s.finding(&det)
	det.Conclusion = s.conclusion(&det)
	s.addWarnings(&det)
	det.Warnings = s.warnings
	return det
}

func (s *search) finding(det *Detection) Finding {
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

func (s *search) countPairs() int {
	baseline := search{Detector: s.Detector}
	_, pairs := baseline.remaining()
	return pairs
}

// scores ranks the results of the first search round together with any writers found later.
func (s *search) scores() []Score {
	results := slices.Clone(s.first)
	for _, w := range s.writers {
		known := slices.ContainsFunc(results, func(r result) bool {
			return r.encoding == w.encoding && r.partitions == w.partitions && slices.Contains(r.clients, w.firstClient())
		})
		if !known {
			results = append(results, s.rescore(w.result))
		}
	}
	s.sort(results)
	var scores []Score
	for _, r := range results[:min(len(results), maxScores)] {
		scores = append(scores, s.score(r))
	}
	return scores
}

func (r *result) firstClient() *partition.Client { return r.clients[0] }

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
	var descriptions []string
	for _, group := range r.byMapping() {
		mapping := group[0].Hash.Name + ", " + group[0].Reduction.Name
		score.Mappings = append(score.Mappings, mapping)
		descriptions = append(descriptions, clientNames(group)+" ("+mapping+")")
	}
	score.Description = strings.Join(descriptions, " or ") + topicSuffix(r.partitions, r.encoding)
	if score.Keys > 0 {
		score.Share = float64(score.Match) / float64(score.Keys)
		score.Chance = r.tally.expected(r.partitions) / float64(score.Keys)
	}
	return score
}

// weightedWriters returns the writers in descending order of weight.
func (s *search) weightedWriters() []Writer {
	weights := s.weights()
	var writers []Writer
	for i, w := range s.writers {
		writers = append(writers, Writer{Score: s.score(s.rescore(w.result)), Weight: weights[i]})
	}
	slices.SortStableFunc(writers, func(a, b Writer) int { return cmp.Compare(b.Weight, a.Weight) })
	return writers
}

// weights estimates the share of key-partition pairs that each writer produced, by expectation
// maximisation. An extra writer that places keys at random accounts for the unexplained pairs.
func (s *search) weights() []float64 {
	var patterns [1 << maxWriters]int // pair counts, indexed by a bit mask of the matching writers
	partitions := 1
	var seen []int32
	for i := range s.keys {
		seen = s.sightings(seen[:0], i)
		for _, p := range seen {
			set := 0
			for w := range s.writers {
				if s.writers[w].predictions[i] == p {
					set |= 1 << w
				}
			}
			patterns[set]++
		}
	}
	for _, w := range s.writers {
		partitions = max(partitions, w.partitions)
	}

	const steps = 200
	unknown := len(s.writers)
	weights := make([]float64, unknown+1)
	for i := range weights {
		weights[i] = 1 / float64(len(weights))
	}
	for range steps {
		next := make([]float64, len(weights))
		pairs := 0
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
				next[w] += float64(count) * parts[w] / sum
			}
			pairs += count
		}
		for w := range next {
			weights[w] = next[w] / float64(max(1, pairs))
		}
	}
	return weights[:unknown]
}

func (s *search) warn(format string, args ...any) {
	s.warnings = append(s.warnings, fmt.Sprintf(format, args...))
}

// byMapping groups the result's clients by equivalent hash and reduction.
func (r *result) byMapping() [][]*partition.Client {
	var groups [][]*partition.Client
	for _, c := range r.clients {
		c = c.ForEncoding(r.encoding)
		at := slices.IndexFunc(groups, func(g []*partition.Client) bool { return sameMapping(g[0], c) })
		if at < 0 {
			groups = append(groups, nil)
			at = len(groups) - 1
		}
		groups[at] = append(groups[at], c)
	}
	return groups
}

func clientNames(clients []*partition.Client) string {
	const shown = 5
	var list []string
	for _, c := range clients {
		list = append(list, c.Name)
	}
	return joinWords(list, "or", shown)
}

func (s *search) addWarnings(det *Detection) {
	if s.level > 0 {
		s.warn("The input has more than %d distinct keys, so 1 in %d was sampled.", maxKeys, det.Sampled)
	}
	if det.Finding == OneWriter && det.Unexplained > 0 {
		s.warn("The client does not explain %d of %s. They may come from another producer or an explicit partition.",
			det.Unexplained, count(det.Pairs, "key-partition pair"))
	}
	if det.Finding == SeveralWriters && det.Unexplained > 0 {
		s.warn("Neither client explains %d of %s. They may come from another producer or an explicit partition.",
			det.Unexplained, count(det.Pairs, "key-partition pair"))
	}
	for i := range s.writers {
		w := &s.writers[i]
		if len(s.writers) == 1 && len(s.counts) > 0 && !slices.Contains(s.counts, w.partitions) {
			s.warn("Client %s matches with %d partitions instead of the given %s. The count is wrong, "+
				"or the records predate a resize.", w.firstClient().Name, w.partitions, list(s.counts))
		}
		s.warnTies(&w.result)
		if len(s.writers) > 1 {
			s.warnRivals(w)
		}
	}
	if len(s.writers) != 1 {
		return
	}
	w := &s.writers[0]
	if det.Finding == PartlyExplained {
		s.warnSignRule(w)
	}
	s.warnUnkeyed(w, "null key", nil, s.null)
	if key, err := w.encoding.AppendKey(nil, ""); err == nil && len(key) == 0 {
		s.warnUnkeyed(w, "empty key", key, s.empty)
	}
}

// warnRivals warns if another client explains a writer's records equally well.
func (s *search) warnRivals(w *writer) {
	for _, r := range w.rivals {
		isWriter := slices.ContainsFunc(s.writers, func(o writer) bool {
			return o.encoding == r.encoding && o.partitions == r.partitions && slices.Contains(r.clients, o.firstClient())
		})
		if !isWriter {
			s.warn("The records attributed to %s also match %s.", w.firstClient().Name, s.score(r).Description)
			return
		}
	}
}

// warnTies warns about different mappings that the sample cannot distinguish.
func (s *search) warnTies(r *result) {
	groups := r.byMapping()
	one := groups[0][0]
	for _, group := range groups[1:] {
		other := group[0]
		n := r.partitions
		if one.Hash.Name != other.Hash.Name || differAt(one, other, n) {
			s.warn("Clients %s and %s agree on these keys. A larger sample would distinguish them.", one.Name, other.Name)
			continue
		}
		for n++; !differAt(one, other, n); n++ {
		}
		s.warn("Clients %s and %s agree on every key with %d partitions, but differ with %d.",
			one.Name, other.Name, r.partitions, n)
	}
}

// sameMapping reports whether two clients have the same hash and equivalent reductions.
func sameMapping(a, b *partition.Client) bool {
	return a.Hash.Name == b.Hash.Name && (a.Reduction.Name == b.Reduction.Name || !differAt(a, b, 97) &&
		!differAt(a, b, 12))
}

// differAt reports whether two reductions disagree at n partitions. It probes 256 positive and
// negative hashes.
func differAt(a, b *partition.Client, n int) bool {
	for i := range uint32(256) {
		d := partition.Digest{Lo: uint64(1<<31 + i*0x9e3779b1)}
		if a.Reduction.Reduce(d, n) != b.Reduction.Reduce(d, n) {
			return true
		}
	}
	return false
}

// warnSignRule warns if only keys with non-negative hashes match. The producer then uses the same
// hash but handles its sign differently.
func (s *search) warnSignRule(w *writer) {
	if w.client.Hash.Bits != 32 {
		return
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
	if keys[0] >= 20 && match[0]*100 >= keys[0]*99 && match[1]*10 < keys[1]*9 {
		s.warn("%d of %d non-negative hashes match, but only %d of %d negative ones. "+
			"The producer uses %s with a sign rule other than %s, perhaps abs().",
			match[0], keys[0], match[1], keys[1], w.client.Hash.Name, w.client.Reduction.Name)
	}
}

// warnUnkeyed narrows down clients that hash alike by where the null or empty key was seen.
func (s *search) warnUnkeyed(w *writer, what string, key []byte, seen []int32) {
	if len(seen) == 0 {
		return
	}
	var fit, not []string
	for _, c := range w.clients {
		p := c.Place(key, w.partitions)
		at, decided := p.Partition()
		if p.Rule() == partition.Refused || decided && (len(seen) > 1 || int(seen[0]) != at) {
			not = append(not, c.Name)
		} else {
			fit = append(fit, c.Name)
		}
	}
	if len(fit) > 0 && len(not) > 0 {
		s.warn("The %s appears on %s %s. This matches %s, but not %s.",
			what, plural(len(seen), "partition"), list(seen), strings.Join(fit, ", "), strings.Join(not, ", "))
	}
}

func count(n int, noun string) string { return fmt.Sprintf("%d %s", n, plural(n, noun)) }

func list[T any](values []T) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(values), " ", ", "), "[]")
}

func matchesAll(s Score) bool { return s.Match == s.Keys && s.Skipped == 0 }

func plural(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}
