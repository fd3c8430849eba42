package dedupcmd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Fields lists the message fields that identify an effect, such as payment_id or
// email_id+recipient. Too few fields merge different effects. A field that changes between
// deliveries lets duplicates through.
type Fields struct {
	written []string // as the user wrote them
	names   []string // sorted, so the key does not depend on the written order
}

// ParseFields parses field names joined by "+". It rejects transport metadata, such as offset or
// message_id. Append "!" to a name to accept it anyway.
func ParseFields(text string) (Fields, error) {
	if strings.TrimSpace(text) == "" {
		return Fields{}, errors.New("no key fields: name the fields that identify an effect, e.g. payment_id")
	}
	var f Fields
	for part := range strings.SplitSeq(text, "+") {
		name, forced := strings.CutSuffix(strings.TrimSpace(part), "!")
		switch {
		case name == "":
			return Fields{}, fmt.Errorf("key fields %q: a name is missing next to a +", text)
		case strings.ContainsFunc(name, unprintable):
			return Fields{}, fmt.Errorf("key fields %q: the name %q has an invalid character: join names by +", text, name)
		case slices.Contains(f.names, name):
			return Fields{}, fmt.Errorf("key fields %q: %s is listed twice", text, name)
		}
		if reason := deliveryField(name); reason != "" && !forced {
			return Fields{}, fmt.Errorf("key fields %q: %s %s: use a business ID, or write %s! to override",
				text, name, reason, name)
		}
		f.written = append(f.written, strings.TrimSpace(part))
		f.names = append(f.names, name)
	}
	slices.Sort(f.names)
	return f, nil
}

func unprintable(r rune) bool { return r <= ' ' || r == 0x7f || r == '!' || r == '\ufffd' }

// String returns the names as they were written.
func (f Fields) String() string { return strings.Join(f.written, "+") }

// Key builds a message's key. value looks up a field. A missing, empty or oversized field is an
// error.
//
// The key consists of the values in name order, each prefixed with its length as a varint. Values
// are compared as bytes. Names are not included, so use a separate store, table or prefix for each
// kind of effect.
func (f Fields) Key(value func(name string) (text string, ok bool)) (dedup.Key, error) {
	if len(f.names) == 0 {
		return nil, errors.New("no key fields: use ParseFields")
	}
	var key dedup.Key
	for _, name := range f.names {
		text, ok := value(name)
		switch {
		case !ok:
			return nil, fmt.Errorf("the message has no field %s, which the dedup key requires", name)
		case text == "":
			return nil, fmt.Errorf("field %s is empty, but the dedup key requires it", name)
		case len(text) > dedup.MaxKeyBytes:
			return nil, fmt.Errorf("field %s of %d bytes exceeds the key limit of %d: use an identifier",
				name, len(text), dedup.MaxKeyBytes)
		}
		key = binary.AppendUvarint(key, uint64(len(text)))
		key = append(key, text...)
	}
	if err := dedup.CheckKey(key); err != nil {
		return nil, fmt.Errorf("key fields %s: %w", f, err)
	}
	return key, nil
}

// Reasons for rejecting a field. Each follows the field name in an error.
const (
	perDelivery  = "changes with each delivery"
	perSend      = "is assigned by the broker and changes with each send"
	perLocation  = "is a location in the broker and changes on retry or redrive"
	perTimestamp = "is a delivery time and changes with each delivery"
)

// deliveryFields lists normalised names of transport metadata in Kafka, AMQP, SQS, Pub/Sub, Pulsar
// and Azure Service Bus. It includes message_id, because several brokers assign it on each send.
var deliveryFields = map[string]string{
	"deliveryid": perDelivery, "deliverytag": perDelivery, "deliverycount": perDelivery, "deliveryattempt": perDelivery,
	"deliverynumber": perDelivery, "redelivered": perDelivery, "redeliverycount": perDelivery,
	"attempt": perDelivery, "attempts": perDelivery, "attemptid": perDelivery, "attemptnumber": perDelivery,
	"attemptcount": perDelivery,
	"retry":        perDelivery, "retries": perDelivery, "retrycount": perDelivery, "retryattempt": perDelivery,
	"retryid":       perDelivery,
	"receipthandle": perDelivery, "receiptid": perDelivery, "ackid": perDelivery, "locktoken": perDelivery,
	"approximatereceivecount": perDelivery, "receivecount": perDelivery, "consumertag": perDelivery,

	"messageid": perSend, "msgid": perSend, "brokermessageid": perSend, "brokerid": perSend, "sqsmessageid": perSend,
	"pubsubmessageid": perSend,

	"offset": perLocation, "recordoffset": perLocation, "messageoffset": perLocation, "kafkaoffset": perLocation,
	"partition": perLocation, "partitionid": perLocation, "kafkapartition": perLocation, "partitionoffset": perLocation,
	"topicpartition": perLocation,
	"topic":          perLocation, "kafkatopic": perLocation, "topicname": perLocation, "queue": perLocation,
	"queuename":   perLocation,
	"leaderepoch": perLocation, "ledgerid": perLocation, "entryid": perLocation, "shardid": perLocation,
	"broker": perLocation,

	"deliveredat": perTimestamp, "receivedat": perTimestamp, "consumedat": perTimestamp, "processedat": perTimestamp,
	"deliverytime": perTimestamp,
	"receivedtime": perTimestamp, "enqueuedat": perTimestamp, "enqueuedtime": perTimestamp, "logappendtime": perTimestamp,
	"ingestiontime": perTimestamp,
}

// deliveryField returns the reason for rejecting a field, or "". It ignores case, separators and
// any path prefix, as in headers.Delivery-Id.
func deliveryField(name string) string {
	if reason := deliveryFields[normalize(name)]; reason != "" {
		return reason
	}
	return deliveryFields[normalize(lastPathElement(name))]
}

func lastPathElement(name string) string {
	return name[strings.LastIndexAny(name, "./:[")+1:]
}

// normalize removes separators and converts to lower case.
func normalize(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			return r
		case r >= 'A' && r <= 'Z':
			return r - 'A' + 'a'
		case r < 0x80:
			return -1
		}
		return r
	}, name)
}

// A FieldRisk is a field that is allowed in a key, but likely to miss duplicates or to merge different effects.
type FieldRisk struct {
	// Field is the name as [ParseFields] got it, without a trailing "!".
	Field string
	// Shared is true if different effects have the same value, so that all but the first would be skipped. Otherwise
	// a retry may have another value, as with a timestamp or a hash of the payload.
	Shared bool
}

// Risks judges the fields by their names.
func (f Fields) Risks() (risks []FieldRisk) {
	unstable := []string{
		"time", "date", "ts", "payload", "body", "payloadhash", "bodyhash", "contenthash", "checksum", "value",
	}
	shared := []string{"userid", "customerid", "accountid", "tenantid", "recipient"}
	for _, name := range f.names {
		last := normalize(lastPathElement(name))
		switch {
		case strings.HasSuffix(last, "timestamp"), strings.HasSuffix(last, "createdat"), slices.Contains(unstable, last):
			risks = append(risks, FieldRisk{Field: name})
		case len(f.names) == 1 && slices.Contains(shared, last):
			risks = append(risks, FieldRisk{Field: name, Shared: true})
		}
	}
	return risks
}
