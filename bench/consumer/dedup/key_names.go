package dedup

import (
	"fmt"
	"strings"
)

// Reasons for rejecting a field. Each follows the field name in an error.
const (
	perDelivery = "changes with each delivery"
	perSend     = "is assigned by the broker and changes with each send"
	perPlace    = "is a location in the broker and changes on retry or redrive"
	perMoment   = "is a delivery time and changes with each delivery"
)

// deliveryFields lists normalised names of transport metadata in Kafka, AMQP, SQS, Pub/Sub, Pulsar
// and Azure Service Bus. It includes message_id, because several brokers assign it on each send.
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

// deliveryField returns the reason for rejecting a field, or "". It ignores case, separators and
// any path prefix, as in headers.Delivery-Id.
func deliveryField(name string) string {
	if why := deliveryFields[normalize(name)]; why != "" {
		return why
	}
	return deliveryFields[normalize(lastOfPath(name))]
}

func lastOfPath(name string) string {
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

// Warnings describes fields that are allowed but likely to miss duplicates or merge different
// effects.
func (f Fields) Warnings() []string {
	var warnings []string
	for _, name := range f.names {
		switch last := normalize(lastOfPath(name)); {
		case strings.HasSuffix(last, "timestamp"), strings.HasSuffix(last, "createdat"), last == "time", last == "date", last == "ts":
			warnings = append(warnings, fmt.Sprintf("%s: a retry may have a new timestamp, and different effects may share one", name))
		case last == "payload", last == "body", last == "payloadhash", last == "bodyhash", last == "contenthash", last == "checksum", last == "value":
			warnings = append(warnings, fmt.Sprintf("%s: the value changes if a retry is serialised differently", name))
		case len(f.names) == 1 && (last == "userid" || last == "customerid" || last == "accountid" || last == "tenantid" || last == "recipient"):
			warnings = append(warnings, fmt.Sprintf("%s alone: a second effect for the same %s would be skipped", name, name))
		}
	}
	return warnings
}
