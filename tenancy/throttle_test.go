package tenancy

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
)

// withThrottle runs a test in virtual time.
func withThrottle(t *testing.T, c ThrottleConfig, test func(*testing.T, *Throttle)) {
	synctest.Test(t, func(t *testing.T) {
		throttle, err := NewThrottle(c)
		assert.NilError(t, err)
		defer throttle.Close(t.Context())
		test(t, throttle)
	})
}

func ignore(error) {}

// waitOf returns how long one record waits.
func waitOf(t *testing.T, throttle *Throttle, tenant string, size int) time.Duration {
	start, sent := time.Now(), make(chan error, 1)
	assert.NilError(t, throttle.Submit(tenant, size, func(err error) { sent <- err }))
	assert.NilError(t, <-sent)
	return time.Since(start).Round(time.Microsecond)
}

func TestThrottleDelaysOnlyTheSurgingTenant(t *testing.T) {
	c := ThrottleConfig{Default: Quota{1, 1}, ByTenant: map[string]Quota{"big": {100, 10}}, MaxWait: time.Second}
	withThrottle(t, c, func(t *testing.T, throttle *Throttle) {
		start := time.Now()
		var accepted, sent []int
		for i := range 1000 {
			err := throttle.Submit("big", 500, func(error) { sent = append(sent, i) })
			if err == nil {
				accepted = append(accepted, i)
			} else {
				assert.ErrorIs(t, err, ErrOverQuota)
			}
			synctest.Wait()
		}
		for _, tenant := range []string{"a", "b", "", "", ""} {
			waitOf(t, throttle, tenant, 500)
		}
		assert.Equal(t, time.Since(start), time.Duration(0))
		assert.NilError(t, throttle.Close(t.Context()))
		assert.Equal(t, len(accepted), 10+110) // The burst passes, and then the queue fills.
		assert.DeepEqual(t, sent, accepted)
		assert.Equal(t, time.Since(start).Round(time.Microsecond), 1100*time.Millisecond)
	})
}

func TestThrottleIsBoundedWhileSendBlocks(t *testing.T) {
	withThrottle(t, ThrottleConfig{Default: Quota{10, 1}, MaxWait: time.Second}, func(t *testing.T, throttle *Throttle) {
		stall := make(chan struct{})
		defer close(stall)
		for range minQueue {
			assert.NilError(t, throttle.Submit("a", 0, func(error) { <-stall }))
			time.Sleep(time.Second)
		}
		assert.ErrorIs(t, throttle.Submit("a", 0, ignore), ErrOverQuota)
		assert.Equal(t, waitOf(t, throttle, "b", 0), time.Duration(0))
	})
}

func TestThrottleAcceptsRandomArrivalsBelowTheQuota(t *testing.T) {
	for _, rate := range []float64{0.001, 0.25, 8, 4000} {
		withThrottle(t, ThrottleConfig{Default: NewQuota(rate, DefaultBurst, 1), MaxWait: time.Second}, func(t *testing.T, throttle *Throttle) {
			random := rand.New(rand.NewPCG(1, 2))
			for range 5000 {
				time.Sleep(time.Duration(random.ExpFloat64() / (0.9 * rate) * second))
				assert.NilError(t, throttle.Submit("a", 0, ignore), "at %g/s", rate)
			}
		})
	}
}

func TestThrottleAcceptsBatchesThatAPlanAccepts(t *testing.T) {
	withThrottle(t, ThrottleConfig{Default: Quota{7, 1}}, func(t *testing.T, throttle *Throttle) {
		for range 5 {
			for range 7 * 60 {
				assert.NilError(t, throttle.Submit("cron", 1000, ignore))
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestThrottleBoundsTheMemoryOfATenant(t *testing.T) {
	withThrottle(t, ThrottleConfig{Default: Quota{1000, 1}}, func(t *testing.T, throttle *Throttle) {
		for range 2 {
			accepted := 0
			for throttle.Submit("a", 64<<10-recordOverhead, ignore) == nil {
				accepted++
				synctest.Wait()
			}
			assert.Equal(t, accepted, 1+512)
			time.Sleep(time.Second)
		}
	})
}

func TestThrottleChargesARecordLargerThanTheBurst(t *testing.T) {
	withThrottle(t, ThrottleConfig{Default: Quota{1000, 100}, Bytes: true}, func(t *testing.T, throttle *Throttle) {
		assert.Equal(t, waitOf(t, throttle, "a", 5000), time.Duration(0))
		time.Sleep(2 * time.Second) // An idle tenant keeps its debt.
		assert.Equal(t, waitOf(t, throttle, "a", 5000), 3*time.Second)
		assert.Equal(t, waitOf(t, throttle, "a", 10), 4910*time.Millisecond)
	})
}

func TestThrottleBoundsAndForgetsTenants(t *testing.T) {
	c := ThrottleConfig{Default: Quota{1, 1}, ByTenant: map[string]Quota{"listed": {1, 1}}}
	withThrottle(t, c, func(t *testing.T, throttle *Throttle) {
		for i := range maxTenants {
			assert.NilError(t, throttle.Submit(strconv.Itoa(i), 0, ignore))
			time.Sleep(time.Microsecond)
		}
		assert.ErrorIs(t, throttle.Submit("new", 0, ignore), ErrTooManyTenants)
		assert.NilError(t, throttle.Submit("listed", 0, ignore))
		time.Sleep(2 * time.Second)
		assert.NilError(t, throttle.Submit("new", 0, ignore))
		assert.Equal(t, len(throttle.queues), 1)
	})
}

func TestThrottleReportsWhatCloseGivesUp(t *testing.T) {
	withThrottle(t, ThrottleConfig{Default: Quota{1e-6, 1}}, func(t *testing.T, throttle *Throttle) {
		var results []error
		for range 3 {
			assert.NilError(t, throttle.Submit("a", 0, func(err error) { results = append(results, err) }))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		assert.ErrorIs(t, throttle.Close(ctx), context.DeadlineExceeded)
		assert.Check(t, slices.EqualFunc(results, []error{nil, ErrClosed, ErrClosed}, errors.Is), "%v", results)
		assert.ErrorIs(t, throttle.Submit("a", 0, ignore), ErrClosed)
		assert.ErrorIs(t, throttle.Submit("", 0, ignore), ErrClosed)
	})
}

func TestThrottleKeepsTheOrderOfConcurrentSenders(t *testing.T) {
	withThrottle(t, ThrottleConfig{Default: Quota{100, 10}}, func(t *testing.T, throttle *Throttle) {
		start := time.Now()
		var accepted, sent [8][]int
		var senders sync.WaitGroup
		for key := range sent {
			senders.Go(func() {
				for i := range 500 {
					err := throttle.Submit("a", 0, func(error) { sent[key] = append(sent[key], i) })
					if err == nil {
						accepted[key] = append(accepted[key], i)
					}
					time.Sleep(10 * time.Millisecond)
				}
			})
		}
		senders.Wait()
		assert.NilError(t, throttle.Close(t.Context()))
		assert.DeepEqual(t, sent, accepted)
		earned := int(time.Since(start).Round(time.Millisecond) / (10 * time.Millisecond))
		assert.Equal(t, len(slices.Concat(sent[:]...)), 10+earned)
	})
}
