package deploy

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// earlierSections are those of the first plans of version 1, which had no table.
type earlierSections struct {
	Salted     []saltedKey     `json:"salted"`
	TwoChoices json.RawMessage `json:"twoChoices"`
}

// A saltedKey names its partitions by a rule. Unlike in a table, its key is always the text before the key encoding.
type saltedKey struct {
	partition.KeyText
	Salts  int    `json:"salts"`
	Place  string `json:"place"`  // hashed (the default): where key#0, key#1, … hash; placed: from the key's own partition on
	Choose string `json:"choose"` // random, turn or record; a table gives each salt the same share, as all of these do
}

// maxSalts is the most that such a plan could have.
const maxSalts = 1 << 16

// migrate gives p a table that sends each salted key to the same partitions, in the same shares.
func (e earlierSections) migrate(p *Plan) error {
	switch {
	case e.TwoChoices != nil && string(e.TwoChoices) != "null":
		return errors.New("twoChoices belongs to an earlier router: plan again, with the choice overflow")
	case len(e.Salted) == 0:
		return nil
	case p.Table != nil:
		return errors.New("salted and table cannot be combined: keep one")
	case p.dedicatedTenants() != nil:
		return errors.New("salted keys within dedicated partitions belong to an earlier router: plan again")
	}
	hashing, err := p.hashing(0)
	if err != nil {
		return err
	}
	for i, key := range e.Salted {
		route, err := key.route(hashing)
		if err != nil {
			return fmt.Errorf("salted[%d]: %w", i, err)
		}
		p.Table = append(p.Table, route)
	}
	return nil
}

func (k saltedKey) route(r *routing) (route salting.Route, _ error) {
	text, err := k.Bytes()
	switch {
	case err != nil:
		return route, err
	case text == nil:
		return route, errors.New("the null key cannot be listed")
	case k.Salts < 1 || k.Salts > maxSalts:
		return route, fmt.Errorf("%d salts: want 1 to %d", k.Salts, maxSalts)
	case !slices.Contains([]string{"", "hashed", "placed"}, k.Place):
		return route, fmt.Errorf("place is %q: want hashed or placed", k.Place)
	case !slices.Contains([]string{"", "random", "turn", "record"}, k.Choose):
		return route, fmt.Errorf("choose is %q: want random, turn or record", k.Choose)
	}
	key, err := r.encoding.AppendKey([]byte{}, string(text))
	if err != nil {
		return route, err
	}
	route.KeyText = KeyOf(key, r.encoding)
	for salt := range k.Salts {
		hashed, step := key, salt
		if k.Place != "placed" && k.Salts > 1 { // A single salt leaves the key as it is.
			step = 0
			if hashed, err = r.encoding.AppendKey(nil, string(salting.Codec{}.Append(nil, text, salt))); err != nil {
				return route, err
			}
		}
		at, placed := r.client.Place(hashed, r.partitions).Partition()
		if !placed {
			return route, fmt.Errorf("client %s does not hash key %q: %s", r.client.Name, text, r.client.UnplacedReason(hashed))
		}
		route.Partitions = append(route.Partitions, (at+step)%r.partitions)
	}
	return route, nil
}
