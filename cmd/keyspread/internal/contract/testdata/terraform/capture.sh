#!/bin/sh
# Usage: capture.sh BROKER BROKER. See README.md.
set -eu
out=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R "$out/kafka" "$out/confluent" "$work"
export TF_VAR_eu="$1" TF_VAR_us="$2"
tool=terraform

plan() {
	name=$1
	shift
	$tool plan -out=tfplan "$@" >/dev/null || test "$name" = errored
	$tool show -json tfplan >"$out/$name.json"
}

cd "$work/kafka"
terraform get
plan create
plan no-topics -target=terraform_data.later
terraform apply -auto-approve
plan unchanged
plan double -var 'topics={orders=24,payments=12,refunds=6}'
plan grow -var 'topics={orders=18,payments=12,refunds=6}'
cp tfplan "$out/binary.tfplan"
plan delete -var 'topics={orders=12,payments=12}'
plan shrink -var 'topics={orders=6,payments=12,refunds=6}'
plan replace -replace='kafka_topic.shop["orders"]'
plan rename -var audit=audit-v2
plan clusters -var 'clicks={eu=12,us=6}'
plan sensitive-name -var private=4
plan sensitive-count -var computed=sensitive
plan unknown-name -var computed=name
plan unknown-count -var computed=partitions
plan errored -var computed=error
terraform plan -json | grep -v 'development overrides' >"$out/stream.json"
terraform show -json >"$out/state.json"
cp terraform.tfstate "$out/state.tfstate"
tool=tofu
plan opentofu -var 'topics={orders=18,payments=12}'
tool=terraform

cd "$work/confluent"
plan confluent -refresh=false

# Provider addresses get their short form. Only the start of a binary plan is ever read.
cd "$out"
sed -i -E 's#registry\.[a-z]+\.(io|org)/##g' ./*.json state.tfstate
truncate -s 100 binary.tfplan
