package dedup

import (
	"fmt"
	"strings"
)

// Why a field makes no key. Each continues a sentence that begins with its name.
const (
	perDelivery = "is a new one with each delivery, so that every redelivery would look new"
	perSend     = "is given by the broker when a message is sent, so that a producer's retry or a redrive of the same effect would look new"
	perPlace    = "says where a broker keeps the message, which a producer's retry, a retry topic, a redrive or more partitions change"
	perMoment   = "is the time of a delivery, so that every redelivery would look new"
)

// deliveryFields are fields that brokers and their clients give to a delivery or a
// copy of a message, in lower case without separators: Kafka's record fields, AMQP's
// delivery tag, Amazon SQS's receipt handle, Google Pub/Sub's ack id, Azure's lock
// token, and what consumers call them. message_id is among them because SQS, Pub/Sub
// and Pulsar give it at each send; where producers set it, it is forced.
var deliveryFields = map[string]string{
	"deliveryid": perDelivery, "deliverytag": perDelivery, "deliverycount": perDelivery, "deliveryattempt": perDelivery,
	"deliverynumber": perDelivery, "redelivered": perDelivery, "redeliverycount": perDelivery,
	"attempt": perDelivery, "attempts": perDelivery, "attemptid": perDelivery, "attemptnumber": perDelivery, "attemptcount": perDelivery,
	"retry": perDelivery, "retries": perDelivery, "retrycount": perDelivery, "retryattempt": perDelivery, "retryid": perDelivery,
	"receipthandle": perDelivery, "receiptid": perDelivery, "ackid": perDelivery, "locktoken": perDelivery,
	"approximatereceivecount": perDelivery, "receivecount": perDelivery, "consumertag": perDelivery,

	"messageid": perSend, "msgid": perSend, "brokermessageid": perSend, "brokerid": perSend, "sqsmessageid": perSend, "pubsubmessageid": perSend,

	"offset": perPlace, "recordoffset": perPlace, "messageoffset": perPlace, "kafkaoffset": perPlace,
	"partition": perPlace, "partitionid": perPlace, "kafkapartition": perPlace, "partitionoffset": perPlace, "topicpartition": perPlace,
	"topic": perPlace, "kafkatopic": perPlace, "topicname": perPlace, "queue": perPlace, "queuename": perPlace,
	"leaderepoch": perPlace, "ledgerid": perPlace, "entryid": perPlace, "shardid": perPlace, "broker": perPlace,

	"deliveredat": perMoment, "receivedat": perMoment, "consumedat": perMoment, "processedat": perMoment, "deliverytime": perMoment,
	"receivedtime": perMoment, "enqueuedat": perMoment, "enqueuedtime": perMoment, "logappendtime": perMoment, "ingestiontime": perMoment,
}

// deliveryField says why a field stands for a delivery, or nothing if it does not.
// Letter case and separators are no matter, nor is the path before the name
// (headers.Delivery-Id).
func deliveryField(name string) string {
	if why := deliveryFields[squeeze(name)]; why != "" {
		return why
	}
	return deliveryFields[squeeze(lastOfPath(name))]
}

func lastOfPath(name string) string {
	return name[strings.LastIndexAny(name, "./:[")+1:]
}

// squeeze drops separators and letter case: deliveryId, DELIVERY-ID and delivery_id
// are one name.
func squeeze(name string) string {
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

// Warnings says what is doubtful about fields that are not refused: those that tell
// deliveries of one effect apart, or make one of two effects.
func (f Fields) Warnings() []string {
	var warnings []string
	for _, name := range f.names {
		switch last := squeeze(lastOfPath(name)); {
		case strings.HasSuffix(last, "timestamp"), strings.HasSuffix(last, "createdat"), last == "time", last == "date", last == "ts":
			warnings = append(warnings, fmt.Sprintf("%s: a retry that is stamped anew looks like another effect, and two effects at the same time look like one", name))
		case last == "payload", last == "body", last == "payloadhash", last == "bodyhash", last == "contenthash", last == "checksum", last == "value":
			warnings = append(warnings, fmt.Sprintf("%s: the same effect written out anew, with a new time or in another order of fields, has another one", name))
		case len(f.names) == 1 && (last == "userid" || last == "customerid" || last == "accountid" || last == "tenantid" || last == "recipient"):
			warnings = append(warnings, fmt.Sprintf("%s alone: the second effect for the same %s would never happen", name, name))
		}
	}
	return warnings
}
