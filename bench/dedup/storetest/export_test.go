package storetest

// Only limits the suite to the tests named.
func Only(subject Subject, tests string) Subject {
	subject.only = tests
	return subject
}
