package partition

import "testing"

func TestLayoutSlots(t *testing.T) {
	l := Layout{{Partitions: 3}, {Name: "hot", Partitions: 2, Members: 2}}
	if l.Slots() != 5 {
		t.Fatalf("%d slots, want 5", l.Slots())
	}
	for slot, want := range [][2]int{{0, 0}, {0, 1}, {0, 2}, {1, 0}, {1, 1}} {
		if topic, partition := l.At(slot); topic != want[0] || partition != want[1] {
			t.Errorf("slot %d is partition %d of topic %d, want %v", slot, partition, topic, want)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("slot 5 of 5 did not panic")
		}
	}()
	l.At(5)
}
