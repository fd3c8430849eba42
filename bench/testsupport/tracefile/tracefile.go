// Package tracefile writes the long trace on which the benchmarks time whole commands.
package tracefile

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
)

// Write creates a CSV file with the columns time and key. Its rows cover two hours evenly. They have 50,000 skewed users, and
// the key "import", which has 55% of one minute.
func Write(path string, rows int) error {
	const start, seconds, burst = 1_799_056_800, 7200, 4200
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w, random := bufio.NewWriter(file), rand.New(rand.NewPCG(7, 0))
	fmt.Fprintln(w, "time,key")
	for row := range rows {
		second, key := float64(row)*seconds/float64(rows), "import"
		if x := random.Float64(); second < burst || second >= burst+60 || random.Float64() >= 0.55 {
			key = fmt.Sprint("user-", int(50_000*x*x))
		}
		fmt.Fprintf(w, "%.3f,%s\n", start+second, key)
	}
	return errors.Join(w.Flush(), file.Close())
}
