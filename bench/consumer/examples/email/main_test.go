package main

import (
	"log"
	"os"
)

func Example() {
	log.SetOutput(os.Stdout)
	main()
	// Output:
	// sent receipt-1
	// DEBUG duplicate skipped topic=emails partition=0 offset=1
	// ERROR record dead-lettered topic=emails partition=0 offset=2 class=rejected error="invalid address"
	// sent receipt-3
}
