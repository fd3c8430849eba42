package deadletter

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"gotest.tools/v3/assert"
)

func TestClassifier(t *testing.T) {
	classes := Classifier{{Err: io.ErrClosedPipe, Class: DependencyDown}, {Err: io.EOF, Class: Undecodable}}
	assert.Equal(t, classes.Classify(fmt.Errorf("charge: %w", io.EOF)), Undecodable)
	assert.Equal(t, classes.Classify(errors.Join(io.EOF, io.ErrClosedPipe)), DependencyDown, "the first rule wins")
	assert.Equal(t, classes.Classify(errors.New("charge")), Unclassified)
}
