package storetest

import (
	"testing"
	"time"
)

func TestSlowAttemptIsRetried(t *testing.T) {
	var finished time.Duration
	runTimed(t, Subject{OwnClock: true}, func(t *testing.T, subject Subject) {
		s := &tester{T: t, subject: subject, began: time.Now().Add(-time.Minute)}
		s.skipIfSlow(1000) // 50 s in the first attempt, 200 s in the second
		finished = subject.step
	})
	if finished != 200*time.Millisecond {
		t.Errorf("finished with step %s, want 200ms", finished)
	}
}
