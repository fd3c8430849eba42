package deadletter

// Undecided returns how many records policies and the retention look at.
func (q *Queue) Undecided() int {
	q.find(func(*Record) bool { return false })
	return len(q.undecided)
}
