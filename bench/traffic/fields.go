package traffic

import (
	"cmp"
	"errors"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
)

// This file says what the templates in Traffic.Key and Traffic.Order mean for generated records.

// These are the fields that the templates in [Traffic.Key] and [Traffic.Order] can use. Each constant is also a complete
// template, so Key: traffic.ByTenant means the same as Key: "{tenant}".
//
// The value of a field is text. So for user-7, {user%8} is the partition that Kafka's murmur2 partitioner gives the text
// "user-7" among 8, and not the number 7.
const (
	ByUser    = "user"    // such as user-7, or a recorded key
	BySession = "session" // such as user-7/s3; it requires Traffic.Sessions
	ByTenant  = "tenant"  // such as tenant-2; it requires Traffic.Tenants or recorded tenants
	ByGroup   = "group"   // such as country-5; it requires Traffic.Groups
)

// ByKey is a value for [Traffic.Order]. It means that records must stay in order only if they have the same key.
const ByKey = "key"

// template parses a text that checkKeys has accepted. Any other text stands for a field that no record has.
func template(text string) *keytemplate.Template {
	parsed, _ := keytemplate.Parse(text)
	return cmp.Or(parsed, new(keytemplate.Template))
}

// plainest returns user for {user}, and any longer template as it is.
func plainest(text string) string { return cmp.Or(template(text).Field(), text) }

func uses(text, field string) bool { return slices.Contains(template(text).Fields(), field) }

// KeyedBy returns the template of the record key, which is t.Key or its default. A template that is just one field is returned
// without braces, so that it can be compared with constants such as [ByTenant].
func (t Traffic) KeyedBy() string { return plainest(cmp.Or(t.Key, ByUser)) }

// OrderedBy returns the template that says which records must stay in order, which is t.Order or its default. Like
// [Traffic.KeyedBy], it returns a single field without braces. It returns [ByKey] if the template groups the records exactly
// as the key does.
func (t Traffic) OrderedBy() string {
	key := t.KeyedBy()
	// A session, a random suffix and a time bucket are ways to spread records, so by default the results show what that
	// does to their order.
	standard := template(key).Stable()
	if uses(key, BySession) {
		standard = ByUser
	}
	order := plainest(cmp.Or(t.Order, standard, ByKey))
	if order != ByKey && t.keeps(key, order) == keytemplate.Always && t.keeps(order, key) == keytemplate.Always {
		return ByKey
	}
	return order
}

// KeepsOrder says whether records that must stay in order always have the same key, so that hashing puts them on one
// partition. For example, with order for each user, the key "{tenant}" keeps the order, and "{user}:{random%4}" does not.
func (t Traffic) KeepsOrder() keytemplate.Verdict {
	switch order := t.OrderedBy(); {
	case t.Ordering != nil:
		return t.Ordering.Verdict
	case order == ByKey:
		return keytemplate.Always
	default:
		return t.keeps(t.KeyedBy(), order)
	}
}

// keeps is like [keytemplate.Template.Keeps], and also knows how the fields depend on each other.
func (t Traffic) keeps(key, value string) keytemplate.Verdict {
	known := []*keytemplate.Template{template(value)}
	if known[0].Contains(BySession) || known[0].Contains(ByUser) {
		known = append(known, template(ByUser), template(ByGroup))
		if !t.sharesUsers() {
			known = append(known, template(ByTenant))
		}
	}
	verdict := template(key).Keeps(known...)
	// A user with one session in the run has another one later, which can land anywhere.
	if verdict == keytemplate.Unknown && uses(key, BySession) && !uses(value, BySession) {
		return keytemplate.Never
	}
	return verdict
}

// sharesUsers reports whether a user can have records of several tenants, as a recorded key can.
func (t Traffic) sharesUsers() bool {
	return t.Tenants.Count == 0 && t.Keys != nil && t.Keys.SharedKeys() > 0
}

// UsesSessions reports whether t.Key or t.Order has the field session, in which case t.Sessions is required.
func (t Traffic) UsesSessions() bool { return uses(t.Key, BySession) || uses(t.Order, BySession) }

// hasGeneratedKeys reports whether the keys contain a generated name. The keys of {user%8} do not: they are 0 to 7, whatever the
// users are called.
func (t Traffic) hasGeneratedKeys() bool {
	key := template(t.KeyedBy())
	invented := t.Keys == nil || t.Origin.HasGeneratedKeys()
	return invented && slices.ContainsFunc(key.Fields(), key.Contains)
}

// checkKeys checks that the traffic has what Key and Order refer to, such as tenants for tenant keys. It also rejects
// Sessions without session keys, because ignoring the field would hide a mistake.
func (t Traffic) checkKeys() *finding.FieldError {
	if err := t.checkTemplate("Key", t.KeyedBy()); err != nil {
		return err
	}
	if t.Order != "" && t.Order != ByKey {
		if err := t.checkTemplate("Order", t.Order); err != nil {
			return err
		}
	}
	const setSessions = "set Sessions.Records, such as 20"
	switch {
	case template(t.Order).Draws() > 1:
		return finding.Invalid("Order", "remove that part", "%q has a random part, which has no order", t.Order)
	case t.Sessions.Records < 0:
		return finding.Invalid("Sessions", setSessions, "%d records must be at least 1", t.Sessions.Records)
	case t.UsesSessions() && t.Sessions == Sessions{}:
		return finding.Invalid("Sessions", setSessions, "required for session keys")
	case !t.UsesSessions() && t.Sessions != Sessions{}:
		return finding.Invalid("Sessions", "set Key to BySession, or remove it", "only allowed with session keys")
	}
	return t.checkOrdering()
}

// checkTemplate checks the text of Key or Order, which name says.
func (t Traffic) checkTemplate(name, text string) *finding.FieldError {
	parsed, err := keytemplate.Parse(text)
	if e, invalid := errors.AsType[*keytemplate.SyntaxError](err); invalid {
		return finding.Invalid(name, e.Fix, "%q, position %d: %s", text, e.Position, e.Problem)
	}
	for _, field := range parsed.Fields() {
		switch {
		case !slices.Contains([]string{ByUser, BySession, ByTenant, ByGroup}, field):
			return finding.Invalid(name, "use user, session, tenant or group, or a part such as {time/1h} or {random%16}",
				"the field %q is unknown", field)
		case field == ByTenant && !t.HasTenants():
			return finding.Invalid("Tenants", "set Tenants.Count, such as 200", "required for %q", text)
		case field == ByGroup && t.Groups.Count == 0:
			return finding.Invalid("Groups", "set Groups.Count, such as 30", "required for %q", text)
		}
	}
	return nil
}
