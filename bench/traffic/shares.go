package traffic

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/minheap"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
	"github.com/keyspread/keyspread/bench/units"
)

// This file turns "the largest customer has 20%" into weights. People know such shares, but not a Zipf exponent.

// FitZipf returns the Zipf distribution in which the largest of n keys or tenants has the given share of the records, from 1/n
// to 1. For example, a share of 0.003 among 5 million keys gives an exponent of about 0.69, and the second key then has 0.19%.
// A share of 1/n or less gives [Uniform].
//
// One share does not determine the rest of a distribution. Zipf's law is the usual assumption for users, pages and customers.
// It is also a cautious one, because the keys after the largest are nearly as large.
func FitZipf(n int, share float64) Distribution {
	if share*float64(n) <= 1 {
		return Uniform{}
	}
	// The largest member has the weight 1, so its share is 1/harmonic(n, s), which rises with s. At an exponent of 60,
	// the second member has less than a float64 can add to 1.
	const (
		maxExponent = 60.0
		// The bisection goes on far beyond the digits that are kept, so that its own error hardly affects them.
		precision = 1e-12
		// More significant digits would change no share noticeably, and people read the exponent.
		digits = 6
	)
	low, high := 0.0, maxExponent
	for high-low > precision {
		if s := (low + high) / 2; share*harmonic(n, s) > 1 {
			low = s
		} else {
			high = s
		}
	}
	return Zipf{S: units.Round(high, digits)}
}

// oneAmongEqual is like [FitZipf], but all members apart from the largest are equal.
func oneAmongEqual(n int, share float64) Distribution {
	// A share above 1 is left to [Population.checkTop], whose error names the field that the caller has set.
	one := HotSet{Keys: 100 / float64(n), Records: 100 * min(share, 1)}
	if one.Records > one.Keys {
		return one
	}
	return Uniform{}
}

// harmonic returns the sum of i^−s for i from 1 to n. The terms after the first hundred change so slowly that their
// integral is within 0.001% of their sum.
func harmonic(n int, s float64) (sum float64) {
	// FitZipf calls harmonic about 50 times, so adding millions of terms each time would be slow.
	const exactTerms = 100
	exact := min(n, exactTerms)
	for i := 1; i <= exact; i++ {
		sum += math.Pow(float64(i), -s)
	}
	// By the midpoint rule, term i is about the integral of x^−s from i − ½ to i + ½.
	from, to := float64(exact)+0.5, float64(n)+0.5
	if s == 1 {
		return sum + math.Log(to/from)
	}
	return sum + math.Pow(from, 1-s)*math.Expm1((1-s)*math.Log(to/from))/(1-s) // Expm1 stays precise for s near 1.
}

// tenantsTop is the field of a [Traffic] or a [KeySpace] that holds the share of the largest tenant.
const tenantsTop = "Tenants.Top"

// checkShares returns an error if the counts and the shares of users and tenants contradict each other. The
// populations must each have a valid count or be zero. usersTop is the field that holds users.Top.
func checkShares(users, tenants Population, usersTop string) *finding.FieldError {
	if err := users.checkTop(usersTop, "key"); err != nil {
		return err
	}
	if err := tenants.checkTop(tenantsTop, "tenant"); err != nil {
		return err
	}
	if tenants.Top > 0 && users.Top > tenants.Top {
		return finding.Conflict(tenantsTop, usersTop, fmt.Sprintf("give the largest tenant %s or more", percent(users.Top)),
			"the largest key has %s of the records, so its tenant cannot have only %s", percent(users.Top), percent(tenants.Top))
	}
	return nil
}

// checkTop returns an error unless Top is a share that the largest member can have. It cannot be below 1/Count, because
// then another member would have to be larger. noun names a member in the error.
func (p Population) checkTop(field, noun string) *finding.FieldError {
	members := units.Plural(p.Count, noun)
	switch even := 1 / float64(p.Count); {
	case p.Top == 0 && p.EqualOthers:
		return finding.Invalid(field, "use a share such as 0.2", "is missing, but EqualOthers needs it")
	case p.Top == 0:
		return nil
	case !(p.Top > 0 && p.Top <= 1):
		return finding.Invalid(field, "use a share such as 0.2", "%g must be above 0 and at most 1", p.Top)
	case p.Distribution != nil:
		return finding.Invalid(field, "remove one of them", "a share cannot be combined with the distribution %s", p.Distribution)
	case p.Top < even*(1-1e-9): // The tolerance is for floating-point error, as in 0.25% of 400.
		digit := math.Pow10(int(math.Floor(math.Log10(even))) - 2) // Three digits, rounded up so that the fix works.
		// The factor just below 1 keeps floating-point error from rounding an exact 0.25% up to 0.251%. It is closer to
		// 1 than the tolerance above, so the suggested share passes the check.
		atLeast := percent(digit * math.Ceil(even/digit*(1-1e-10)))
		return finding.Invalid(field, fmt.Sprintf("use %s or more, or at least %.0f %ss", atLeast, math.Ceil(1/p.Top), noun),
			"the largest of %s has at least %s of the records, and not %s", members, atLeast, percent(p.Top))
	case p.Top == 1 && p.Count > 1:
		return finding.Invalid(field, "use a share below 100%, or 1 "+noun, "100%% leaves no records for the rest of the %s", members)
	}
	return nil
}

func tooManyTenants(keys, tenants int) *finding.FieldError {
	return finding.Invalid("Tenants.Count", fmt.Sprintf("use at most %s, or more keys", units.Plural(keys, "tenant")),
		"each of %s needs a key, but there are only %d", units.Plural(tenants, "tenant"), keys)
}

// percent writes a share so that it can be pasted. The rounding only removes floating-point error.
func percent(share float64) string {
	// Twelve significant digits are more than anyone types, and fewer than the 15 that a float64 keeps.
	return strconv.FormatFloat(units.Round(100*share, 12), 'f', -1, 64) + "%"
}

// shareTolerance is how far the generated share of the largest tenant may be from the stated one, relative to that.
// Whole keys cannot add up to every share, and nobody knows a share more precisely. A lower value would reject more
// descriptions that have few keys.
const shareTolerance = 0.05

// assignByLoad gives each user a tenant, so that the tenants have their shares of the records. With [assign], one heavy
// user could double a small tenant. The users' weights can have any scale, and should be in descending order.
//
// It returns a [*finding.FieldError] if the users are too few or too heavy to give the largest tenant its share.
func assignByLoad(weights []float64, tenants Population, random splitmix.Source) (membership, error) {
	shares, err := tenants.weights()
	if err != nil {
		return nil, err
	}
	free := len(weights) - len(shares)
	if free < 0 {
		return nil, tooManyTenants(len(weights), len(shares))
	}
	total := pairwiseSum(weights)
	of := make(membership, len(weights))

	// Every tenant gets one of the lightest users first, so that none is empty.
	room := make([]float64, len(shares)) // what each tenant still lacks of its share
	for tenant, share := range shares {
		of[free+tenant] = int32(tenant)
		room[tenant] = max(0, share*total-weights[free+tenant])
	}
	// That user can be too much for a small tenant. The other tenants then get less, apart from the largest.
	if others := pairwiseSum(room[1:]); others > 0 {
		factor := max(0, pairwiseSum(weights[:free])-room[0]) / others
		for tenant := 1; tenant < len(room); tenant++ {
			room[tenant] *= factor
		}
	}

	// A random choice by share gives a large tenant many users, and not only the heaviest ones.
	choice, err := newAliasTable(shares)
	if err != nil {
		return nil, err
	}
	roomiest := roomiestOf(room)
	// The heaviest users come first, while the tenants still have room, and the light users then fill the gaps. A user
	// who does not fit into the drawn tenant goes to the tenant with the most room, where it does least harm.
	for user, weight := range weights[:free] {
		tenant := choice.At(random.Uint64())
		if room[tenant] < weight {
			tenant = roomiest()
		}
		of[user] = int32(tenant)
		room[tenant] -= weight
	}
	loads := make([]float64, tenants.Count)
	sumByGroup(loads, weights, of)
	return of, cmp.Or(checkLargestTenant(weights, loads, tenants), checkOtherTenants(weights, loads, tenants))
}

// roomiestOf returns a function that finds the index of the highest room. Between calls, rooms may only shrink.
func roomiestOf(room []float64) func() int {
	type entry struct {
		tenant int
		room   float64 // when the entry was last at the top
	}
	heap := minheap.Heap[entry]{Less: func(a, b *entry) bool { return a.room > b.room }}
	for tenant, r := range room {
		heap.Push(entry{tenant, r})
	}
	return func() int {
		// The heap is not updated when a room shrinks. Stored rooms can only be too high, so once the top entry is up
		// to date, no other tenant can have more room.
		for top := &heap.Items[0]; top.room != room[top.tenant]; heap.FixTop() {
			top.room = room[top.tenant]
		}
		return heap.Items[0].tenant
	}
}

// checkLargestTenant returns an error unless the largest tenant has the stated share, within shareTolerance. An answer
// for another share than the stated one would be wrong without showing it. The fix offers the share that was reached.
func checkLargestTenant(weights, loads []float64, tenants Population) error {
	largest := slices.Max(loads) / pairwiseSum(loads)
	if math.Abs(largest/tenants.Top-1) <= shareTolerance {
		return nil
	}
	return finding.Invalid(tenantsTop, fmt.Sprintf("use %s, or more and smaller keys", percent(units.Round(largest, 3))),
		"%s cannot be divided among %s so that the largest has %s of the records",
		units.Plural(len(weights), "key"), units.Plural(tenants.Count, "tenant"), percent(tenants.Top))
}

// checkOtherTenants returns an error if the tenants after the largest are to be equal, but a heavy key rules that out.
func checkOtherTenants(weights, loads []float64, tenants Population) error {
	if !tenants.EqualOthers || tenants.Count == 1 {
		return nil
	}
	others := loads[1:]
	second, equal := slices.Max(others), pairwiseSum(others)/float64(len(others))
	// Keys cannot be cut, so even with equal keys some tenants have one more than others.
	if second <= equal*(1+shareTolerance)+slices.Min(weights) {
		return nil
	}
	total := pairwiseSum(loads)
	return finding.Invalid(tenantsTop, "let the other tenants differ, or use fewer tenants or smaller keys",
		"the other tenants cannot have %s of the records each, because large keys give one of them %s",
		units.FormatPercent(equal/total), units.FormatPercent(second/total))
}
