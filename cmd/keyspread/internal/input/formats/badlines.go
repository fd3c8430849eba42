package formats

import "cmp"

// This file skips as many bad lines as the user allows, and counts the others.

// maxBadLines limits how many bad lines are counted. Beyond it, reading stops and --skip-bad is not suggested, because
// so many bad lines point to a wrong format. A higher limit would only delay the error for such a file.
const maxBadLines = 1000

// badLines counts the lines that cannot be read.
type badLines struct {
	log     *remarks
	allowed int // see Options.SkipBad
	skipped int

	first  *ReadError // first bad line after the allowance ran out
	excess int        // number of bad lines after the allowance ran out
}

// add notes a bad line, and returns an error if there are too many to go on.
func (b *badLines) add(err *ReadError) error {
	if b.skipped >= b.allowed {
		b.first = cmp.Or(b.first, err)
		b.excess++
		if b.excess > maxBadLines {
			return b.first
		}
		return nil
	}
	b.skipped++
	skipped := *err
	// A note goes to standard error, which must not hold data from records.
	skipped.Text = ""
	skipped.Fix = "skipped"
	b.log.note(skipped.Error())
	return nil
}
