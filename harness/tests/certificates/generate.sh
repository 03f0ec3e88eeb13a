#!/usr/bin/env bash
# Regenerates the test certificates and stores in this directory. They protect nothing.
# They are checked in so that the unit tests need neither OpenSSL nor Java.
set -euo pipefail
cd "$(dirname "$0")"
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
store=store-secret-41 key=key-secret-42
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

self_signed() { openssl req -x509 "${new_key[@]}" -days 36500 -subj "/CN=$2" -keyout "$tmp/$1.key" -out "$1.pem"; }

# issue NAME COMMON_NAME DAYS EXTENSION [KEY_OPTIONS...] writes the key and the certificate to NAME.pem.
issue() {
  openssl req "${@:5}" -subj "/CN=$2" -keyout "$tmp/$1.key" -out "$tmp/$1.csr"
  openssl x509 -req -in "$tmp/$1.csr" -CA ca.pem -CAkey "$tmp/ca.key" -days "$3" -extfile <(echo "$4") -out "$tmp/$1.crt"
  cat "$tmp/$1.key" "$tmp/$1.crt" >"$1.pem"
}

self_signed ca "Test CA"
self_signed self-signed localhost
cat "$tmp/self-signed.key" >>self-signed.pem
issue broker broker 36500 subjectAltName=DNS:localhost "${new_key[@]}"
issue expired broker -1 subjectAltName=DNS:localhost "${new_key[@]}"
issue common-name localhost 36500 basicConstraints=CA:false "${new_key[@]}"
issue client alice 36500 basicConstraints=CA:false -newkey rsa:2048 -nodes

# Without extensions, OpenSSL 3.0 and 3.1 issue X.509 version 1.
openssl req "${new_key[@]}" -subj /CN=localhost -keyout "$tmp/v1.key" -out "$tmp/v1.csr"
version_1() { openssl x509 -req -in "$tmp/v1.csr" -CA self-signed.pem -days "$1"; }
version_1 36500 | cat "$tmp/v1.key" - >v1.pem
version_1 -1 | cat "$tmp/v1.key" - >v1-expired.pem
version_1 36500 | cat <(openssl pkey -in self-signed.pem) - >v1-wrong-key.pem

for scheme in "pbes2 -v2 aes-256-cbc" "pbes1 -v1 PBE-SHA1-3DES"; do
  read -r name option cipher <<<"$scheme"
  openssl pkcs8 -topk8 "$option" "$cipher" -in "$tmp/client.key" -passout "pass:$key" | cat - "$tmp/client.crt" >"client-$name.pem"
done

rm -f ./*.p12 ./*.jks
openssl pkcs12 -export -in client.pem -certfile ca.pem -name client -passout "pass:$store" -out client.p12
keytool -importkeystore -srckeystore client.p12 -srcstorepass $store -srcalias client \
  -destkeystore client.jks -deststoretype JKS -deststorepass $store -destkeypass $key
keytool -importcert -noprompt -file ca.pem -keystore ca.p12 -storetype PKCS12 -storepass $store
keytool -importcert -noprompt -file ca.pem -keystore ca.jks -storetype JKS -storepass $store
