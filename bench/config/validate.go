package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"sync"

	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/keyspread/keyspread/bench/units"
)

// validators caches the compiled schema of each struct type.
var validators sync.Map

// validatorFor compiles the schema of a struct. It panics on invalid struct tags.
func validatorFor(t reflect.Type) *validator.Schema {
	if cached, ok := validators.Load(t); ok {
		return cached.(*validator.Schema)
	}
	const url = "urn:keyspread:config"
	text, _ := json.Marshal(generateSchema(t, false))
	tree, _ := validator.UnmarshalJSON(bytes.NewReader(text))
	compiler := validator.NewCompiler()
	if err := compiler.AddResource(url, tree); err != nil {
		panic(err)
	}
	schema := compiler.MustCompile(url)
	validators.Store(t, schema)
	return schema
}

// instance converts a decoded value for the validator. Values with units become numbers,
// so that ranges apply to them.
func instance(n *Node, v reflect.Value) any {
	v = reflect.Indirect(v)
	if rate, ok := v.Interface().(units.Rate); ok {
		return rate.PerSecond
	}
	switch {
	case n.Kind == List:
		items := make([]any, len(n.Items))
		for i, item := range n.Items {
			items[i] = instance(item, v.Index(i))
		}
		return items
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return v.Float()
	case v.Kind() == reflect.Bool:
		return v.Bool()
	}
	return strings.TrimSpace(n.Text)
}

// violations validates value against schema and returns the innermost errors.
func violations(schema *validator.Schema, value any) (leaves []*validator.ValidationError) {
	root, failed := errors.AsType[*validator.ValidationError](schema.Validate(value))
	if !failed {
		return nil
	}
	for queue := []*validator.ValidationError{root}; len(queue) > 0; queue = queue[1:] {
		if queue = append(queue, queue[0].Causes...); len(queue[0].Causes) == 0 {
			leaves = append(leaves, queue[0])
		}
	}
	return leaves
}

// validateField reports the first range or length constraint that a field violates.
// Other violations are ignored, because the decoder has already checked types and names.
func (d *Document) validateField(n *Node, path string, f structField, schema *validator.Schema, value any) error {
	for _, e := range violations(schema, value) {
		n, path := n, path
		if len(e.InstanceLocation) > 0 {
			i, _ := strconv.Atoi(e.InstanceLocation[0])
			n, path = n.Items[i], Item(path, i)
		}
		var problem string
		switch k := e.ErrorKind.(type) {
		case *kind.Minimum:
			problem = fmt.Sprintf("%s must be at least %s", n.Text, formatBound(k.Want))
		case *kind.Maximum:
			problem = fmt.Sprintf("%s must be at most %s", n.Text, formatBound(k.Want))
		case *kind.ExclusiveMinimum:
			problem = fmt.Sprintf("%s must be greater than %s", n.Text, formatBound(k.Want))
		case *kind.ExclusiveMaximum:
			problem = fmt.Sprintf("%s must be less than %s", n.Text, formatBound(k.Want))
		case *kind.MinItems, *kind.MinLength:
			problem = "must not be empty"
		case *kind.MaxItems:
			return d.ErrorAt(path, fmt.Sprintf("has %d items", k.Got), fmt.Sprintf("list at most %d", k.Want))
		case *kind.UniqueItems:
			i := max(k.Duplicates[0], k.Duplicates[1])
			return d.ErrorAt(Item(path, i), n.Items[i].describe()+" is listed twice", "remove one")
		default:
			continue
		}
		return d.ErrorAt(path, problem, f.exampleFix())
	}
	return nil
}

func formatBound(r *big.Rat) string {
	decimals, _ := r.FloatPrec()
	return r.FloatString(decimals)
}

// validateStruct checks a decoded struct against its rules and then calls its Check method.
func (d *Document) validateStruct(path string, v reflect.Value, values map[string]any) error {
	for i, r := range rulesOf(v.Type()) {
		if validatorFor(v.Type()).AllOf[i].Validate(values) != nil {
			return d.ErrorAt(Join(path, r.Field), r.Problem, r.Fix)
		}
	}
	if c, ok := v.Addr().Interface().(Checker); ok {
		if field, problem := c.Check(); problem != nil {
			return d.ErrorAt(Join(path, field), problem.Text, problem.Fix)
		}
	}
	return nil
}
