package deadletter

// Undecided returns the size of the index of unapproved records.
func (q *Queue) Undecided() int {
	q.find(func(*Record) bool { return false })
	return len(q.undecided)
}
